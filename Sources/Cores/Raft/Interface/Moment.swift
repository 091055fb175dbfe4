import Basics
package import LogFormat

/// A point on a clock that only goes forward, and only while the machine runs: nanoseconds from any beginning.
package struct Instant: Hashable, Comparable, Sendable {
  package let nanoseconds: UInt64

  package init(nanoseconds: UInt64) {
    self.nanoseconds = nanoseconds
  }

  package static func < (left: Self, right: Self) -> Bool { left.nanoseconds < right.nanoseconds }

  static func - (later: Self, earlier: Self) -> Duration { .nanoseconds(later.nanoseconds - earlier.nanoseconds) }

  package static func + (instant: Self, duration: Duration) -> Self {
    Instant(nanoseconds: instant.nanoseconds + duration.nanoseconds)
  }
}

/// When an event reached a node.
package struct Moment: Hashable, Sendable {
  /// For time-outs.
  package var instant: Instant
  /// For batches' append times; no decision rests on it.
  package var time: Timestamp

  package init(instant: Instant, time: Timestamp) {
    self.instant = instant
    self.time = time
  }
}
