import FoundationEssentials
import KafkaProtocol
import Testing

@testable import NodeSimulation

/// A new setting or call fails these tests until the simulation of retention draws it, or it is listed here with a reason.
struct RetentionCoverageTests {
  private static let root = "/" + #filePath.split(separator: "/").dropLast(3).joined(separator: "/")

  private func names(_ pattern: Regex<(Substring, Substring)>, in path: String) throws -> [String] {
    try String(contentsOfFile: "\(Self.root)/\(path)", encoding: .utf8).matches(of: pattern).map { String($0.1) }
  }

  /// - Parameter omitted: has the names for each reason, separated by spaces.
  private func expect(_ all: [String], areDrawn drawn: some Sequence<String>, or omitted: [String: String]) {
    let listed = omitted.values.flatMap { $0.split(whereSeparator: \.isWhitespace).map(String.init) }
    #expect(
      Set(all).subtracting(drawn).subtracting(listed) == [],
      "draw these in RetentionChoices, or list them with a reason")
    #expect(Set(listed).union(drawn).subtracting(all) == [], "these do not exist")
    #expect(Set(listed).intersection(drawn) == [], "these are both drawn and listed")
  }

  @Test func `Each setting of a topic is drawn or listed`() throws {
    let all = try names(
      /(?:let \w+ = |(?="[\w.]+":))"([a-z][\w.]+)"/, in: "Sources/Formats/KafkaProtocol/TopicConfig.swift")
    expect(
      all, areDrawn: RetentionChoices.topicSettings.keys,
      or: [
        "It only refuses records before they are appended": """
        max.message.bytes message.timestamp.before.max.ms message.timestamp.after.max.ms
        message.timestamp.difference.max.ms confluent.key.schema.validation confluent.value.schema.validation
        confluent.key.subject.name.strategy confluent.value.subject.name.strategy proglog.schema.check
        proglog.schema.action
        """,
        "The server keeps the value, which has no effect": """
        compression.type compression.gzip.level compression.lz4.level compression.zstd.level file.delete.delay.ms
        flush.messages flush.ms follower.replication.throttled.replicas leader.replication.throttled.replicas
        index.interval.bytes internal.segment.bytes local.retention.bytes local.retention.ms
        message.downconversion.enable message.format.version min.cleanable.dirty.ratio min.insync.replicas preallocate
        remote.log.copy.disable remote.log.delete.on.disable remote.storage.enable segment.bytes segment.index.bytes
        segment.jitter.ms unclean.leader.election.enable
        """,
      ])
  }

  @Test func `Each setting of a group is drawn or listed`() throws {
    let all = try names(/case \w+ = "(.+)"/, in: "Sources/Cores/GroupProtocols/Queues/GroupSetting.swift")
    expect(
      all, areDrawn: RetentionChoices.groupSettings.keys,
      or: [
        "No client of this simulation is a member of its group": """
        consumer.heartbeat.interval.ms consumer.session.timeout.ms share.heartbeat.interval.ms share.session.timeout.ms
        """,
        "The operator and redrives set it, to mark their own queues": "proglog.owner",
      ])
  }

  @Test func `Each setting of logd is drawn or listed`() throws {
    let all = try names(/\n  case (?:\w+ = ")?([\w-]+)/, in: "Sources/Logd/Configuration/SettingKey.swift")
    expect(
      all, areDrawn: RetentionChoices.nodeSettings,
      or: [
        "It says where a node is, and how it is reached": """
        data-dir node-name bind-addr rpc-port http-port http-values ops-port advertise-rpc-addr client-addresses-file
        advertise-gossip-addr kafka-port kafka-advertise kafka-listener kafka-external-port kafka-addresses-file
        kafka-rack kafka-racks-file kafka-follower-reads no-forwarding http-allowed-origins registry-port
        proxy-protocol-from
        """,
        "The simulation adds the members itself, and all are voters": "bootstrap start-join-addrs membership reader",
        "Logins and files of rules are not simulated, so users get their rights from ACLs": """
        gossip-keyring-file server-tls-cert-file server-tls-key-file server-tls-ca-file peer-tls-cert-file
        peer-tls-key-file peer-tls-ca-file acl-model-file acl-policy-file acl-subject allow-plaintext-on-network
        kafka-external-tls-cert-file kafka-external-tls-key-file kafka-users-file token-issuer token-audience token-jwks
        token-jwks-ca-file token-jwks-refresh token-subject-claim token-clock-skew
        """,
        "It only refuses requests": "max-record-bytes max-batch-bytes limits-file max-staleness",
        "Clients are served only at the newest cluster version": "initial-cluster-version",
        "It only creates topics with default settings": "kafka-auto-create dev",
        "It sets the pace of work, which is fixed so that months take a second": """
        retention-interval archive-interval merge-rate scrub-interval scrub-rate shutdown-timeout
        """,
        "It only affects performance": "max-index-bytes preallocation-bytes io-threads max-inflight-bytes no-direct-io",
        "It only affects reports": "log-level log-format traces-file max-metric-series",
      ])
  }

  @Test func `Each administrative call is drawn or listed`() throws {
    let folder = "Proto/proglog/admin/v1"
    let all = try FileManager.default.contentsOfDirectory(atPath: "\(Self.root)/\(folder)").flatMap {
      try names(/\n  rpc (\w+)/, in: "\(folder)/\($0)")
    }
    expect(
      all, areDrawn: RetentionOperation.allCases.flatMap(\.calls),
      or: [
        "It only reads": """
        ListTopics DescribeTopicConfig ListDeletedTopics GetStatus GetLimits GetTableUse Get ListGroups ListAssignments
        DescribeMirror ListOpenTransactions ListAcls ListUsers ListQuotas CheckAccess ListQueues DescribeQueue ListJobs
        GetGroupSettings ExplainRetention
        """,
        "Members call it on each other": """
        ForwardKafkaRequest Relay Join GetFiles ReadFile VerifyFile VerifyEntries ReadLog ExchangeRetentionNote
        """,
        "Each run begins with it": "Bootstrap CreateAcls",
        "It only changes which requests are refused": "DeleteAcls SetUser DeleteUser SetQuotas SetLimits OverrideFile",
        "It only ends a wait, which a script of RetentionSimulationTests checks": "ConfirmDate",
        "Clients are served only at the newest cluster version": "RaiseVersion",
        "The simulated cluster of Raft covers learners": "DemoteMember",
        "It needs lost files, which LostSegmentTests and the table of harms have": "AcceptLoss",
        "A mirrored topic follows its source, which MirrorSimulationTests checks": """
        DeclareTopic CopyBatches CopyOffsets CopyQueueStarts PromoteTopics ReportMirror
        """,
      ])
  }

  @Test func `Each of Kafka's requests that changes something is listed`() {
    let changing = KafkaAPI.allCases.map { "\($0)" }.filter { !$0.contains(/^list|[dD]escribe|^sasl/) }
    expect(
      changing, areDrawn: [],
      or: [
        "Its work in the broker is drawn": """
        produce offsetCommit createTopics deleteTopics deleteRecords alterConfigs incrementalAlterConfigs
        createPartitions deleteGroups shareFetch shareAcknowledge alterShareGroupOffsets deleteShareGroupOffsets
        """,
        "It only reads": "fetch metadata offsetFetch findCoordinator apiVersions offsetForLeaderEpoch",
        "No client of this simulation is a member of its group": """
        joinGroup heartbeat leaveGroup syncGroup consumerGroupHeartbeat shareGroupHeartbeat
        """,
        "The model has no transactions, which the simulations of nodes and merges check": """
        initProducerID addPartitionsToTxn addOffsetsToTxn endTxn writeTxnMarkers txnOffsetCommit
        """,
        "It only changes which requests are refused":
          "createACLs deleteACLs alterClientQuotas alterUserScramCredentials",
        "It deletes the offsets that it names, by no rule of time or space": "offsetDelete",
        "It moves and deletes no data": "electLeaders alterPartitionReassignments updateFeatures",
      ])
  }
}
