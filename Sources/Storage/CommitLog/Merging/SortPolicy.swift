import LogFormat

/// Chooses the segments that are merged only to sort them. A value without I/O.
struct SortPolicy {
  /// Scattered segments wait to be sorted together, which gives longer runs, but only up to this share of the log.
  private static let unsortedShare: UInt64 = 32
  /// Segments leave from the front, so those before a scattered one are written too. A quarter must be scattered.
  private static let scatteredShare: UInt64 = 4
  /// The segments of one merge become one run, which expires as a whole. So they span at most a quarter of a retention.
  private static let retentionToSpan = 4
  /// A node that takes more bytes a second than this is busy. The default rate of merges keeps up with it.
  private static let calmBytesPerSecond = 32.0 * 1024 * 1024
  /// The producers' rate is averaged over this time.
  private static let rateWindow = Duration.seconds(4)

  /// More scattered bytes than this fill a merge.
  var groupBytes: UInt64
  var liveBytes: UInt64
  var shortestRetention: Duration?
  var isBusy: Bool
  /// Whether every segment counts as scattered.
  var sortsAll = false

  /// Returns how many of the oldest segments are to be sorted now.
  func countToSort(of segments: [LogSurvey.Segment]) -> Int {
    let least: Scatter = sortsAll ? .none : isBusy ? .topics : .partitions
    guard let last = segments.lastIndex(where: { $0.scatter >= least }) else { return 0 }
    let all = segments[...last].reduce(0) { $0 + $1.bytes }
    let scattered = segments.reduce(0) { $0 + ($1.scatter >= least ? $1.bytes : 0) }
    guard scattered > min(groupBytes, liveBytes / Self.unsortedShare), scattered * Self.scatteredShare >= all else {
      return 0
    }
    guard let shortestRetention else { return last + 1 }
    let (first, span) = (segments[0].times.lowerBound, shortestRetention / Self.retentionToSpan)
    return max(1, segments[...last].prefix { Self.time(from: first, to: $0.times.upperBound) <= span }.count)
  }

  static func isBusy(_ segments: [LogSurvey.Segment], now: Timestamp) -> Bool {
    let since = now.advanced(by: .zero - rateWindow)
    let recent = segments.reversed().prefix { (since...now).overlaps($0.times) }
    let bytes = recent.reduce(0.0) { sum, segment in
      let (first, last) = (segment.times.lowerBound, segment.times.upperBound)
      return sum + Double(segment.bytes)
        * (first < since ? time(from: since, to: last) / time(from: first, to: last) : 1)
    }
    return bytes > calmBytesPerSecond * (rateWindow / .seconds(1))
  }

  private static func time(from start: Timestamp, to end: Timestamp) -> Duration {
    .microseconds(end.microseconds) - .microseconds(start.microseconds)
  }
}
