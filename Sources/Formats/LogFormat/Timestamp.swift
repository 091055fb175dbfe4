import Glibc

/// A wall-clock time: microseconds since 1970. For people and retention only; no decision of consistency rests on it.
package struct Timestamp: Comparable, Hashable, Sendable, CustomStringConvertible {
  package let microseconds: Int64

  package init(microseconds: Int64) {
    self.microseconds = microseconds
  }

  package static let distantPast = Timestamp(microseconds: .min)
  package static let distantFuture = Timestamp(microseconds: .max)

  package static var now: Timestamp {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return Timestamp(microseconds: Int64(time.tv_sec) * 1_000_000 + Int64(time.tv_nsec) / 1000)
  }

  package static func < (left: Timestamp, right: Timestamp) -> Bool {
    left.microseconds < right.microseconds
  }

  /// No further than the first and the last time that there are.
  package func advanced(by duration: Duration) -> Timestamp {
    Timestamp(microseconds: Int64(clamping: Int128(microseconds) + duration.attoseconds / 1_000_000_000_000))
  }

  /// The latest time that clock skew can explain; later times are in the future. Maintained clocks differ by less than
  /// a minute.
  package var believable: Timestamp { advanced(by: .seconds(60)) }

  package var description: String { "\(microseconds) µs" }
}
