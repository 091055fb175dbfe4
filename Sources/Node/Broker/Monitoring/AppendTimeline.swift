import LogFormat

/// Estimates when the records of one partition were appended, from where its end was at several times. A value without I/O.
///
/// Reading the next record of every group for every scrape would cost a seek for each partition.
struct AppendTimeline {
  /// About 1 KiB for a partition. With a day of records, no span is then longer than a third of its own age.
  static let maximumSpans = 48

  /// The offsets up to the next span's start, taken to be appended at an even rate.
  struct Span: Equatable {
    var start: Offset
    var times: ClosedRange<Timestamp>
  }

  private(set) var spans: [Span] = []
  private(set) var end: Offset
  /// When `end` was last seen.
  private var seenAt: Timestamp
  /// When it was first seen.
  private var movedAt: Timestamp

  init(end: Offset, now: Timestamp) { (self.end, seenAt, movedAt) = (end, now, now) }

  /// For how long nothing is known to have been appended.
  var quietSeconds: Double { seenAt.seconds(since: movedAt) }

  /// Nothing is known of the records before it.
  var start: Offset { spans.first?.start ?? end }

  mutating func observe(end: Offset, now: Timestamp) {
    guard end >= self.end else { return }
    // The clock may be set back.
    let now = max(now, seenAt)
    if end > self.end {
      movedAt = now
      joinSpansIfFull(now: now)
      spans.append(Span(start: self.end, times: seenAt...now))
    }
    (self.end, seenAt) = (end, now)
  }

  /// Learns of records that were there before the first observation, or were forgotten.
  ///
  /// - Parameter offsets: ignored unless they end at ``start``.
  mutating func prepend(_ offsets: Range<Offset>, first: Timestamp, last: Timestamp) {
    guard offsets.upperBound == start, !offsets.isEmpty else { return }
    let last = min(last, spans.first?.times.lowerBound ?? seenAt)
    joinSpansIfFull(now: seenAt)
    spans.insert(Span(start: offsets.lowerBound, times: min(first, last)...last), at: 0)
  }

  mutating func forget(before offset: Offset) {
    spans.removeFirst(spans.indices.first { upperBound(ofSpan: $0) > offset } ?? spans.count)
  }

  /// nil: the offset is not between ``start`` and ``end``.
  func time(of offset: Offset) -> Timestamp? {
    guard offset < end, let index = spans.lastIndex(where: { $0.start <= offset }) else { return nil }
    let span = spans[index]
    let count = upperBound(ofSpan: index).rawValue - span.start.rawValue
    let share = Double(offset.rawValue - span.start.rawValue) / Double(count)
    return span.times.lowerBound.advanced(
      by: .seconds(span.times.upperBound.seconds(since: span.times.lowerBound) * share))
  }

  private func upperBound(ofSpan index: Int) -> Offset { index + 1 < spans.count ? spans[index + 1].start : end }

  /// Joins the two neighbors that are shortest for their age, which keeps the relative error even.
  private mutating func joinSpansIfFull(now: Timestamp) {
    guard spans.count >= Self.maximumSpans else { return }
    var (best, leastCost) = (0, Double.infinity)
    for index in spans.indices.dropLast() {
      let (from, until) = (spans[index].times.lowerBound, spans[index + 1].times.upperBound)
      let cost = until.seconds(since: from) / (1 + now.seconds(since: until))
      if cost < leastCost { (best, leastCost) = (index, cost) }
    }
    let next = spans.remove(at: best + 1)
    spans[best].times = spans[best].times.lowerBound...next.times.upperBound
  }
}

extension Timestamp {
  func seconds(since earlier: Timestamp) -> Double { (Double(microseconds) - Double(earlier.microseconds)) / 1e6 }
}
