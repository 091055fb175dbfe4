import CommitLog
import NIOCore
import Raft

/// What the leader decides on the oldest segments goes through the log, so that all replicas start at the same offset.
extension Replica {
  /// The log's segments as they are now, the oldest first. Fails for a log that is closed or has failed.
  ///
  /// - Parameter now: as far as it is known.
  func segments(now: Timestamp) -> EventLoopFuture<[SegmentSummary]> {
    environment.runBlocking { [log] in try log.segments(now: now) }
  }

  var logTimes: LogTimes { log.times }

  /// Indexes that were made anew since the log was opened.
  var rebuiltIndexes: Int { log.rebuiltIndexes }

  /// Whether this node is the one to say what retention removes. On `eventLoop`.
  var decidesRetention: Bool { state.isLeader && state.shutdown.isAccepting }

  /// Removes segments that are not to be kept and are there still: what the cluster has agreed on, where a full disk or an entry that was
  /// not committed yet kept it from going; and without room for records what is due by this node's own clock and policy. To agree on
  /// that the others would have to have room, and this node what lies between. Only what is committed goes.
  ///
  /// - Parameters:
  ///   - segments: all of the log's.
  ///   - due: where the policy wants the log to start.
  func removeSegments(of segments: [SegmentSummary], due: LogEnd) {
    noteCommitted()
    let (end, agreed) = (state.readable.end, state.ledger.start)
    let isFull = if case .noSpace? = state.disk.refusal { true } else { false }
    if state.topics.readable.hasTopics || state.ledger.logStart.hasTopics {
      // `MergeWorker` removes what was agreed. The policy speaks for `log` alone; with other topics the leader keeps room instead.
      guard isFull, let derived = state.ledger.state, derived.topics.isUnused, derived.manifest.pending == nil else {
        return
      }
    }
    let limit = min(isFull ? max(due.nextOffset, agreed) : agreed, end.nextOffset)
    // A segment without records is not worth the work for its own sake.
    guard let first = segments.first, first.start != first.end, first.end.lastIndex <= end.lastIndex,
      first.end.nextOffset <= limit, first.start.nextOffset < limit
    else { return }
    submit { (writer) throws(LogWriterError) in try writer.submitRemoval(before: limit, committed: end.lastIndex) }
  }

  /// Proposes what the policy no longer keeps. When it is not committed the next look proposes it again. With topics,
  /// ``MergeLeading`` does that.
  ///
  /// - Parameter due: where the policy wants the log to start.
  func retain(from due: LogEnd) {
    guard state.ledger.state?.clusterVersion == .log, due.nextOffset > state.ledger.start else { return }
    proposeRetention(from: due.nextOffset)
  }

  /// Appends an entry for its time alone: when the newest records have one that has not come yet, nothing else would tell how old they are
  /// if nobody writes any more.
  func appendTime() { proposeRetention(from: state.ledger.start) }

  private func proposeRetention(from offset: Offset) {
    guard decidesRetention else { return }
    proposeTurn()
    step(.propose([.retention(from: offset, timestamp: environment.time)], state.steps.makeRequest()))
  }
}
