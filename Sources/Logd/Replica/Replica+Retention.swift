import CommitLog
import NIOCore
import NIOPosix
import Raft

/// What the leader decides on the oldest segments goes through the log, so that all replicas start at the same offset.
extension Replica {
  /// The log's segments as they are now, the oldest first. Fails for a log that is closed or has failed.
  ///
  /// - Parameter now: as far as it is known.
  func segments(now: Timestamp) -> EventLoopFuture<[SegmentSummary]> {
    readers.runIfActive(eventLoop: eventLoop) { [log] in try log.segments(now: now) }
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
    let end = state.readable.end
    // The policy does not know of topics that it has to spare.
    let isFull = if case .noSpace? = state.disk.refusal { !state.topics.readable.hasLastingRecords } else { false }
    let agreed = state.ledger.logStart
    let limit = min(isFull ? max(due.nextOffset, agreed.offset) : agreed.offset, end.nextOffset)
    let last = max(
      agreed.lastRemovable(committed: end.lastIndex), isFull ? min(due.lastIndex, end.lastIndex) : LogIndex(0))
    guard let first = segments.first, first.start != first.end, first.end.lastIndex <= last,
      first.end.nextOffset <= limit
    else { return }
    // A segment without records of `log` is not worth the work for its own sake, unless records of topics went with it.
    let heldTopics = agreed.neededFrom.map { first.end.nextIndex <= $0 } ?? false
    guard first.start.nextOffset < limit || heldTopics else { return }
    submit { (writer) throws(LogWriterError) in try writer.submitRemoval(before: limit, committed: last) }
  }

  /// Proposes what the policy no longer keeps. When it is not committed the next look proposes it again.
  ///
  /// - Parameter due: where the policy wants the log to start.
  func retain(from due: LogEnd, by policy: RetentionPolicy, now: Timestamp) {
    guard decidesRetention else { return }
    guard let topics = state.topics.readable.state, topics.clusterVersion >= .topics else {
      return due.nextOffset > state.ledger.start ? proposeRetention(from: due.nextOffset) : ()
    }
    let index = state.topics.readable.index
    readers.runIfActive(eventLoop: eventLoop) { [log] in
      try log.topicRetention(topics.topics, asOf: index, by: policy, now: now)
    }.assumeIsolated().whenSuccess { change in
      if let change { self.change(change) { _ in } }
    }
  }

  /// Appends an entry for its time alone: when the newest records have one that has not come yet, nothing else would tell how old they are
  /// if nobody writes any more.
  func appendTime() { proposeRetention(from: state.ledger.start) }

  private func proposeRetention(from offset: Offset) {
    guard decidesRetention else { return }
    proposeTurn()
    step(.propose([.retention(from: offset, timestamp: .now)], state.steps.makeRequest()))
  }
}
