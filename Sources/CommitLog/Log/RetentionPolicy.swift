package import LogFormat

/// How much of a log is kept. Whole segments go, the oldest first; the last one by age alone, for nobody else ends it when nobody
/// writes.
package struct RetentionPolicy: Hashable, Sendable {
  /// Bytes of all segments; nil: any number.
  package var maximumBytes: UInt64?
  /// Time since the newest batch of a segment was appended, by the leaders' clocks; nil: for ever.
  package var maximumAge: Duration?

  package init(maximumBytes: UInt64? = nil, maximumAge: Duration? = nil) {
    self.maximumBytes = maximumBytes
    self.maximumAge = maximumAge
  }

  /// Where the log is to start now: the first segment's own start when nothing has to go. Decided once, by the leader, for
  /// clocks differ.
  ///
  /// - Parameter segments: all of the log's, in order.
  package func start(of segments: [SegmentSummary], now: Timestamp) -> LogEnd {
    let first = firstKept(of: segments, now: now)
    return first == segments.count ? segments[first - 1].end : segments[first].start
  }

  /// The number of the first segment that stays; that behind the last one when all are to go.
  private func firstKept(of segments: [SegmentSummary], now: Timestamp) -> Int {
    precondition(!segments.isEmpty, "a log has a segment")
    var bytes = segments.reduce(0) { $0 + $1.bytes }
    var first = 0
    while first < segments.count - 1, removes(segments[first], bytes: bytes, now: now) {
      bytes -= segments[first].bytes
      first += 1
    }
    return first == segments.count - 1 && isTooOld(segments[first], now: now) ? segments.count : first
  }

  private func removes(_ segment: SegmentSummary, bytes: UInt64, now: Timestamp) -> Bool {
    if let maximumBytes, bytes > maximumBytes { return true }
    return isTooOld(segment, now: now)
  }

  private func isTooOld(_ segment: SegmentSummary, now: Timestamp) -> Bool {
    guard let maximumAge, let newest = segment.maximumAppendTime else { return false }
    return Duration.microseconds(now.microseconds) - .microseconds(newest.microseconds) > maximumAge
  }
}

/// The facts about a segment that retention needs.
package struct SegmentSummary: Hashable, Sendable {
  package var start: LogEnd
  /// The end of its flushed batches.
  package var end: LogEnd
  package var bytes: UInt64
  /// By when all of its batches had been appended; nil for none, or when no clock tells.
  package var maximumAppendTime: Timestamp?

  package init(start: LogEnd, end: LogEnd, bytes: UInt64, maximumAppendTime: Timestamp?) {
    self.start = start
    self.end = end
    self.bytes = bytes
    self.maximumAppendTime = maximumAppendTime
  }
}
