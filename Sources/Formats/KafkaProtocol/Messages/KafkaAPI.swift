/// The requests of Kafka's protocol that this server answers, by Kafka's numbers. What it tells clients, what it decodes and what
/// docs/using/kafka.md lists all come from here.
package enum KafkaAPI: Int16, CaseIterable, Sendable {
  case produce = 0
  case fetch = 1
  case listOffsets = 2
  case metadata = 3
  case offsetCommit = 8
  case offsetFetch = 9
  case findCoordinator = 10
  case joinGroup = 11
  case heartbeat = 12
  case leaveGroup = 13
  case syncGroup = 14
  case describeGroups = 15
  case listGroups = 16
  case saslHandshake = 17
  case apiVersions = 18
  case createTopics = 19
  case deleteTopics = 20
  case deleteRecords = 21
  case initProducerID = 22
  case offsetForLeaderEpoch = 23
  case addPartitionsToTxn = 24
  case addOffsetsToTxn = 25
  case endTxn = 26
  case writeTxnMarkers = 27
  case txnOffsetCommit = 28
  case describeACLs = 29
  case createACLs = 30
  case deleteACLs = 31
  case describeConfigs = 32
  case alterConfigs = 33
  case describeLogDirs = 35
  case saslAuthenticate = 36
  case createPartitions = 37
  case deleteGroups = 42
  case electLeaders = 43
  case incrementalAlterConfigs = 44
  case alterPartitionReassignments = 45
  case listPartitionReassignments = 46
  case offsetDelete = 47
  case describeClientQuotas = 48
  case alterClientQuotas = 49
  case describeUserScramCredentials = 50
  case alterUserScramCredentials = 51
  case describeQuorum = 55
  case updateFeatures = 57
  case describeCluster = 60
  case describeProducers = 61
  case describeTransactions = 65
  case listTransactions = 66
  case consumerGroupHeartbeat = 68
  case consumerGroupDescribe = 69
  case listConfigResources = 74
  case describeTopicPartitions = 75
  case shareGroupHeartbeat = 76
  case shareGroupDescribe = 77
  case shareFetch = 78
  case shareAcknowledge = 79
  case describeShareGroupOffsets = 90
  case alterShareGroupOffsets = 91
  case deleteShareGroupOffsets = 92

  private var row: (name: String, versions: ClosedRange<Int16>, firstFlexible: Int16, request: any KafkaRequest.Type) {
    switch self {
    // Before 2, records are in the format of before Kafka 0.10.
    case .produce: ("Produce", 2...12, 9, ProduceRequest.self)
    // The same. Later ones are for brokers that copy.
    case .fetch: ("Fetch", 2...16, 12, FetchRequest.self)
    case .listOffsets: ("ListOffsets", 1...11, 6, ListOffsetsRequest.self)
    case .metadata: ("Metadata", 0...12, 9, MetadataRequest.self)
    // sarama 1.22 sends 1.
    case .offsetCommit: ("OffsetCommit", 1...9, 8, OffsetCommitRequest.self)
    case .offsetFetch: ("OffsetFetch", 1...9, 6, OffsetFetchRequest.self)
    case .findCoordinator: ("FindCoordinator", 0...4, 3, FindCoordinatorRequest.self)
    case .joinGroup: ("JoinGroup", 0...9, 6, JoinGroupRequest.self)
    case .heartbeat: ("Heartbeat", 0...4, 4, HeartbeatRequest.self)
    case .leaveGroup: ("LeaveGroup", 0...5, 4, LeaveGroupRequest.self)
    case .syncGroup: ("SyncGroup", 0...5, 4, SyncGroupRequest.self)
    case .describeGroups: ("DescribeGroups", 0...6, 5, DescribeGroupsRequest.self)
    case .listGroups: ("ListGroups", 0...5, 3, ListGroupsRequest.self)
    case .saslHandshake: ("SaslHandshake", 0...1, .max, SaslHandshakeRequest.self)
    case .apiVersions: ("ApiVersions", 0...4, 3, ApiVersionsRequest.self)
    case .createTopics: ("CreateTopics", 0...7, 5, CreateTopicsRequest.self)
    case .deleteTopics: ("DeleteTopics", 0...6, 4, DeleteTopicsRequest.self)
    case .deleteRecords: ("DeleteRecords", 0...2, 2, DeleteRecordsRequest.self)
    case .initProducerID: ("InitProducerId", 0...5, 2, InitProducerIDRequest.self)
    case .offsetForLeaderEpoch: ("OffsetForLeaderEpoch", 2...4, 4, OffsetForLeaderEpochRequest.self)
    // Later ones are between brokers.
    case .addPartitionsToTxn: ("AddPartitionsToTxn", 0...3, 3, AddPartitionsToTxnRequest.self)
    case .addOffsetsToTxn: ("AddOffsetsToTxn", 0...4, 3, AddOffsetsToTxnRequest.self)
    case .endTxn: ("EndTxn", 0...5, 3, EndTxnRequest.self)
    case .writeTxnMarkers: ("WriteTxnMarkers", 1...2, 1, WriteTxnMarkersRequest.self)
    case .txnOffsetCommit: ("TxnOffsetCommit", 0...5, 3, TxnOffsetCommitRequest.self)
    case .describeACLs: ("DescribeAcls", 1...3, 2, DescribeACLsRequest.self)
    case .createACLs: ("CreateAcls", 1...3, 2, CreateACLsRequest.self)
    case .deleteACLs: ("DeleteAcls", 1...3, 2, DeleteACLsRequest.self)
    case .describeConfigs: ("DescribeConfigs", 0...4, 4, DescribeConfigsRequest.self)
    case .alterConfigs: ("AlterConfigs", 0...2, 2, AlterConfigsRequest.self)
    case .describeLogDirs: ("DescribeLogDirs", 0...4, 2, DescribeLogDirsRequest.self)
    case .saslAuthenticate: ("SaslAuthenticate", 0...2, 2, SaslAuthenticateRequest.self)
    case .createPartitions: ("CreatePartitions", 0...3, 2, CreatePartitionsRequest.self)
    case .deleteGroups: ("DeleteGroups", 0...2, 2, DeleteGroupsRequest.self)
    case .electLeaders: ("ElectLeaders", 0...2, 2, ElectLeadersRequest.self)
    case .incrementalAlterConfigs: ("IncrementalAlterConfigs", 0...1, 1, IncrementalAlterConfigsRequest.self)
    case .alterPartitionReassignments:
      ("AlterPartitionReassignments", 0...1, 0, AlterPartitionReassignmentsRequest.self)
    case .listPartitionReassignments: ("ListPartitionReassignments", 0...0, 0, ListPartitionReassignmentsRequest.self)
    case .offsetDelete: ("OffsetDelete", 0...0, .max, OffsetDeleteRequest.self)
    case .describeClientQuotas: ("DescribeClientQuotas", 0...1, 1, DescribeClientQuotasRequest.self)
    case .alterClientQuotas: ("AlterClientQuotas", 0...1, 1, AlterClientQuotasRequest.self)
    case .describeUserScramCredentials:
      ("DescribeUserScramCredentials", 0...0, 0, DescribeUserScramCredentialsRequest.self)
    case .alterUserScramCredentials: ("AlterUserScramCredentials", 0...0, 0, AlterUserScramCredentialsRequest.self)
    case .describeQuorum: ("DescribeQuorum", 0...2, 0, DescribeQuorumRequest.self)
    case .updateFeatures: ("UpdateFeatures", 0...2, 0, UpdateFeaturesRequest.self)
    case .describeCluster: ("DescribeCluster", 0...2, 0, DescribeClusterRequest.self)
    case .describeProducers: ("DescribeProducers", 0...0, 0, DescribeProducersRequest.self)
    case .describeTransactions: ("DescribeTransactions", 0...0, 0, DescribeTransactionsRequest.self)
    case .listTransactions: ("ListTransactions", 0...2, 0, ListTransactionsRequest.self)
    case .consumerGroupHeartbeat: ("ConsumerGroupHeartbeat", 0...1, 0, ConsumerGroupHeartbeatRequest.self)
    case .consumerGroupDescribe: ("ConsumerGroupDescribe", 0...1, 0, ConsumerGroupDescribeRequest.self)
    case .listConfigResources: ("ListConfigResources", 0...1, 0, ListConfigResourcesRequest.self)
    case .describeTopicPartitions: ("DescribeTopicPartitions", 0...0, 0, DescribeTopicPartitionsRequest.self)
    case .shareGroupHeartbeat: ("ShareGroupHeartbeat", 1...1, 0, ShareGroupHeartbeatRequest.self)
    case .shareGroupDescribe: ("ShareGroupDescribe", 1...1, 0, ShareGroupDescribeRequest.self)
    case .shareFetch: ("ShareFetch", 1...2, 0, ShareFetchRequest.self)
    case .shareAcknowledge: ("ShareAcknowledge", 1...2, 0, ShareAcknowledgeRequest.self)
    case .describeShareGroupOffsets: ("DescribeShareGroupOffsets", 0...1, 0, DescribeShareGroupOffsetsRequest.self)
    case .alterShareGroupOffsets: ("AlterShareGroupOffsets", 0...0, 0, AlterShareGroupOffsetsRequest.self)
    case .deleteShareGroupOffsets: ("DeleteShareGroupOffsets", 0...0, 0, DeleteShareGroupOffsetsRequest.self)
    }
  }

  /// As Kafka's documentation calls it.
  package var name: String { row.name }
  /// Those that are answered.
  package var versions: ClosedRange<Int16> { row.versions }

  package var request: any KafkaRequest.Type { row.request }

  package var advertisedVersions: ClosedRange<Int16> {
    // librdkafka before 2.11.1 sends nothing compressed to a server without version 0, though it uses a later one (KAFKA-18659).
    self == .produce ? 0...versions.upperBound : versions
  }

  /// See ``FieldCoder``.
  package func isFlexible(_ version: Int16) -> Bool { version >= row.firstFlexible }
}
