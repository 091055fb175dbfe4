import Basics

/// Everything that can be set. One name serves as flag (`--rpc-port`), key of the configuration file (`rpc-port`) and,
/// upper-cased behind a prefix, as environment variable (`LOGD_RPC_PORT`). `SettingKey.setting` says what each is.
package enum SettingKey: String, CaseIterable, Sendable {
  case dataDirectory = "data-dir"
  case nodeName = "node-name"
  case bindAddress = "bind-addr"
  case rpcPort = "rpc-port"
  case httpPort = "http-port"
  case httpValues = "http-values"
  case opsPort = "ops-port"
  case advertiseRPCAddress = "advertise-rpc-addr"
  case clientAddressesFile = "client-addresses-file"
  case bootstrap = "bootstrap"
  case startJoinAddresses = "start-join-addrs"
  case electionTimeout = "election-timeout"
  case heartbeatInterval = "heartbeat-interval"
  case maximumStaleness = "max-staleness"
  case membership = "membership"
  case gossipKeyringFile = "gossip-keyring-file"
  case advertiseGossipAddress = "advertise-gossip-addr"
  case serverCertificateFile = "server-tls-cert-file"
  case serverKeyFile = "server-tls-key-file"
  case serverCAFile = "server-tls-ca-file"
  case peerCertificateFile = "peer-tls-cert-file"
  case peerKeyFile = "peer-tls-key-file"
  case peerCAFile = "peer-tls-ca-file"
  case aclModelFile = "acl-model-file"
  case aclPolicyFile = "acl-policy-file"
  case aclSubject = "acl-subject"
  case allowPlaintextOnNetwork = "allow-plaintext-on-network"
  case maximumStoreBytes = "max-store-bytes"
  case maximumIndexBytes = "max-index-bytes"
  case preallocationBytes = "preallocation-bytes"
  case maximumRecordBytes = "max-record-bytes"
  case maximumBatchBytes = "max-batch-bytes"
  case tailCacheBytes = "tail-cache-bytes"
  case retentionBytes = "retention-bytes"
  case retentionAge = "retention-age"
  case retentionInterval = "retention-interval"
  case shutdownTimeout = "shutdown-timeout"
  case logLevel = "log-level"
  case logFormat = "log-format"
  case tracesFile = "traces-file"
  case kafkaPort = "kafka-port"
  case kafkaAdvertise = "kafka-advertise"
  case kafkaExternalPort = "kafka-external-port"
  case kafkaAddressesFile = "kafka-addresses-file"
  case kafkaExternalCertificateFile = "kafka-external-tls-cert-file"
  case kafkaExternalKeyFile = "kafka-external-tls-key-file"
  case kafkaRack = "kafka-rack"
  case kafkaRacksFile = "kafka-racks-file"
  case kafkaAutoCreate = "kafka-auto-create"
  case kafkaUsersFile = "kafka-users-file"
  case limitsFile = "limits-file"
  case mergeRate = "merge-rate"
  case scrubInterval = "scrub-interval"
  case scrubRate = "scrub-rate"
  case archiveURL = "archive-url"
  case archiveInterval = "archive-interval"
  case archiveRetention = "archive-retention"
  case ioThreads = "io-threads"
  case initialClusterVersion = "initial-cluster-version"
  case development = "dev"
  case eraseWithin = "erase-within"
  case maximumMetricSeries = "max-metric-series"
  case tokenIssuer = "token-issuer"
  case tokenAudience = "token-audience"
  case tokenKeys = "token-jwks"
  case tokenKeysCAFile = "token-jwks-ca-file"
  case tokenKeysRefresh = "token-jwks-refresh"
  case tokenSubjectClaim = "token-subject-claim"
  case tokenClockSkew = "token-clock-skew"
  case localBytes = "local-bytes"
  case maximumInflightBytes = "max-inflight-bytes"
  case kafkaFollowerReads = "kafka-follower-reads"
  case noDirectIO = "no-direct-io"
  case noForwarding = "no-forwarding"
  case httpAllowedOrigins = "http-allowed-origins"
  case proxyProtocolFrom = "proxy-protocol-from"
  case reader
  case registryPort = "registry-port"
  case offsetsRetention = "offsets-retention"
  case kafkaListener = "kafka-listener"

  package static let environmentPrefix = "LOGD_"

  package var environmentName: String {
    Self.environmentPrefix + rawValue.uppercased().replacing("-", with: "_")
  }

  /// A second variable for each setting from `kafka-port` on. Earlier releases refuse to start with a `LOGD_` variable that they do not
  /// know, and ignore these. The operator uses them, because an image's name need not say which release is in it.
  package var compatibleEnvironmentName: String? {
    guard Self.allCases.drop(while: { $0 != .kafkaPort }).contains(self) else { return nil }
    return "PROGLOG_" + environmentName.dropFirst(Self.environmentPrefix.count)
  }

  /// A key by its name in any letter case, with hyphens, underscores or neither: `rpc-port`, `RPC_PORT`, `rpcPort`.
  package init?(spelled name: String) {
    func plain(_ name: String) -> String { name.lowercased().filter { $0 != "-" && $0 != "_" } }
    let wanted = plain(name)
    guard let key = Self.allCases.first(where: { plain($0.rawValue) == wanted }) else { return nil }
    self = key
  }

  /// The key closest to a misspelt one, if any is close enough to be what was meant.
  package static func nearest(to name: String) -> SettingKey? {
    let limit = max(2, name.count / 4)
    let candidates = allCases.compactMap { key in
      Array(name).editDistance(to: Array(key.rawValue), limit: limit).map { (key: key, distance: $0) }
    }
    return candidates.min { $0.distance < $1.distance }?.key
  }
}
