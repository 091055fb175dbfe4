import NIOCore
import Testing

@testable import LogFormat
@testable import ReplicatedState

@Suite("Topics")
struct TopicTableTests {
  /// "orders" with partitions 1 to 3 and "payments" with partition 4, of which the second and the last one have records.
  private static let table = {
    var table = TopicTable()
    table.apply(.create(id: id(1), name: "orders", partitions: 3, settings: TopicSettings()))
    table.apply(.create(id: id(2), name: "payments", partitions: 1, settings: TopicSettings(retentionBytes: 5000)))
    table.append(to: PartitionNumber(2), nextOffset: Offset(10), bytes: 700)
    table.append(to: PartitionNumber(4), nextOffset: Offset(20), bytes: 900)
    table.append(to: PartitionNumber(4), nextOffset: Offset(25), bytes: 100)
    return table
  }()

  private static func id(_ number: UInt64) -> TopicID { TopicID(high: 0, low: number) }

  // MARK: Verdicts

  private static func create(
    _ name: TopicName, _ partitions: Int, _ settings: TopicSettings = TopicSettings(), id number: UInt64 = 9
  ) -> TopicChange {
    .create(id: id(number), name: name, partitions: partitions, settings: settings)
  }

  private static func alter(_ number: UInt64, _ partitions: Int?, _ settings: TopicSettings? = nil) -> TopicChange {
    .alter(id: id(number), partitions: partitions, settings: settings)
  }

  private static func move(log: UInt64 = 0, index: UInt64 = 0, _ starts: [UInt32: UInt64] = [:]) -> TopicChange {
    .moveStarts(
      log: Offset(log), index: LogIndex(index),
      partitions: Dictionary(uniqueKeysWithValues: starts.map { (PartitionNumber($0), Offset($1)) }))
  }

  private static let oneDay = TopicSettings(retentionMilliseconds: 86_400_000)

