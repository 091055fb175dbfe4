package import CommitLog
package import LogFormat
import Raft
package import ReplicatedState

/// A node's view of holds and erasure, on its event loop.
package struct RetentionStatus: Sendable {
  /// Where the cluster keeps its hold.
  package enum Source: Sendable {
    /// A cluster that is new, restored, or raised from version 3 or earlier. Its leader deletes nothing until it has committed the
    /// notes of a quorum.
    case notesUntilAdopted
    case table
  }

  package var source = Source.notesUntilAdopted
  /// In a ``NodeStatus``, it includes the table with all that was proposed.
  package var note = RetentionNote()
  /// The note to store and to send to the members. It has nothing of an uncommitted entry. Set in a ``NodeStatus`` only.
  package var outgoingNote = RetentionNote()
  /// Whether a hold is in force. Set in a ``NodeStatus`` only.
  package var isHeld = false
  /// nil until the clocks of a quorum are known. Set in a ``NodeStatus`` only.
  package var ages: Ages?
  /// On a leader: the waiting downtime, if it is worth reporting. Set in a ``NodeStatus`` only.
  package var waitingDowntime: WaitingDowntime?
  /// The hold of ``note``, with the end that steps of the clock have left. Set in a ``NodeStatus`` only.
  package var adjustedHold: RetentionHold?
  /// The longest time for which a voter keeps unused groups. Set in a ``NodeStatus`` only.
  package var offsetsRetention = DeletionSettings.defaultOffsetsRetention
  /// The cluster's retention by the other voters' settings, or zero if none is known. Set in a ``NodeStatus`` only.
  package var retentionOfOthers = RetentionPolicy(maximumBytes: 0, maximumAge: .zero)
  /// As the leader of this term, the node has the committed table.
  package var informedIn: Term?
  /// The last hold that this node, as the leader, has stored on a quorum, and the members that lack it.
  package var shared: (hold: RetentionHold, uninformed: [String])?
  /// On a leader: an administrator wants what was removed before the first entry erased, and that is done up to the second.
  package var requestedIndex = LogIndex(0)
  package var erasedIndex = LogIndex(0)
  package var erasureProgress: String?
  /// See ``Erasure/remainder``.
  package var erasureRemainder: String?
  /// On a leader: why removed records are on the disks, or in the archive, after their deadline.
  package var diskProblem: String?
  package var archiveProblem: String?

  package init() {}

  /// The request that a sweep has to serve. The table also has those that an earlier leader has finished.
  package var pendingIndex: LogIndex { erasedIndex >= requestedIndex ? LogIndex(0) : requestedIndex }

  package var erasureProblem: String? { diskProblem ?? archiveProblem }
}

extension NodeStatus {
  /// Whether this node leads, and no member can have acknowledged a hold that it does not know.
  package var knowsHold: Bool { raft.role.role == .leader && retention.informedIn == raft.role.term }

  /// The ages by which this node may decide that something expires, or nil if it may not.
  package var deletionAges: Ages? { knowsHold && !retention.isHeld ? retention.ages : nil }
}
