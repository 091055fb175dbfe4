import CommitLog

/// The settings that the nodes of a cluster should agree on: what they do goes by those of whoever leads, so that a change of leader
/// would change it.
package struct SharedSettings: Hashable, Sendable {
  /// In the order of the digest's characters, for ever; more come at the end.
  private static let keys: [SettingKey] = [
    .maximumRecordBytes, .maximumBatchBytes, .maximumStoreBytes, .retentionBytes, .retentionAge, .electionTimeout,
    .heartbeatInterval, .membership,
  ]

  /// As a file of settings could have them.
  package let values: [String: String]

  package init(values: [String: String]) { self.values = values }

  init(_ configuration: NodeConfiguration) {
    func text(_ duration: Duration) -> String { "\(Int64(duration / .milliseconds(1)))ms" }
    var values = Dictionary(
      uniqueKeysWithValues: Self.keys.map { key in
        let value =
          switch key {
          case .maximumRecordBytes: "\(configuration.maximumRecordBytes)"
          case .maximumBatchBytes: "\(configuration.maximumBatchBytes)"
          case .maximumStoreBytes: "\(configuration.maximumStoreBytes)"
          case .retentionBytes: "\(configuration.retention.maximumBytes ?? 0)"
          case .retentionAge: text(configuration.retention.maximumAge ?? .zero)
          case .electionTimeout: text(configuration.electionTimeout)
          case .heartbeatInterval: text(configuration.heartbeatInterval)
          case .membership: configuration.membership.rawValue
          default: preconditionFailure("\(key) is not among those that nodes compare")
          }
        return (key.rawValue, value)
      })
    // For `logctl cluster status` only: the digest stays as earlier releases have it.
    values[SettingKey.eraseWithin.rawValue] = text(configuration.files.erasure?.deadline ?? .zero)
    // No setting: it tells the operator that this release knows narrow actions, valid certificates and separate limits.
    values["acl-version"] = "2"
    self.values = values
  }

  /// One character for each setting: little enough for a gossip tag, and enough to say which ones differ. One difference in 64 is
  /// not seen; `GetStatus` has the values.
  var digest: String {
    String(Self.keys.map { key in Self.alphabet[Int(Self.hash(values[key.rawValue] ?? "") % 64)] })
  }

  private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_")

  /// FNV-1a, folded: the low bits of short numbers alone would be much alike.
  private static func hash(_ text: String) -> UInt32 {
    let hash = text.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 }
    return hash ^ (hash >> 16)
  }

  /// The names of the settings in which another node's digest differs; what only one of two versions compares is passed over.
  func differences(from other: String) -> [String] {
    zip(Self.keys, zip(digest, other)).filter { $1.0 != $1.1 }.map { $0.0.rawValue }
  }
}
