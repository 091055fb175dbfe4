package import Basics
package import Broker
package import CommitLog
import ConfigFiles
package import HTTPAPI
import KafkaServer
import LogFormat
package import Logging
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
package import Telemetry
package import Transport

/// A node's validated configuration. Sizes are in bytes. Each property's initial value is its setting's default.
package struct NodeConfiguration: Sendable, Equatable {
  /// Where the log is kept.
  package var dataDirectory = "proglog-data"
  package var nodeName: String
  /// Somebody chose it; else it is the host's.
  package var isNodeNameGiven = false
  /// The host is shared by every listener; the port is gossip's.
  package var bindAddress = HostPort(host: "127.0.0.1", port: 8401)
  package var rpcPort = 8400
  package var httpPort = 8080
  package var httpValues = HTTPValues.base64
  /// The web pages that may make changes over HTTP.
  var httpAllowedOrigins: [String] = []
  /// The addresses that may name their clients with the PROXY protocol.
  var balancers: [IPNetwork] = []
  /// nil: the registry has no port, unless it is the one for development.
  var registryPort: Int?
  /// A follower refuses the calls of gRPC and HTTP that need the leader.
  var isForwardingOff = false
  package var opsPort = 8402
  /// Where clients reach this node's gRPC API; nil: where it listens.
  package var advertiseRPCAddress: HostPort?
  /// The machine's address, which a node that listens on all of them advertises unless it is given another.
  var machineHost: String?
  /// The file of member addresses for callers from other networks. If nil, they get the members' advertised addresses.
  package var clientAddressesFile: String?
  /// Begin a cluster of this node alone, if it has never been in one.
  package var bootstrap = false
  /// The version of a cluster that this node begins.
  package var initialClusterVersion = Int(ClusterVersion.newest.rawValue)
  /// A node to try things on. See ``RawSettings/addDevelopmentDefaults()``.
  package var isDevelopment = false
  /// Members of the cluster that this node is to join.
  package var startJoinAddresses: [HostPort] = []
  /// A follower that hears nothing for this to one and a half times this time asks for an election.
  package var electionTimeout = Raft.Settings().electionTimeout
  package var heartbeatInterval = Raft.Settings().heartbeatInterval
  package var maximumStaleness = Freshness.defaultMaximumStaleness
  package var maximumInflightBytes = Raft.Settings().maximumInflightBytes
  package var membership = MembershipMode.auto
  /// The keys that gossip is encrypted with; nil: it is not.
  package var gossipKeyringFile: String?
  /// Where other nodes reach this node's gossip; nil: where it listens.
  package var advertiseGossipAddress: HostPort?
  package var serverCertificateFile: String?
  package var serverKeyFile: String?
  package var serverCAFile: String?
  package var peerCertificateFile: String?
  package var peerKeyFile: String?
  package var peerCAFile: String?
  package var accessModelFile: String?
  package var accessPolicyFile: String?
  package var accessSubject = AccessSubject.commonName
  /// Without TLS everybody who reaches the ports reads and writes: only loopback is bound unless this is set.
  package var allowPlaintextOnNetwork = false
  package var maximumStoreBytes = Log.Configuration().maximumStoreBytes
  package var maximumIndexBytes = Log.Configuration().maximumIndexBytes
  /// Blocks of a segment are reserved ahead in steps of this.
  package var preallocationBytes = Log.Configuration().preallocationBytes
  /// The maximum size of a record. The default follows NATS and Kafka.
  package var maximumRecordBytes = 1 << 20
  /// The largest batch that a producer may send; no segment takes one that is larger than itself. A quarter of the largest message
  /// that gRPC's clients take unless told otherwise.
  package var maximumBatchBytes = 1 << 20
  /// The newest batches are kept in memory up to this.
  package var tailCacheBytes = Log.Configuration().tailCacheBytes
  var usesPageCacheOnly = false
  var isReader = false
  /// The log's size from which the oldest segments go; 0: none does.
  package var retentionBytes = 0
  /// The age from which segments go; zero: none does.
  package var retentionAge = Duration.zero
  /// How often to check for expired segments. A segment more or less of a busy log; of an idle one, no work worth naming.
  package var retentionInterval = Duration.seconds(10)
  package var offsetsRetention: Duration = DeletionSettings.defaultOffsetsRetention
  /// How long calls in flight may take to end once a stop was asked for. A third of the grace that Kubernetes gives a pod.
  package var shutdownTimeout = Duration.seconds(10)
  package var logLevel = Logger.Level.info
  package var logFormat = LoggingFormat.auto
  /// The file to which traces are written as lines of JSON.
  package var tracesFile: String?
  /// Limits for users and topics; nil: there are none.
  package var limitsFile: String?
  /// Event loops for the connections of clients; 0: the replica's serves them too; nil: see ``ioThreadCount(within:)``.
  package var ioThreads: Int?
  /// The most metric series for topics and groups; 0 turns them off. The default is enough for 1,500 topics, and as
  /// many groups that read two each.
  package var maximumMetricSeries = 30_000
  var kafka = KafkaSettings()
  var files = FileSettings()
  var tokens = TokenSettings()
}

