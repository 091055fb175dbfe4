import FoundationEssentials
import ProgLogAPI
import SwiftProtobuf
import Testing

@testable import ProgLogClient

@Suite("Where a consumer stands in a partition")
struct PartitionPositionTests {
  private let place = TopicPartition(topic: "a", partition: 2)

  private func message(_ offsets: [UInt64], next: UInt64 = 0) -> PartitionMessage {
    PartitionMessage(records: offsets.map { self.consumed(TopicRecord(value: nil), at: $0) }, nextOffset: next)
  }

  private func consumed(_ record: TopicRecord, at offset: UInt64) -> ConsumedRecord {
    ConsumedRecord(topic: "a", partition: 2, offset: offset, record: record)
  }

  @Test("a message is read as SwiftProtobuf has written it, and one that is cut off is refused")
  func reads() throws {
    let records = [
      TopicRecord(value: nil), TopicRecord(key: [], value: []),
      TopicRecord(
        key: [1], value: Array(repeating: 0xFF, count: 300),
        headers: [.init(name: "é", value: [2]), .init(name: "", value: nil), .init(name: "n", value: [])],
        timestamp: Date(timeIntervalSince1970: -1)),
    ]
    let expected = zip(records, [0, 1, 1 << 40] as [UInt64]).map { self.consumed($0, at: $1) }
    var response = Log_V2_ConsumeResponse()
    response.records = expected.map { consumed in
      var message = consumed.record.message
      message.offset = consumed.offset
      return message
    }
    response.nextOffset = 1 << 41
    response.endOffset = 1 << 42
    let bytes: [UInt8] = try response.serializedBytes()
    let deserializer = PartitionMessage.Deserializer(source: self.place)
    #expect(try deserializer.deserialize(bytes) == PartitionMessage(records: expected, nextOffset: 1 << 41))
    #expect(throws: (any Error).self) { try deserializer.deserialize(Array(bytes.prefix(100))) }
  }

  @Test(
    "records are taken up to the end, or as many as are wanted; offsets may be missing",
    arguments: [
      (0..<10, nil, [0, 1, 2], 0, [0, 1, 2], 3, false), (0..<10, nil, [0, 4], 7, [0, 4], 7, false),
      (0..<3, nil, [0, 1, 2, 3], 4, [0, 1, 2], 3, true), (0..<3, nil, [1, 5], 6, [1], 6, true),
      (5..<10, 1, [6, 7], 8, [6], 7, true), (0..<10, nil, [], 10, [], 10, true),
    ] as [(Range<UInt64>, UInt64?, [UInt64], UInt64, [UInt64], UInt64, Bool)])
  func takes(
    bounds: Range<UInt64>, limit: UInt64?, sent: [UInt64], nextSent: UInt64, taken: [UInt64], next: UInt64,
    isAtEnd: Bool
  ) throws {
    var position = PartitionPosition(self.place, bounds, limit: limit)
    #expect(try position.take(self.message(sent, next: nextSent)).records.map(\.offset) == taken)
    #expect(position.next == next && position.isAtEnd == isAtEnd)
  }

  @Test("a record that comes again breaks the protocol")
  func repeats() {
    var position = PartitionPosition(self.place, 5..<10, limit: nil)
    #expect(throws: ProgLogError.self) { try position.take(self.message([4])) }
  }

  @Test("it asks for no more than is wanted")
  func asks() {
    var position = PartitionPosition(self.place, 5 ..< .max, limit: 3)
    var request = position.request(maximumBytes: 100)
    #expect(request.topic == "a" && request.partition == 2 && request.offset == 5)
    #expect(request.maxRecords == 3 && request.maxBytes == 100)
    _ = try? position.take(self.message([5]))
    request = position.request(maximumBytes: 0)
    #expect(request.offset == 6 && request.maxRecords == 2 && request.maxBytes == 1)
  }
}
