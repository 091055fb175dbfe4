/// The settings that the nodes of a cluster should agree on: what they do goes by the leader's, so that a change of leader
/// would change it.
package struct SharedSettings: Hashable, Sendable {
  /// In the order of the digest's characters, for ever; more come at the end.
  package static let keys = [
    "max-record-bytes", "max-batch-bytes", "max-store-bytes", "retention-bytes", "retention-age", "election-timeout",
    "heartbeat-interval", "membership",
  ]

  /// As a file of settings could have them.
  package let values: [String: String]

  package init(values: [String: String]) { self.values = values }

  /// One character for each setting: little enough for a gossip tag, and enough to say which ones differ. One difference in 64 is
  /// not seen; `GetStatus` has the values.
  package var digest: String {
    String(Self.keys.map { key in Self.alphabet[Int(Self.hash(values[key] ?? "") % 64)] })
  }

  private static let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_")

  /// FNV-1a, folded: the low bits of short numbers alone would be much alike.
  private static func hash(_ text: String) -> UInt32 {
    let hash = text.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 }
    return hash ^ (hash >> 16)
  }

  /// The names of the settings in which another node's digest differs; what only one of two versions compares is passed over.
  package func differences(from other: String) -> [String] {
    zip(Self.keys, zip(digest, other)).filter { $1.0 != $1.1 }.map { $0.0 }
  }
}
