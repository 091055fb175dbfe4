import Testing

@testable import CommitLog

/// Segments of ten entries each. In each of them, partition 1 got ten records of 100 bytes, partition 2 one of 50, and `log` five.
@Suite struct TopicRetentionTests {
  private static let day = Int64(86_400_000_000)
  private static let orders = PartitionNumber(1)
  private static let audits = PartitionNumber(2)

  private func table(segments: UInt64, orders: TopicSettings, audits: TopicSettings) throws -> TopicTable {
    var table = TopicTable()
    table.apply(.create(id: TopicID(high: 0, low: 1), name: "orders", partitions: 1, settings: orders))
    table.apply(.create(id: TopicID(high: 0, low: 2), name: "audits", partitions: 1, settings: audits))
    table.append(to: Self.orders, nextOffset: Offset(10 * segments), bytes: Int(1000 * segments))
    table.append(to: Self.audits, nextOffset: Offset(segments), bytes: Int(50 * segments))
    return table
  }

  /// One segment a day, the last of which ends now.
  private func change(
    orders: TopicSettings = TopicSettings(), audits: TopicSettings = TopicSettings(),
    cluster: RetentionPolicy = RetentionPolicy(), unknownEntries: UInt64 = 0
  ) throws -> TopicChange? {
    func end(_ segment: UInt64) -> LogEnd {
      LogEnd(nextIndex: LogIndex(1 + 10 * segment), nextOffset: Offset(5 * segment), lastTerm: Term(1))
    }
    let segments = (0..<4 as Range<UInt64>).map { number in
      SegmentSummary(
        start: end(number), end: end(number + 1), bytes: 5000,
        maximumAppendTime: Timestamp(microseconds: Int64(number + 1) * Self.day))
    }
    let retention = TopicRetention(
      segments: segments, topics: try table(segments: 4, orders: orders, audits: audits),
      asOf: LogIndex(40 - unknownEntries), cluster: cluster, now: Timestamp(microseconds: 4 * Self.day + 1))
    return try retention.change { try table(segments: UInt64($0), orders: orders, audits: audits) }
  }

  private func starts(
    log: UInt64, index: UInt64, orders: UInt64? = nil, audits: UInt64? = nil
  ) -> TopicChange {
    var starts: [PartitionNumber: Offset] = [:]
    starts[Self.orders] = orders.map { Offset($0) }
    starts[Self.audits] = audits.map { Offset($0) }
    return .moveStarts(log: Offset(log), index: LogIndex(index), partitions: starts)
  }

  @Test func `Without limits everything stays`() throws {
    // That no entry is needed before the first one is what the first change says.
    #expect(try change() == starts(log: 0, index: 1))
  }

  @Test func `The cluster's limit counts for every topic`() throws {
    let twoDays = RetentionPolicy(maximumAge: .seconds(2 * 86_400 + 1))
    #expect(try change(cluster: twoDays) == starts(log: 5, index: 11, orders: 10, audits: 1))
    let longer = TopicSettings(retentionMilliseconds: 99 * 86_400_000)
    #expect(try change(orders: longer, cluster: twoDays) == starts(log: 5, index: 11, orders: 10, audits: 1))
  }

  @Test func `A topic's own limit moves its start, and the segments stay for the others`() throws {
    let oneDay = TopicSettings(retentionMilliseconds: 86_401_000)
    #expect(try change(audits: oneDay) == starts(log: 0, index: 1, audits: 2))
  }

  @Test func `A compacted topic keeps its records and their segments, unless it may delete, too`() throws {
    let twoDays = RetentionPolicy(maximumAge: .seconds(2 * 86_400 + 1))
    var settings = TopicSettings(retentionBytes: 1)
    settings.cleanup = .compact
    #expect(try change(audits: settings, cluster: twoDays) == starts(log: 5, index: 1, orders: 10))
    settings.cleanup = .both
    #expect(try change(audits: settings, cluster: twoDays) == starts(log: 5, index: 11, orders: 10, audits: 3))
  }

  @Test func `A limit in bytes counts for each partition`() throws {
    #expect(try change(orders: TopicSettings(retentionBytes: 2000)) == starts(log: 0, index: 1, orders: 20))
    #expect(try change(orders: TopicSettings(retentionBytes: 2999)) == starts(log: 0, index: 1, orders: 20))
    // What is being written stays.
    #expect(try change(orders: TopicSettings(retentionBytes: 1)) == starts(log: 0, index: 1, orders: 30))
  }

  @Test func `The last segment goes when all of it is known and too old`() throws {
    let nothing = RetentionPolicy(maximumAge: .zero)
    #expect(try change(cluster: nothing) == starts(log: 20, index: 41, orders: 40, audits: 4))
    #expect(try change(cluster: nothing, unknownEntries: 1) == starts(log: 15, index: 31, orders: 30, audits: 3))
  }
}
