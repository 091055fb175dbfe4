import LogFormat

/// Finds by how much a clock may have been corrected, from the times that it has shown. A value without I/O.
///
/// It takes the times from the newest to the oldest, so one pass over the pieces serves all bases.
struct ClockLeaps {
  /// A running cluster has a piece every hour or two, but stalled uploads must not postpone erasure each time. This much
  /// is also the most that a further step of one correction can hide.
  private static let longestOrdinaryAdvance = Duration.seconds(2 * 86_400)

  private var earliest: Timestamp
  /// The sum of all longer advances.
  private var long = Duration.zero
  /// Any ordinary advance may hide a small correction, so the longest of them counts too.
  private var short = Duration.zero

  init(until now: Timestamp) { earliest = now }

  /// The clock showed `time` before all times so far.
  mutating func goBack(to time: Timestamp) {
    let advance = Duration.microseconds(earliest.microseconds) - .microseconds(time.microseconds)
    if advance > Self.longestOrdinaryAdvance { long += advance } else { short = max(short, advance) }
    earliest = time
  }

  /// Returns what the present clock would have shown at `time`, which precedes all times so far, if all leaps were corrections.
  func latestDate(of time: Timestamp) -> Timestamp {
    var all = self
    all.goBack(to: time)
    return time.advanced(by: all.long + all.short)
  }
}
