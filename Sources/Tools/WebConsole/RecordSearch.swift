import FoundationEssentials
import HTTPTypes
import ProgLogAPI

/// Finds records for the page, in steps of about a second.
///
/// A step gets the offsets that are left to search, and returns those that are left after it. So logctl keeps nothing between steps:
/// the page shows progress by what is left, and cancels by asking no more.
struct RecordSearch: Sendable {
  enum Order: String, Decodable, Sendable {
    case oldest
    case newest
  }

  /// From `start` up to but not including `end`.
  struct Span: Codable, Equatable, Sendable {
    var partition: UInt32
    var start: UInt64
    var end: UInt64
    /// How many offsets the last step read at a time, for the next one to go on with.
    var window: UInt64?

    var isEmpty: Bool { self.start >= self.end }
  }

  struct Query: Decodable, Sendable {
    var topic: String
    var spans: [Span]
    /// Which records come first.
    var order: Order
    var limit: Int
    var filter = RecordFilter()
    /// One record with all its bytes, instead of the beginnings of many.
    var isWhole = false
    var hasNumericKeys = false
  }

  struct Step: Encodable, Sendable {
    var records: [FoundRecord]
    var spans: [Span]
    /// Why the fields of some record could not be searched.
    var undecodedReason: String?
  }

  /// Records from the start of the offsets on.
  typealias Fetch =
    @Sendable (_ topic: String, _ partition: UInt32, _ offsets: Range<UInt64>) async throws -> Log_V2_ConsumeResponse

  static let maximumRecords = 200
  /// The maximum size that a server puts into one response.
  static let fetchBytes: UInt32 = 1 << 20
  /// Partitions that are read at a time, each with one fetch in memory.
  static let width = 8

  let fetch: Fetch
  var codecs = RecordCodecs()
  /// A partition is read for this long, and a step with a filter begins no partition later.
  var time = Duration.milliseconds(500)

  @Sendable func step(_ query: Query) async throws -> Step {
    let most = query.isWhole ? 1 : Self.maximumRecords
    guard 1...most ~= query.limit else { throw PageError(.badRequest, "the limit must be from 1 to \(most)") }
    guard Set(query.spans.map(\.partition)).count == query.spans.count else {
      throw PageError(.badRequest, "a partition may be named only once")
    }
    let deadline = ContinuousClock.now + self.time
    var waiting = query.spans.filter { !$0.isEmpty }[...]
    var merge = RecordMerge(order: query.order, limit: query.limit)
    var undecodedReason: String?
    try await withThrowingTaskGroup(of: PartitionSearch.self) { group in
      func begin(_ span: Span) {
        group.addTask { try await PartitionSearch(span, query, codecs: self.codecs).run(for: self.time, self.fetch) }
      }
      for _ in 0..<Self.width { waiting.popFirst().map(begin) }
      while let search = try await group.next() {
        merge.add(search.found, leaving: search.span)
        undecodedReason = undecodedReason ?? search.matcher.undecodedReason
        // Without a filter any partition may have the first record, and each is quickly read.
        if query.filter.isEmpty || .now < deadline { waiting.popFirst().map(begin) }
      }
    }
    // Those that had no turn come first in the next step.
    return Step(records: merge.records, spans: Array(waiting) + merge.spans, undecodedReason: undecodedReason)
  }
}

/// Keeps the first records of several partitions by their timestamps, and puts the others back among the offsets to search.
private struct RecordMerge {
  let order: RecordSearch.Order
  let limit: Int
  /// The lowest rank first.
  private var ranked: [(rank: Int64, record: FoundRecord)] = []
  private var left: [UInt32: RecordSearch.Span] = [:]

  init(order: RecordSearch.Order, limit: Int) {
    (self.order, self.limit) = (order, limit)
  }

  var records: [FoundRecord] { self.ranked.map(\.record) }
  var spans: [RecordSearch.Span] { self.left.values.filter { !$0.isEmpty }.sorted { $0.partition < $1.partition } }

  /// - Parameter found: of one partition, in the order of the search.
  mutating func add(_ found: [FoundRecord], leaving span: RecordSearch.Span) {
    self.left[span.partition] = span
    // Producers choose timestamps. A rank never falls, so that a partition's records keep their order and only its last ones are put back.
    var rank = Int64.min
    for record in found {
      rank = max(rank, self.order == .oldest ? record.timestamp : ~record.timestamp)
      self.ranked.append((rank, record))
    }
    // The sort is stable.
    self.ranked.sort { ($0.rank, $0.record.partition) < ($1.rank, $1.record.partition) }
    while self.ranked.count > self.limit {
      let record = self.ranked.removeLast().record
      switch self.order {
      case .oldest: self.left[record.partition]?.start = record.offset
      case .newest: self.left[record.partition]?.end = record.offset + 1
      }
    }
  }
}
