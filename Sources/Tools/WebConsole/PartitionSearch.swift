import ProgLogAPI
import ProgLogClient

/// One partition's share of a step of a ``RecordSearch``.
struct PartitionSearch: Sendable {
  /// A partition can only be read forwards, so the newest records are found in windows of offsets that move back. They grow to this size.
  private static let largestWindow: UInt64 = 32_768
  /// A window with more is given up for a smaller one, so that large records cannot make a step long.
  private static let largestWindowBytes = 16 << 20
  /// By how much a window grows or shrinks.
  private static let windowFactor: UInt64 = 8

  /// The offsets that are left to search.
  private(set) var span: RecordSearch.Span
  /// In the order of the search.
  private(set) var found: [FoundRecord] = []
  private(set) var matcher: RecordMatcher
  private let codecs: RecordCodecs
  private let query: RecordSearch.Query
  private var window: UInt64

  init(_ span: RecordSearch.Span, _ query: RecordSearch.Query, codecs: RecordCodecs) {
    self.span = span
    self.query = query
    self.codecs = codecs.with(topic: query.topic, numericKeys: query.hasNumericKeys)
    self.matcher = RecordMatcher(query.filter, codecs: self.codecs)
    let first = UInt64(query.limit) * (query.filter.isEmpty ? 1 : Self.windowFactor)
    self.window = min(max(span.window ?? first, 1), Self.largestWindow)
  }

  private var missing: Int { self.query.limit - self.found.count }

  /// Searches until it has enough records, or has got on and the time is over.
  consuming func run(for time: Duration, _ fetch: RecordSearch.Fetch) async throws -> Self {
    let (deadline, before) = (ContinuousClock.now + time, self.span)
    while !self.span.isEmpty, self.missing > 0, self.span == before || .now < deadline {
      do {
        switch self.query.order {
        case .oldest: try await self.readForwards(fetch)
        case .newest: try await self.readBackwards(fetch)
        }
      } catch ProgLogError.outOfRange(let requested, let kept?) where requested < kept.lowerBound {
        // Retention has removed records since the search began.
        self.span.start = kept.lowerBound
      }
    }
    // Where matches are many, the first window was large enough.
    self.span.window = self.missing > 0 ? self.window : nil
    return self
  }

  private mutating func readForwards(_ fetch: RecordSearch.Fetch) async throws {
    let count = min(self.span.end - self.span.start, self.query.filter.isEmpty ? UInt64(self.missing) : .max)
    let read = try await self.read(self.span.start..<self.span.start + count, fetch)
    let taken = read.matches.prefix(self.missing)
    for record in taken { self.found.append(await self.shown(record)) }
    self.span.start = read.matches.dropFirst(taken.count).first?.offset ?? read.next
  }

  private mutating func readBackwards(_ fetch: RecordSearch.Fetch) async throws {
    let size = min(self.window, self.span.end - self.span.start)
    var (start, bytes, newest) = (self.span.end - size, 0, [FoundRecord]())
    var next = start
    while next < self.span.end {
      guard bytes <= Self.largestWindowBytes else { return self.window = max(1, size / Self.windowFactor) }
      let read = try await self.read(next..<self.span.end, fetch)
      (next, bytes) = (read.next, bytes + read.bytes)
      for record in read.matches.suffix(self.missing) { newest.append(await self.shown(record)) }
      newest = newest.suffix(self.missing)
    }
    // Older matches of this window may have been dropped.
    if newest.count == self.missing, let oldest = newest.first { start = oldest.offset }
    self.found += newest.reversed()
    self.span.end = start
    if bytes < Self.largestWindowBytes / Int(Self.windowFactor) / 2 {
      self.window = min(Self.largestWindow, size * Self.windowFactor)
    }
  }

  private func shown(_ record: Log_V2_Record) async -> FoundRecord {
    await FoundRecord(record, in: self.span.partition, isWhole: self.query.isWhole, codecs: self.codecs)
  }

  /// One fetch. `next` is behind the first of the offsets, and at most at their end.
  private mutating func read(
    _ offsets: Range<UInt64>, _ fetch: RecordSearch.Fetch
  ) async throws -> (matches: [Log_V2_Record], next: UInt64, bytes: Int) {
    let answer = try await fetch(self.query.topic, self.span.partition, offsets)
    var (matches, bytes) = ([Log_V2_Record](), 0)
    for record in answer.records where record.offset < offsets.upperBound {
      bytes += record.contentBytes
      if await self.matcher.matches(record) { matches.append(record) }
    }
    // An answer that does not get on is at the partition's end, or at an open transaction.
    let isAtEnd = answer.nextOffset <= offsets.lowerBound
    return (matches, isAtEnd ? offsets.upperBound : min(answer.nextOffset, offsets.upperBound), bytes)
  }
}
