package import LogFormat
package import ReplicatedState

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
  package func start(of segments: [SegmentSummary], ages: Ages) -> LogEnd {
    let first = firstKept(of: segments, ages: ages)
    return first == segments.count ? segments[first - 1].end : segments[first].start
  }

  /// Returns the rule by which the segments before ``start(of:ages:)`` go, or nil if all stay.
  package func rule(for segments: [SegmentSummary], ages: Ages) -> Deletion.Rule? {
    guard let last = segments.prefix(firstKept(of: segments, ages: ages)).last else { return nil }
    guard isTooOld(last, ages: ages), let maximumAge, let newest = last.maximumAppendTime else {
      return maximumBytes.map { .clusterSize(limit: $0) }
    }
    return .age(ages.age(of: newest), limit: maximumAge)
  }

  /// The number of the first segment that stays; that behind the last one when all are to go.
  private func firstKept(of segments: [SegmentSummary], ages: Ages) -> Int {
    precondition(!segments.isEmpty, "a log has a segment")
    var bytes = segments.reduce(0) { $0 + $1.bytes }
    var first = 0
    while first < segments.count - 1, removes(segments[first], bytes: bytes, ages: ages) {
      bytes -= segments[first].bytes
      first += 1
    }
    return first == segments.count - 1 && isTooOld(segments[first], ages: ages) ? segments.count : first
  }

  private func removes(_ segment: SegmentSummary, bytes: UInt64, ages: Ages) -> Bool {
    if let maximumBytes, bytes > maximumBytes { return true }
    return isTooOld(segment, ages: ages)
  }

  private func isTooOld(_ segment: SegmentSummary, ages: Ages) -> Bool {
    guard let maximumAge, let newest = segment.maximumAppendTime else { return false }
    return ages.age(of: newest) > maximumAge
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
