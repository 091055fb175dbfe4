import CommitLog
import CoreMetrics
import LogFormat
import Logging
import Raft
import ReplicaInterface
import ReplicatedState

/// Handles the storage thread's events on the event loop.
extension Replica {
  func handle(_ event: LogWriterEvent) {
    guard !state.shutdown.isClosed else { return }
    switch event {
    case .flushed(let flushed, let ticket, let statistics):
      metrics.flushed(statistics)
      state.proposals.tracer?.update { $0.written(before: flushed.end.nextIndex, statistics, at: $1) }
      written(ticket)
    case .truncated(let end, let derived, let ticket):
      state.views.truncationWritten(derived, end: end, ticket)
      written(ticket)
    case .reset(_, let ticket), .voteSaved(let ticket): written(ticket)
    case .removed(let start): step(.startMoved(start))
    case .removalRefused(let error):
      logger.warning(
        "retention could not delete all expired segments: the next check will try again",
        metadata: ["error": "\(error)"])
    case .clusterIDRefused(let error):
      state.affiliation.notedID = nil
      logger.warning("cannot save the cluster's ID beside the log", metadata: ["error": "\(error)"])
    case .clusterBeginning: newClusterNoted()
    case .clusterBeginningRefused(let error):
      logger.error("cannot save the start of a new cluster: nothing was changed", metadata: ["error": "\(error)"])
      newClusterRefused()
    case .clusterBegunRefused(let error):
      logger.warning("cannot save that the new cluster has started", metadata: ["error": "\(error)"])
      state.affiliation.owesBeginning = true
    case .probed(true): spaceReturned()
    case .probed(false):
      // This node cannot catch up until it has space, so its readers should try another node.
      state.readers.failConfirmedReads(cause: state.disk.cause)
      state.deliveries.run()
    case .refused(let end, let error): storageRefused(end, error)
    case .failed(let error):
      if case .damaged = error, hasOtherVoters {
        logger.error(
          "damage prevents a truncation of the log: opening it again",
          metadata: [
            "damage": "\(error.finding)",
            "what_to_do":
              "check the disk; the node discards its entries from the damage on, and gets them from the leader",
          ])
        environment.exit(restarting: true)
      }
      // The kernel has marked the pages clean: nobody knows what is on the disk, and a second fsync would say yes.
      // Acknowledged entries are safe; recovery at the next start finds the rest.
      logger.critical("the log has failed: ending the process", metadata: ["error": "\(error)"])
      environment.exit(restarting: false)
    }
    recordExtent()
  }

  var hasOtherVoters: Bool { state.cluster.members?.voters.count ?? 1 > 1 }

  private func written(_ ticket: WriteTicket?) {
    guard let ticket else { return }
    step(.written(WriteID(number: ticket.rawValue)))
  }

  /// No records are written any more until there is space: a leader steps down, a follower takes none. What the cluster needs besides
  /// them is written from what the log keeps in reserve.
  private func storageRefused(_ end: LogEnd, _ error: LogError) {
    logger.error("the log refuses writes", metadata: ["error": "\(error)", "end": "\(end)"])
    metrics.refusals.increment()
    state.disk.refusal = error
    // No pending proposal from `end` on was written here. Other members may have them.
    let isAlone = state.cluster.members?.voters == [peer]
    state.proposals.failPending(from: end.nextIndex, isAlone ? .refused(error) : .leadershipLost)
    state.views.refused()
    // The writes queued behind the refused one were dropped, including any note of a new cluster ID.
    newClusterRefused()
    storage.resume()
    step(.refused(end: end))
    noteCommitted()
  }

  /// Saves the commit index where a restart needs it. With a full disk, there may be no leader to say what can be deleted. A
  /// learner has no say in elections, and must tell a leader that has lost entries from one that replaces uncommitted ones. So must
  /// a voter that has met such a leader. Other voters are spared the sync.
  func noteCommitted() {
    let committed = state.views.end.lastIndex
    let isLearner = state.cluster.members?[peer]?.role == .learner
    guard state.disk.refusal != nil || isLearner || state.readers.hasDiverged, committed > state.disk.notedCommit else {
      return
    }
    state.disk.notedCommit = committed
    storage.submit { (writer) throws(LogWriterError) in try writer.submitCommitNote(committed) }
  }

  private func spaceReturned() {
    logger.notice("the log has disk space again")
    state.disk.refusal = nil
    step(.spaceReturned)
  }
}
