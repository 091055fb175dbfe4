import KubernetesClient

/// `spec.settings`: those of logd's settings that have no field of their own, and that the operator does not need for itself.
enum ServerSettings {
  private static let mostEntries = 64

  /// The settings that a field of the spec decides, each with that field.
  static let fields = [
    "log-level": "logLevel", "http-values": "http.values", "max-store-bytes": "log.maxStoreBytes",
    "max-index-bytes": "log.maxIndexBytes", "max-record-bytes": "log.maxRecordBytes",
    "max-batch-bytes": "log.maxBatchBytes", "retention-bytes": "log.retentionBytes",
    "retention-age": "log.retentionAge", "erase-within": "log.eraseWithin",
    "offsets-retention": "log.offsetsRetention", "archive-url": "archive.url", "archive-interval": "archive.interval",
    "archive-retention": "archive.retention", "local-bytes": "archive.localBytes",
    "proxy-protocol-from": "proxyProtocolFrom", "reader": "readers", "registry-port": "schemaRegistry",
    "kafka-auto-create": "kafka.autoCreatePartitions", "kafka-users-file": "kafka.usersSecret",
    "kafka-external-port": "kafka.external", "kafka-addresses-file": "kafka.external",
    "kafka-external-tls-cert-file": "kafka.external.certificateSecret",
    "kafka-external-tls-key-file": "kafka.external.certificateSecret", "client-addresses-file": "access",
    "limits-file": "grants", "acl-model-file": "acl", "acl-policy-file": "acl",
    "allow-plaintext-on-network": "tls.mode", "server-tls-cert-file": "tls", "server-tls-key-file": "tls",
    "server-tls-ca-file": "tls", "peer-tls-cert-file": "tls", "peer-tls-key-file": "tls", "peer-tls-ca-file": "tls",
    "gossip-keyring-file": "tls", "kafka-listener": "kafka.listeners",
  ]

  /// The settings that follow from how the operator forms a cluster, and from each pod's name and place.
  static let fixed: Set = [
    "data-dir", "node-name", "bind-addr", "rpc-port", "http-port", "ops-port", "kafka-port", "advertise-rpc-addr",
    "advertise-gossip-addr", "kafka-advertise", "kafka-rack", "kafka-racks-file", "bootstrap", "dev",
    "start-join-addrs", "membership", "log-format",
  ]

  /// Reads the values as text. logd's own rules judge them later, together with the rest of a server's settings.
  static func read(_ spec: SpecReader) throws(InvalidSpec) -> [String: String] {
    let reader = try spec.object("settings")
    let names = (spec.member("settings")?.object ?? [:]).keys.sorted()
    guard names.count <= mostEntries else {
      throw spec.invalid("settings", "must have at most \(mostEntries) entries, but has \(names.count)")
    }
    var settings: [String: String] = [:]
    for name in names {
      guard let text = try reader.setting(name) else { continue }
      if let field = fields[name] { throw reader.invalid(name, "cannot be set: use spec.\(field)") }
      if fixed.contains(name) { throw reader.invalid(name, "is reserved for the operator and cannot be set") }
      settings[name] = text
    }
    return settings
  }
}

/// logd's `faultOfLogdSettings`. The program hands it in, so that the operator's target does not depend on the whole server.
package typealias SettingsCheck =
  @Sendable (
    _ added: [String: String], _ file: String, _ environment: [String: String], _ isMounted: (String) -> Bool
  ) -> (origin: String, problem: String)?
