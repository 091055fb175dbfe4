import CommitLog
import CoreMetrics
import Logging
import NIOCore

/// Looks at the log's segments now and then, removes those that the policy does not keep, and counts them.
///
/// The policy decides, this reads the clock. Confined to the replica's event loop.
final class Retention: Sendable {
  private let replica: Replica
  private let policy: RetentionPolicy
  private let interval: TimeAmount
  private let logger: Logger
  /// What was there the last time.
  private let seen: NIOLoopBoundBox<Seen>

  private struct Seen {
    var segments: [SegmentSummary] = []
    var rebuiltIndexes = 0
    var clock = RetentionClock()
    var findings: [ClockFinding] = []
  }

  private let bytes = Gauge(label: "proglog_log_bytes")
  private let segmentCount = Gauge(label: "proglog_log_segments")
  private let removedBytes = Counter(label: "proglog_log_removed_bytes_total")
  private let rebuiltIndexes = Counter(label: "proglog_log_rebuilt_indexes_total")

  init(replica: Replica, policy: RetentionPolicy, interval: TimeAmount, logger: Logger) {
    self.replica = replica
    self.policy = policy
    self.interval = interval
    self.logger = logger
    seen = .makeBoxSendingValue(Seen(), eventLoop: replica.eventLoop)
  }

  /// Call on the replica's event loop.
  func start() -> RepeatedTask {
    replica.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: interval) { _ in self.removeExpiredSegments() }
  }

  private func removeExpiredSegments() {
    let now = tellTime()
    // A log that is closed or has failed keeps what it has.
    replica.segments(now: now).assumeIsolated().whenSuccess { segments in
      guard let first = segments.first else { return }
      self.count(segments, from: first.start)
      let status = self.replica.nodeStatus
      // During a hold even a full disk keeps its segments. The leader ends the hold if a quorum needs the space.
      let start = status.retention.isHeld ? first.start : self.policy.start(of: segments, now: now)
      self.replica.removeSegments(of: segments, due: start)
      // Whoever leads decides for all.
      if status.mayDelete { self.replica.retain(from: start) }
    }
  }

  /// The time to go by. Says what is wrong with clocks once.
  private func tellTime() -> Timestamp {
    let (clock, times, leads) = (replica.environment.time, replica.logTimes, replica.decidesRetention)
    let uptime = Duration.nanoseconds(Int64(replica.environment.now.uptimeNanoseconds))
    let now = seen.value.clock.advance(clock: clock, uptime: uptime, following: leads ? nil : times.newest)
    replica.state.files.clockError = .microseconds(clock.microseconds - now.microseconds)
    let findings = ClockFinding.findings(clock: clock, believed: now, times)
    for finding in findings where !seen.value.findings.contains(where: finding.isSameMatter) {
      logger.warning("\(finding)")
    }
    seen.value.findings = findings
    // The last records of a clock that was ahead have no time that tells their age, unless something follows.
    let isNewestOfUse = times.newest.map { $0 <= now.believable } ?? false
    if let latest = times.latest, latest > now.believable, !isNewestOfUse, clock <= now.believable {
      replica.appendTime()
    }
    return now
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
    let rebuilt = replica.rebuiltIndexes
    rebuiltIndexes.increment(by: Int64(rebuilt - seen.value.rebuiltIndexes))
    seen.value.segments = segments
    seen.value.rebuiltIndexes = rebuilt
    bytes.record(segments.reduce(0) { $0 + $1.bytes })
    segmentCount.record(segments.count)
  }
}
