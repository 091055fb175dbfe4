import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
import ReplicatedState

/// Removes segments from the front of the log, and is the only part of a node that does. It also counts the segments.
///
/// Only a committed entry deletes, so that all replicas start at the same offset, and any other gap is a loss. Unless a method says otherwise, call it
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

  /// Removes the segments with records of `log` that a committed entry has deleted, if they are still there.
  ///
  /// - Parameter end: The end of the entries that this node knows to be committed. Later ones stay.
  func removeRecords(before start: Offset, upTo end: LogEnd) {
    let limit = min(start, end.nextOffset)
    guard let first = log.firstSegmentBounds, first.end.lastIndex <= end.lastIndex, first.end.nextOffset <= limit,
      // A segment without records is not worth the work for its own sake.
      first.start != first.end, first.start.nextOffset < limit
    else { return }
    remove(before: limit, committed: end.lastIndex)
  }

  // MARK: Counting

  func countSegments() {
    // A log that is closed or has failed keeps what it has.
    environment.runBlocking { [log, time = environment.time] in
      try log.segments(ages: Ages(at: time))
    }.assumeIsolated().whenSuccess { segments in
      if let first = segments.first { self.count(segments, from: first.start) }
    }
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
}
