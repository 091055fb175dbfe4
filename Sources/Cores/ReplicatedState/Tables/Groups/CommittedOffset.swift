import LogFormat

/// How far a group has read a partition.
package struct CommittedOffset: Hashable, Sendable {
  /// The offset of the next record that the group wants.
  package var offset: Int64
  /// The leader epoch of the record before ``offset``, as the client knows it; -1 if unknown.
  package var leaderEpoch: Int32
  /// A text that clients keep with it.
  package var metadata: String

  package init(offset: Int64, leaderEpoch: Int32 = -1, metadata: String = "") {
    self.offset = offset
    self.leaderEpoch = leaderEpoch
    self.metadata = metadata
  }

  /// In place of the epoch, it marks an offset that a mirror has set and may set again. Clients are told -1: they would take an epoch
  /// of the other cluster for a sign of truncation.
  static let copiedEpoch = Int32.min

  package var isCopied: Bool { leaderEpoch == Self.copiedEpoch }

  /// Never counts as copied, whatever epoch the client names.
  package init(ofClient offset: Int64, leaderEpoch: Int32, metadata: String) {
    self.init(offset: offset, leaderEpoch: leaderEpoch == Self.copiedEpoch ? -1 : leaderEpoch, metadata: metadata)
  }
}
