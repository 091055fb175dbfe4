import CommitLog
import ProgLogAPI
import Raft

/// What a node knows of holds and erasure, on its event loop.
struct RetentionStatus: Sendable {
  var note = RetentionNote()
  /// Whether the note's hold is in force. Set in a ``NodeStatus`` only.
  var isHeld = false
  /// As the leader of this term, the node has read the notes of a quorum.
  var informedIn: Term?
  /// The last hold that this node, as the leader, has stored on a quorum, and the members that lack it.
  var shared: (hold: RetentionHold, uninformed: [String])?
  /// On a leader: an administrator wants what was removed before the first entry erased, and that is done up to the second.
  var requestedIndex = LogIndex(0)
  var erasedIndex = LogIndex(0)
  var erasureProgress: String?
  /// On a leader: why removed records are on the disks, or in the archive, after their deadline.
  var diskProblem: String?
  var archiveProblem: String?

  var erasureProblem: String? { diskProblem ?? archiveProblem }
}

extension NodeStatus {
  /// Whether this node leads, and no member can have acknowledged a hold that it does not know.
  var knowsHold: Bool { raft.role.role == .leader && retention.informedIn == raft.role.term }

  /// Whether this node may decide that records or objects are deleted.
  var mayDelete: Bool { knowsHold && !retention.isHeld }
}

extension Replica {
  var retentionStatus: RetentionStatus {
    var status = state.files.retention
    status.isHeld = status.note.hold?.isInForce(at: believedTime) ?? false
    if !state.isLeader { (status.diskProblem, status.archiveProblem) = (nil, nil) }
    return status
  }

  /// Replaces the hold, on a leader that ``NodeStatus/knowsHold``. ``NoteSharing`` stores it and tells the others.
  @discardableResult
  func changeHold(to new: RetentionHold.State, until: Int64) -> RetentionHold {
    let hold = RetentionHold(
      new, until: until, term: state.core.status.role.term, after: state.files.retention.note.hold)
    state.files.retention.note.hold = hold
    return hold
  }
}

extension Proglog_Admin_V1_RetentionStatus {
  init(_ status: RetentionStatus) {
    self.init()
    if let known = status.note.hold { hold = Proglog_Admin_V1_Hold(known) }
    (isHeld, erasureProblem) = (status.isHeld, status.erasureProblem ?? "")
  }
}

extension Proglog_Admin_V1_Hold {
  fileprivate init(_ hold: RetentionHold) {
    self.init()
    (until, term, sequence) = (hold.until, hold.term, hold.sequence)
    state =
      switch hold.state {
      case .restored: .restored
      case .requested: .requested
      case .resumed: .resumed
      case .outOfSpace: .outOfSpace
      }
  }
}

extension Proglog_Admin_V1_RetentionNote {
  init(_ note: RetentionNote, of cluster: String) {
    self.init()
    (clusterID, erasedBefore) = (cluster, note.erasedBefore?.microseconds ?? 0)
    if let known = note.hold { hold = Proglog_Admin_V1_Hold(known) }
  }
}

extension RetentionNote {
  init(_ message: Proglog_Admin_V1_RetentionNote) {
    self.init(erasedBefore: message.erasedBefore == 0 ? nil : Timestamp(microseconds: message.erasedBefore))
    guard message.hasHold else { return }
    let state: RetentionHold.State =
      switch message.hold.state {
      case .restored: .restored
      // Keeping records is the safe way to read a state of a later release.
      case .requested, .unspecified, .UNRECOGNIZED: .requested
      case .resumed: .resumed
      case .outOfSpace: .outOfSpace
      }
    hold = RetentionHold(state, until: message.hold.until, term: message.hold.term, sequence: message.hold.sequence)
  }
}
