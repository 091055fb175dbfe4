import Foundation
import ProgLogAPI
import ProgLogClient
import Synchronization
import TestSupport
import Testing

@testable import WebConsole

@Suite("The console's search") struct RecordSearchTests {
  private static func record(_ offset: UInt64, time: Int64 = 0, key: String = "", value: Data = Data()) -> Log_V2_Record
  {
    var record = Log_V2_Record()
    (record.offset, record.timestampMilliseconds) = (offset, time)
    (record.key, record.value) = (Data(key.utf8), value)
    return record
  }

  /// Answers as a server does, with a few records at a time.
  private static func fetch(_ partitions: [[Log_V2_Record]], start: UInt64 = 0, most: Int = 7) -> RecordSearch.Fetch {
    { _, partition, offsets in
      guard offsets.lowerBound >= start else {
        throw ProgLogError.outOfRange(requested: offsets.lowerBound, range: start..<1_000)
      }
      var answer = Log_V2_ConsumeResponse()
      answer.records = Array(
        partitions[Int(partition)].filter { $0.offset >= offsets.lowerBound }.prefix(min(most, offsets.count)))
      answer.nextOffset = answer.records.last.map { $0.offset + 1 } ?? offsets.lowerBound
      return answer
    }
  }

  private func query(
    partitions: Int = 1, end: UInt64, _ order: RecordSearch.Order, limit: Int, key: String? = nil
  ) -> RecordSearch.Query {
    RecordSearch.Query(
      topic: "t", spans: (0..<partitions).map { .init(partition: UInt32($0), start: 0, end: end) }, order: order,
      limit: limit, filter: RecordFilter(key: key.map { Data($0.utf8) }))
  }

  /// Step after step, as the page does.
  private func all(_ query: RecordSearch.Query, _ search: RecordSearch) async throws -> [FoundRecord] {
    var (query, found) = (query, [FoundRecord]())
    while !query.spans.isEmpty {
      let step = try await search.step(query)
      try #require(step.records.count <= query.limit && step.spans != query.spans)
      (found, query.spans) = (found + step.records, step.spans)
    }
    return found
  }

