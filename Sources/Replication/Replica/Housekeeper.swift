import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// Removes segments from the front of the log, and is the only part of a node that does. It also counts the segments.
///
/// The leader's decisions go through the log, so that all replicas start at the same offset. Unless a method says otherwise, call it
/// on the replica's event loop.
final class Housekeeper: Sendable {
  private let log: Log
  private let storage: StorageQueue
  private let environment: any NodeEnvironment
  private let logger: Logger
  /// As of the last check.
  private let seen: NIOLoopBoundBox<Seen>

  private struct Seen {
    var segments: [SegmentSummary] = []
    var rebuiltIndexes = 0
  }

  private let bytes = Gauge(label: "proglog_log_bytes")
  private let segmentCount = Gauge(label: "proglog_log_segments")
  private let removedBytes = Counter(label: "proglog_log_removed_bytes_total")
  private let rebuiltIndexes = Counter(label: "proglog_log_rebuilt_indexes_total")

  init(log: Log, storage: StorageQueue, environment: any NodeEnvironment, logger: Logger) {
    self.log = log
    self.storage = storage
    self.environment = environment
    self.logger = logger
    seen = .makeBoxSendingValue(Seen(), eventLoop: environment.eventLoop)
  }

  // MARK: Removing

  /// The entries up to `index` are committed, and have moved the start of `log`.
  func startMoved(to start: LogLedger.Start, committed index: LogIndex) {
    guard !start.hasTopics else { return }
    remove(before: start.offset, committed: index)
  }

  /// Removes the segments that merged files have replaced. From any thread.
  func removeEntries(before end: LogIndex) {
    guard log.hasSegment(before: end) else { return }
    remove(before: Offset(.max), committed: LogIndex(end.rawValue - 1))
  }

  /// Tells the core where the log starts after a repair, in order with all other changes of the log. From any thread.
  func noteStart() { remove(before: Offset(0), committed: LogIndex(0)) }

  private func remove(before offset: Offset, committed: LogIndex) {
    storage.submit { (writer) throws(LogWriterError) in try writer.submitRemoval(before: offset, committed: committed) }
  }

  // MARK: Retention

  /// Looks at the log's segments, removes those that the policy does not keep, and counts them.
  func checkRetention(_ own: RetentionPolicy, of replica: Replica) {
    let known = replica.ages
    let ages = known ?? Ages(at: environment.time)
    let lastTerm = replica.state.clocks.keeper.lastTerm
    let policy = replica.state.clocks.members.safest(with: DeletionSettings(retention: own)).retention
    // A log that is closed or has failed keeps what it has.
    environment.runBlocking { [log] in try log.segments(ages: ages) }.assumeIsolated().whenSuccess { segments in
      guard let first = segments.first else { return }
      self.count(segments, from: first.start)
      let status = replica.nodeStatus
      // The ages cannot date entries with which another leader has replaced the tail meanwhile.
      let isDated = known != nil && replica.state.clocks.keeper.lastTerm == lastTerm
      // During a hold even a full disk keeps its segments. The leader ends the hold if a quorum needs the space.
      let start = status.retention.isHeld || !isDated ? first.start : policy.start(of: segments, ages: ages)
      replica.noteCommitted()
      let views = replica.state.views
      let limit = self.removeLeftovers(from: first, wantedStart: start, views, isFull: replica.state.disk.isFull)
      guard let rule = policy.rule(for: segments, ages: ages) else { return }
      if let limit, case let kept = max(first.start.nextOffset, views.proposed.start), kept < limit {
        replica.record([Deletion(.records(.log, kept..<limit), by: rule)])
      }
      // The leader decides for all; with topics it does so as it merges. If this is not committed, the next check proposes it again.
      if status.mayDelete, views.proposed.clusterVersion == .log, start.nextOffset > views.proposed.start {
        replica.proposeRetention(of: views.proposed.start..<start.nextOffset, by: rule)
      }
    }
  }

  /// Removes segments that are not to be kept and are there still: what the cluster has agreed on, where a full disk or an entry that
  /// was not committed yet kept it from going; and on a full disk what has expired by a quorum's clocks and policy. To agree on
  /// that the others would need free space, and this node the entries in between. Only committed entries are removed.
  ///
  /// - Parameters:
  ///   - first: the log's oldest segment.
  ///   - wantedStart: where the policy wants the log to start.
  /// - Returns: The offset before which it removes segments, if it does.
  private func removeLeftovers(
    from first: SegmentSummary, wantedStart: LogEnd, _ views: StateViews, isFull: Bool
  ) -> Offset? {
    let (end, agreed) = (views.end, views.proposed.start)
    if views.committed.hasTopics || views.proposed.logStart.hasTopics {
      // Merges remove what was agreed. The policy speaks for `log` alone; with other topics the leader keeps space free instead.
      guard isFull, let derived = views.proposed.state, derived.topics.isUnused, derived.manifest.pending == nil else {
        return nil
      }
    }
    let limit = min(isFull ? max(wantedStart.nextOffset, agreed) : agreed, end.nextOffset)
    // A segment without records is not worth the work for its own sake.
    guard first.start != first.end, first.end.lastIndex <= end.lastIndex, first.end.nextOffset <= limit,
      first.start.nextOffset < limit
    else { return nil }
    remove(before: limit, committed: end.lastIndex)
    return limit
  }

  private func count(_ segments: [SegmentSummary], from start: LogEnd) {
    let removed = seen.value.segments.filter { $0.start.nextIndex < start.nextIndex }
    if !removed.isEmpty {
      let bytes = removed.reduce(0) { $0 + $1.bytes }
      removedBytes.increment(by: Int64(bytes))
      logger.info(
        "retention removed segments",
        metadata: ["segments": "\(removed.count)", "bytes": "\(bytes)", "start_offset": "\(start.nextOffset)"])
    }
    let rebuilt = log.rebuiltIndexes
    rebuiltIndexes.increment(by: Int64(rebuilt - seen.value.rebuiltIndexes))
    seen.value.segments = segments
    seen.value.rebuiltIndexes = rebuilt
    bytes.record(segments.reduce(0) { $0 + $1.bytes })
    segmentCount.record(segments.count)
  }
}

extension Replica {
  /// Whether this node is the one to say what retention removes. On `eventLoop`.
  var decidesRetention: Bool { state.isLeader && state.shutdown.isAccepting }

  fileprivate func proposeRetention(of offsets: Range<Offset>, by rule: Deletion.Rule) {
    guard decidesRetention else { return }
    proposeTurn()
    propose([.retention(from: offsets.upperBound, timestamp: environment.time)]) { error in
      if error == nil { self.record([Deletion(.records(.log, offsets), by: rule)]) }
    }
  }
}