extension NodeConfiguration {
  /// The TLS files of the gRPC and HTTP APIs, or nil for plaintext.
  package var serverTLS: NodeTLSFiles? {
    guard let serverCertificateFile, let serverKeyFile, let serverCAFile else { return nil }
    return NodeTLSFiles(certificate: serverCertificateFile, key: serverKeyFile, authorities: serverCAFile)
  }

  /// Between nodes; nil: plaintext.
  package var peerTLS: NodeTLSFiles? {
    guard let peerCertificateFile, let peerKeyFile, let peerCAFile else { return nil }
    return NodeTLSFiles(certificate: peerCertificateFile, key: peerKeyFile, authorities: peerCAFile)
  }

  package var access: AccessFiles? {
    guard let accessModelFile, let accessPolicyFile else { return nil }
    return AccessFiles(model: accessModelFile, policy: accessPolicyFile)
  }

  package var retention: RetentionPolicy {
    RetentionPolicy(
      maximumBytes: retentionBytes == 0 ? nil : UInt64(retentionBytes),
      maximumAge: retentionAge == .zero ? nil : retentionAge)
  }
}

extension NodeConfiguration {
  /// The defaults with what was set laid over them.
  package init(_ settings: RawSettings, hostName: String) throws(ConfigurationError) {
    self.init(nodeName: hostName)
    isNodeNameGiven = settings[.nodeName] != nil
    for key in SettingKey.allCases {
      guard let value = settings[key] else { continue }
      do throws(UnusableValue) { try key.setting.read(value.text, &self) } catch {
        throw ConfigurationError(origin: value.origin, problem: error.problem, allowed: error.allowed)
      }
    }
    listenWhereOthersAreTold()
    try checkTogether(settings)
  }

  /// All addresses of IPv4 are none of those by which a node is reached whose gossip is at one of IPv6, as that of a pod is in a cluster
  /// without IPv4. Nobody would find it there, and no probe would be answered, so it listens on all addresses of both.
  private mutating func listenWhereOthersAreTold() {
    guard bindAddress.host == "0.0.0.0", let advertiseGossipAddress, advertiseGossipAddress.host.contains(":") else {
      return
    }
    bindAddress.host = "::"
  }
}

extension NodeConfiguration {
  /// Confluent's clients expect a registry here.
  private static let usualRegistryPort = 8081

  /// The port of the schema registry with `--dev`, if no other listener wants it.
  var developmentRegistryPort: Int? {
    let used = [bindAddress.port, rpcPort, httpPort, opsPort] + kafkaListeners.map(\.port)
    let isFree = !used.contains(Self.usualRegistryPort)
    return isDevelopment && isFree ? Self.usualRegistryPort : nil
  }
}
