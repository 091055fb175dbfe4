import Synchronization

/// Hands out consecutive seeds to the workers of a campaign, until their number or the time is used up.
package final class SeedSupply: Sendable {
  /// A random first seed comes from this range, which is far above the seeds that tests name.
  package static let freshSeeds: Range<UInt64> = 1 << 32..<1 << 48

  private let first: UInt64
  private let count: UInt64
  private let duration: Duration?
  private let start: ContinuousClock.Instant
  private let taken = Mutex<UInt64>(0)

  /// A limit that is `nil` does not apply.
  package init(first: UInt64, count: UInt64?, duration: Duration?, start: ContinuousClock.Instant = .now) {
    self.first = first
    self.count = min(count ?? .max, .max - first)
    self.duration = duration
    self.start = start
  }

  package var handedOut: Range<UInt64> { first..<first + taken.withLock { $0 } }

  package func next() -> UInt64? { nextBatch(atMost: 1, workers: 1)?.lowerBound }

  /// Workers finish their batches, so that the range of seeds has no holes. Under a time limit, batches are therefore small
  /// until the pace is known, and again towards the end.
  package func nextBatch(atMost limit: UInt64, workers: Int, now: ContinuousClock.Instant = .now) -> Range<UInt64>? {
    taken.withLock { taken -> Range<UInt64>? in
      guard taken < count else { return nil }
      var size = min(limit, count - taken, count / UInt64(workers))
      if let duration {
        let elapsed = start.duration(to: now)
        guard elapsed < duration || taken == 0 else { return nil }
        let remaining = max(.zero, duration - elapsed)
        let affordable = remaining < elapsed ? UInt64(Double(taken) * (remaining / elapsed)) : taken
        // A worker takes half of its share, because some seeds take much longer than others.
        size = min(size, affordable / UInt64(2 * workers))
      }
      let begin = first + taken
      taken += max(1, size)
      return begin..<first + taken
    }
  }
}