  @Test(arguments: [RecordSearch.Order.oldest, .newest], 0..<12 as Range<UInt64>)
  func `Steps find each match once and in its partition's order, whatever the gaps and timestamps`(
    order: RecordSearch.Order, seed: UInt64
  ) async throws {
    var random = SeededGenerator(seed: seed)
    let partitions = (0..<Int.random(in: 1...11, using: &random)).map { _ in
      (0..<60 as Range<UInt64>).compactMap { offset in
        let record = Self.record(
          offset, time: .random(in: .min ... .max, using: &random), key: "\(Int.random(in: 0..<4, using: &random))")
        return Bool.random(using: &random) ? record : nil
      }
    }
    let key = seed.isMultiple(of: 2) ? "1" : nil
    let search = RecordSearch(fetch: Self.fetch(partitions), time: seed.isMultiple(of: 3) ? .zero : .seconds(60))
    let found = try await self.all(
      self.query(partitions: partitions.count, end: 55, order, limit: .random(in: 1...20, using: &random), key: key),
      search)
    for (partition, records) in partitions.enumerated() {
      let wanted = records.filter { record in record.offset < 55 && key.map { record.key == Data($0.utf8) } ?? true }
        .map(\.offset)
      #expect(
        found.filter { $0.partition == partition }.map(\.offset) == (order == .oldest ? wanted : wanted.reversed()))
    }
  }

  @Test func `Without a filter, the newest records of all partitions come first`() async throws {
    let partitions = (0..<10).map { partition in
      (0..<9).map { Self.record(UInt64($0), time: Int64($0 * 10 + partition)) }
    }
    let search = RecordSearch(fetch: Self.fetch(partitions), time: .seconds(60))
    let found = try await self.all(self.query(partitions: 10, end: 9, .newest, limit: 4), search)
    #expect(found.map(\.timestamp) == (0..<90).reversed())
  }

  @Test(arguments: [RecordSearch.Order.oldest, .newest])
  func `A search goes on where retention has left records`(order: RecordSearch.Order) async throws {
    let search = RecordSearch(fetch: Self.fetch([(0..<20).map { Self.record($0) }], start: 17))
    #expect(try await self.all(self.query(end: 20, order, limit: 8), search).map(\.offset).sorted() == [17, 18, 19])
  }

  @Test func `Steps that have time for only one read grow where matches are rare`() async throws {
    let search = RecordSearch(fetch: Self.fetch([[]]), time: .zero)
    var query = self.query(end: 1_000, .newest, limit: 1, key: "k")
    for _ in 0..<3 { query.spans = try await search.step(query).spans }
    #expect(query.spans.map(\.end) == [416])
  }

  @Test func `Large records make a step read fewer, and only their beginnings are sent`() async throws {
    let value = Data(count: 1 << 20)
    let fetch = Self.fetch([(0..<400).map { Self.record($0, key: "k", value: value) }], most: 1)
    let fetches = Mutex(0)
    let search = RecordSearch(
      fetch: { topic, partition, offsets in
        fetches.withLock { $0 += 1 }
        return try await fetch(topic, partition, offsets)
      }, time: .zero)
    let step = try await search.step(self.query(end: 400, .newest, limit: 50, key: "k"))
    #expect(fetches.withLock { $0 } < 50)
    let sent = try #require(step.records.first?.value)
    #expect(
      step.records.first?.offset == 399 && sent.size == 1 << 20 && sent.base64.count == FoundRecord.previewBytes)
  }

  @Test(arguments: [
    ("ey", true), ("aab", true), ("name", true), ("r", true), ("aaaab", false), ("bk", false), ("KEY", false),
  ])
  func `Text is found in the key, the value and the headers`(text: String, isFound: Bool) async {
    var (record, header) = (Self.record(0, key: "key"), Log_V2_Header())
    (header.name, header.value) = ("name", Data("header".utf8))
    (record.value, record.headers) = (Data("aaab".utf8), [header])
    var matcher = RecordMatcher(RecordFilter(text: Data(text.utf8)), codecs: RecordCodecs())
    #expect(await matcher.matches(record) == isFound)
  }

  @Test(arguments: [("a.id=9007199254740993", true), ("a.id=9007199254740992", false), ("a.id=9", false)])
  func `A field of plain JSON is found by its whole value`(text: String, isFound: Bool) async {
    var matcher = RecordMatcher(RecordFilter(text: Data(text.utf8)), codecs: RecordCodecs())
    #expect(await matcher.matches(Self.record(0, value: Data(#" {"a": {"id": 9007199254740993}}"#.utf8))) == isFound)
  }

  @Test func `A download has the records that are still there, in pieces of a bounded size`() async throws {
    let records = [2, 3, 5, 6, 7, 5_000].map { Self.record($0) }
    let padding = String(repeating: " ", count: 3 << 20)
    let export = RecordExport(fetch: Self.fetch([records], start: 2, most: 2), codecs: RecordCodecs()) { record, _, _ in
      "\(record.offset)" + padding
    }
    var question = RecordExport.Question(
      topic: "t", partition: 0, offsets: [0, 2, 4, 5, 7, 5_000, 5_001], format: .jsonl)
    var text = ""
    while !question.offsets.isEmpty {
      let piece = try await export.piece(question)
      try #require(piece.handled > 0 && piece.written <= 2)
      question.offsets.removeFirst(piece.handled)
      text += piece.text
    }
    let isExpected = text == [2, 5, 7, 5_000].map { "\($0)" + padding }.joined()
    #expect(isExpected)
    for offsets: [UInt64] in [[3, 2], [.max], Array(0...1_000)] {
      question.offsets = offsets
      await #expect(throws: PageError.self) { try await export.piece(question) }
    }
  }
}
