package import LogFormat
package import ReplicatedState

/// A leader's account of the records in its lost segments, and of whether an administrator can give them up.
package struct LossReview: Hashable, Sendable {
  package enum Outcome: Hashable, Sendable {
    case nothingLost
    case acceptable
    case accepted
    /// These members have some of the entries.
    case copiesExist(on: [String])
    case held
    /// The leader lacks merged files too, and so cannot tell which offsets the segments had.
    case lacksFiles
    /// This node no longer leads, or the log kept changing.
    case interrupted
  }

  package var outcome: Outcome
  /// The entry after the last lost one.
  package var end = LogIndex(0)
  /// The offsets that have no records once the loss is accepted.
  package var missing: [PartitionOffsets] = []
  /// The part of those that can still be read. It goes because the topic `log` cannot have gaps.
  package var readable: PartitionOffsets?
  /// The effects on other records, groups and queues, in sentences.
  package var effects: [String] = []
  /// The members that have not answered, and so may have the entries.
  package var silentMembers: [String] = []

  package init(_ outcome: Outcome) { self.outcome = outcome }
}
