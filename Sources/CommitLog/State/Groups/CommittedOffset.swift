/// How far a group has read a partition.
package struct CommittedOffset: Hashable, Sendable {
  /// Of the next record that the group wants.
  package var offset: Int64
  /// Of the record before it, as its client knows it; -1: it does not.
  package var leaderEpoch: Int32
  /// A text that clients keep with it.
  package var metadata: String

  package init(offset: Int64, leaderEpoch: Int32 = -1, metadata: String = "") {
    self.offset = offset
    self.leaderEpoch = leaderEpoch
    self.metadata = metadata
  }
}