  private static let cases: [(TopicChange, String)] = [
    (create("invoices", 2), "next"),
    (create("Orders", 3), "next"),
    (create("orders", 3), "done"),
    (create("orders", 3, id: 1), "done"),
    (create("payments", 1, TopicSettings(retentionBytes: 5000)), "done"),
    (create("orders", 4), #"topic "orders" already exists, with different values: partitions 3, not 4"#),
    (
      create("payments", 2, oneDay),
      #"topic "payments" already exists, with different values: partitions 1, not 2; "#
        + "retention_milliseconds the cluster's, not 86400000; retention_bytes 5000, not the cluster's"
    ),
    (
      create("invoices", 2, id: 1),
      #"the id 00000000000000000000000000000001 is that of topic "orders": choose another one"#
    ),
    (create("invoices", 0), "a topic cannot have 0 partitions, only 1 to 10000"),
    (create("invoices", .min), "a topic cannot have -9223372036854775808 partitions, only 1 to 10000"),
    (create("invoices", 10_001), "a topic cannot have 10001 partitions, only 1 to 10000"),
    (create("log", 1), #"every cluster has the topic "log": it cannot be created, changed or deleted"#),

    (alter(1, 4), "next"),
    (alter(1, 3, oneDay), "next"),
    (alter(2, nil, TopicSettings()), "next"),
    (alter(1, 3), "done"),
    (alter(1, nil), "done"),
    (alter(2, 1, TopicSettings(retentionBytes: 5000)), "done"),
    (alter(1, 2), #"topic "orders" has 3 partitions and cannot have 2: partitions can be added, but not removed"#),
    (alter(1, .min), "a topic cannot have -9223372036854775808 partitions, only 1 to 10000"),
    (alter(1, .max), "a topic cannot have 9223372036854775807 partitions, only 1 to 10000"),
    (alter(3, 4), "there is no topic with the id 00000000000000000000000000000003: it was deleted, or never created"),

    (.delete(id: id(1)), "next"),
    (.delete(id: id(3)), "done"),

    (move(log: 5), "next"),
    (move(index: 5), "next"),
    (move([2: 10]), "next"),
    (move(), "done"),
    (move([1: 0, 2: 0]), "done"),
    (move(log: 5, [2: 11]), "partition number 2 ends at offset 10 and cannot start at 11"),
    (move([5: 0]), "no topic has ever had partition number 5"),
    (move([0: 0]), "no topic has ever had partition number 0"),
  ]

  @Test("what a change would do", arguments: cases)
  func verdicts(change: TopicChange, expected: String) {
    let text =
      switch Self.table.verdict(on: change) {
      case .next: "next"
      case .done: "done"
      case .refused(let refusal): refusal.description
      }
    #expect(text == expected)
    var table = Self.table
    table.apply(change)
    #expect((table == Self.table) == (text != "next"))
  }

  // MARK: Changes

  @Test("a topic is found by its name, its id and each of its partitions")
  func lookUp() throws {
    let orders = try #require(Self.table.topic(named: "orders"))
    #expect(Array(orders.partitions) == [1, 2, 3].map { PartitionNumber($0) })
    #expect(Self.table.topic(Self.id(1)) == orders)
    #expect(Self.table.topic(of: PartitionNumber(3)) == orders)
    #expect(Self.table.topicsByName.map(\.name) == ["orders", "payments"])
    #expect(Self.table.topic(named: "order") == nil)
    #expect(Self.table.topic(named: "z") == nil)
    #expect(Self.table.topic(Self.id(3)) == nil)
    #expect(Self.table.topic(of: .log) == nil)
    #expect(Self.table.partition(PartitionNumber(5)) == nil)
  }

  @Test("who names a topic that does not exist is told which one may be meant")
  func unknownName() throws {
    #expect(try Self.table.existingTopic(named: "payments").id == Self.id(2))
    func refusal(_ name: TopicName) -> String? {
      #expect(throws: TopicRefusal.self) { try Self.table.existingTopic(named: name) }?.description
    }
    #expect(refusal("oders") == #"there is no topic "oders"; did you mean "orders"?"#)
    #expect(refusal("invoices") == #"there is no topic "invoices""#)
    #expect(refusal("log") == #"every cluster has the topic "log": it cannot be created, changed or deleted"#)
  }

  @Test("records move the end of their partition alone")
  func append() throws {
    let payments = try #require(Self.table.partition(PartitionNumber(4)))
    #expect(payments.startOffset == Offset(0))
    #expect(payments.nextOffset == Offset(25))
    #expect(payments.bytes == 1000)
    #expect(Self.table.partitions.map(\.nextOffset.rawValue) == [0, 10, 0, 25])
  }

  @Test("a batch for a partition that does not exist is passed over")
  func appendToDeleted() {
    var table = Self.table
    table.apply(.delete(id: Self.id(1)))
    let before = table
    for number in [0, 2, 5] as [UInt32] { table.append(to: PartitionNumber(number), nextOffset: Offset(11), bytes: 70) }
    #expect(table == before)
  }

  @Test("partitions that are added come last in their topic")
  func addPartitions() throws {
    var table = Self.table
    table.apply(Self.alter(1, 5, Self.oneDay))
    table.apply(Self.alter(2, 2))
    let orders = try #require(table.topic(named: "orders"))
    #expect(orders.partitions.map(\.rawValue) == [1, 2, 3, 5, 6])
    #expect(orders.settings == Self.oneDay)
    #expect(table.topic(named: "payments")?.partitions.map(\.rawValue) == [4, 7])
    #expect(table.topic(named: "payments")?.settings.retentionBytes == 5000)
    #expect(table.topic(of: PartitionNumber(6)) == orders)
  }

  @Test("a topic that is created again is another one, with partitions of its own")
  func createAgain() throws {
    var table = Self.table
    table.apply(.delete(id: Self.id(1)))
    #expect(table.topic(named: "orders") == nil)
    #expect(table.partitions.map(\.number.rawValue) == [4])
    table.apply(Self.create("orders", 2, id: 3))
    let orders = try #require(table.topic(named: "orders"))
    #expect(orders.partitions.map(\.rawValue) == [5, 6])

    // Changes that somebody had in mind for the first one.
    for change in [TopicChange.delete(id: Self.id(1)), Self.alter(1, 7), Self.move([2: 10])] { table.apply(change) }
    #expect(table.topic(named: "orders") == orders)
    #expect(table.partition(PartitionNumber(4))?.nextOffset == Offset(25))
  }

  @Test("starts move up, each by itself")
  func moveStarts() {
    var table = Self.table
    table.apply(Self.move(log: 100, index: 50, [2: 10, 4: 7]))
    table.apply(Self.move(log: 90, index: 60, [2: 3, 4: 8]))
    #expect(table.logStart == Offset(100))
    #expect(table.neededFrom == LogIndex(60))
    #expect(table.partitions.map(\.startOffset.rawValue) == [0, 10, 0, 8])
  }

  @Test("a cluster has space for so many partitions, and again when a topic is deleted")
  func limit() {
    var table = TopicTable()
    for number in 1...6 as ClosedRange<UInt64> {
      table.apply(.create(id: Self.id(number), name: .numbered(number), partitions: 10_000, settings: TopicSettings()))
    }
    #expect(table.verdict(on: Self.create("last", 5536)) == .next)
    #expect(
      table.verdict(on: Self.create("last", 5537)) == .refused(.partitionsOfCluster(65_537)))
    table.apply(.delete(id: Self.id(3)))
    #expect(table.verdict(on: Self.create("last", 10_000)) == .next)
  }

  @Test("numbers are not given a second time when all are used up")
  func numbersUsedUp() throws {
    var buffer = ByteBuffer()
    Self.table.encode(into: &buffer)
    buffer.setInteger(UInt32.max - 2, at: 8, endianness: .little)
    var table = try TopicTable(from: &buffer)
    #expect(table.verdict(on: Self.create("last", 3)) == .refused(.numbersUsedUp))
    table.apply(Self.create("last", 2))
    #expect(table.topic(named: "last")?.partitions.map(\.rawValue) == [UInt32.max - 2, UInt32.max - 1])
    #expect(table.verdict(on: Self.alter(1, 4)) == .refused(.numbersUsedUp))
  }
}

extension TopicName {
  static func numbered(_ number: some BinaryInteger) -> TopicName { TopicName(stringLiteral: "topic-\(number)") }
}

extension TopicTable {
  /// As ``DerivedState`` does for the batches of an entry.
  mutating func append(to partition: PartitionNumber, nextOffset: Offset, bytes: Int) {
    append(at: rowIndices(of: [partition])[0], nextOffset: nextOffset, bytes: bytes)
  }
}
