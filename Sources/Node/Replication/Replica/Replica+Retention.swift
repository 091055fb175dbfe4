import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// Holds and erasure. They are in the ``RetentionTable``, which begins with what a quorum has in its notes.
extension Replica {
  /// The one answer to whether there is a hold.
  var retentionStatus: RetentionStatus {
    var status = state.files.retention
    status.outgoingNote = status.note
    status.ages = ages
    status.waitingDowntime = reportedDowntime
    let own = DeletionSettings(retention: status.retentionOfOthers, offsetsRetention: configuration.offsetsRetention)
    let safest = state.clocks.members.safest(with: own)
    status.offsetsRetention = safest.offsetsRetention
    status.retentionOfOthers = safest.retention
    // Without a quorum's time nothing is deleted, and this node's only serves to show the hold.
    let time = quorumTime?.timestamp ?? environment.time
    addTable(to: &status, at: time)
    status.adjustedHold = adjusted(status.note.hold)
    if !state.isLeader { (status.diskProblem, status.archiveProblem) = (nil, nil) }
    return status
  }

  private func adjusted(_ hold: RetentionHold?) -> RetentionHold? {
    hold.map { state.clocks.keeper.history?.adjusting($0) ?? $0 }
  }

  func record(_ deletions: [Deletion]) {
    guard !deletions.isEmpty else { return }
    state.deletions.record(deletions, in: state.views.proposed.topics ?? TopicTable(), at: environment.now)
  }

  private func addTable(to status: inout RetentionStatus, at time: Timestamp) {
    let applied = state.views.committed.lastKnown(RetentionTable.self)
    let newest = proposed(RetentionTable.self) ?? applied
    let appliedHold = applied.hold(withNoted: status.note.hold, in: clusterID)
    status.note.hold = newest.hold(withNoted: status.note.hold, in: clusterID)
    // A hold counts as soon as it is proposed, and its end only once that is committed.
    status.isHeld = [appliedHold, status.note.hold].contains { adjusted($0)?.isInForce(at: time) == true }
    guard applied.cluster == clusterID else { return }

    status.source = .table
    status.note.erasedBefore = applied.erasedBefore
    status.erasedIndex = applied.erasedIndex
    status.requestedIndex = newest.requestedIndex
    guard state.isLeader, case let raft = state.core.status, raft.hasCommittedInTerm,
      committed(RetentionTable.self) != nil, proposed(RetentionTable.self) != nil
    else { return }
    status.informedIn = raft.role.term
    status.outgoingNote = RetentionNote(hold: appliedHold)
    status.shared = appliedHold.map { ($0, raft.followers.filter { !$0.isActive }.map(\.peer.id.name)) }
  }

  /// Replaces the hold, on a leader that ``NodeStatus/knowsHold``. ``NoteExchanger`` tells the others.
  @discardableResult
  func changeHold(to new: RetentionHold.State, until: Int64) -> RetentionHold {
    let status = retentionStatus
    let hold = RetentionHold(new, until: until, term: state.core.status.role.term, after: status.note.hold)
    // Retries must not use up the reserve of a full disk.
    if let current = status.note.hold, current.state == new, current.until == until { return current }
    changeTable(.setHold(hold))
    return hold
  }

  /// - Returns: this node's note, with the parts of `note` that were newer.
  func mergeNote(_ note: RetentionNote) -> RetentionNote {
    state.files.retention.note.merge(note)
    return state.files.retention.note
  }

  /// As the leader of `term`, this node has read the notes of a quorum.
  func adoptQuorumNote(_ note: RetentionNote, in term: Term) {
    state.files.retention.note.merge(note)
    let status = nodeStatus
    if status.retention.source == .notesUntilAdopted, status.raft.role.term == term, let clusterID {
      let own = state.files.retention
      changeTable(
        .adopt(
          cluster: clusterID, term: term, hold: own.note.hold, erasedBefore: own.note.erasedBefore,
          clocks: state.clocks.keeper.history))
    }
  }

  func requestErasure(before index: LogIndex) { changeTable(.requestErasure(before: index)) }

  /// Records how far this leader's sweeps are. From any thread.
  func noteErasure(_ erasure: Erasure, problem: String?) {
    eventLoop.execute { [self] in
      changeTable(.finishErasure(before: erasure.erasedIndex, time: erasure.erasedBefore))
      state.files.retention.erasureProgress = erasure.progress
      state.files.retention.erasureRemainder = erasure.remainder
      state.files.retention.diskProblem = problem
      reportHealth()
    }
  }

  /// Callers see the outcome in ``retentionStatus``, and repeat a command that was refused or lost.
  private func changeTable(_ command: RetentionCommand) { submit(.table(command)) { _ in } }
}
