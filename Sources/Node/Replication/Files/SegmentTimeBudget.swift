import NIOCore

/// Limits what rolls and merges write only for the sake of `segment.ms`. A value without I/O.
///
/// That setting makes compaction visible in tutorials and tests, and promises nothing. Each time, it costs a new
/// checkpoint and the files that the partition shares with others, however little that frees.
struct SegmentTimeBudget: Sendable {
  /// Enough for the length of a tutorial.
  private static let burstBytes = Double(8 << 20)
  /// About 200 KiB a minute by default.
  private static let bytesPerInterval = Double(32 << 10)

  private let interval: Duration
  /// The bytes that were written and are not made up for yet, as of `time`.
  private var debt = 0.0
  private var time = NIODeadline.distantPast

  init(interval: Duration) { self.interval = max(interval, .milliseconds(1)) }

  func isLeft(at now: NIODeadline) -> Bool { debt(at: now) < Self.burstBytes }

  mutating func spend(_ bytes: UInt64, at now: NIODeadline) {
    debt = debt(at: now) + Double(bytes)
    time = now
  }

  private func debt(at now: NIODeadline) -> Double {
    max(0, debt - Self.bytesPerInterval * (Duration(now - time) / interval))
  }
}
