import LogFormat
import NIOCore
import Testing

@testable import ReplicaInterface
@testable import Replication

@Suite("Open topics") struct OpenTopicsTests {
  private let orders = PartitionNumber(1)
  private let audits = PartitionNumber(2)

  private func write(_ partition: PartitionNumber, _ values: [String], producer: TopicProducer? = nil) -> TopicWrite {
    let records = values.map { TopicRecord(value: ByteBuffer(string: $0), timestamp: Timestamp(microseconds: 0)) }
    return TopicWrite(partition: partition, records: records, producer: producer)
  }

  @Test func `Calls of one turn share an entry, and a batch for each partition`() throws {
    var open = OpenTopics<String>()
    open.append([write(orders, ["a", "b"])], "first")
    open.append([write(audits, ["c"]), write(orders, ["d"])], "second")
    let producer = TopicProducer(id: 7, epoch: 0, sequence: 0)
    #expect(!open.holds(producer, in: orders))
    open.append([write(orders, ["e"], producer: producer)], "third")
    #expect(open.holds(producer, in: orders) && !open.holds(producer, in: audits))
    let closed = open.close { $0.map { $0 == orders ? Offset(10) : Offset(0) } }
    #expect(closed.records == 5)
    #expect(closed.calls.map { $0.completion } == ["first", "second", "third"])
    #expect(
      closed.calls.map { $0.results } == [
        [AppendResult(partition: orders, offset: Offset(10), count: 2)],
        [
          AppendResult(partition: audits, offset: Offset(0), count: 1),
          AppendResult(partition: orders, offset: Offset(12), count: 1),
        ],
        [AppendResult(partition: orders, offset: Offset(13), count: 1)],
      ])
    let parts = Array(closed.entry.topicParts)
    #expect(parts.map(\.partition) == [orders, audits, orders])
    #expect(parts.map(\.batch.baseOffset) == [Offset(10), Offset(0), Offset(13)])
    #expect(parts.map(\.batch.producer) == [nil, nil, producer])
    #expect(
      try parts.map { try $0.batch.records.map { $0.record.value.map { String(buffer: $0) } } }
        == [["a", "b", "d"], ["c"], ["e"]])
  }

  @Test func `The size is that of the entry, but for its header`() {
    var open = OpenTopics<Int>()
    #expect(open.isEmpty && open.byteCount == 0)
    open.append([write(orders, ["one"]), write(audits, ["two", "three"])], 0)
    let bytes = open.byteCount
    let entry = open.close { $0.map { _ in Offset(0) } }.entry
    #expect(entry.payload.readableBytes == bytes)
  }
}
