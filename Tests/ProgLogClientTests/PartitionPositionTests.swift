import FoundationEssentials
import ProgLogAPI
import Testing

@testable import ProgLogClient

@Suite("Where a consumer stands in a partition")
struct PartitionPositionTests {
  private let place = TopicPartition(topic: "a", partition: 2)

  private func message(_ offsets: [UInt64], next: UInt64 = 0) -> Log_V2_ConsumeResponse {
    var message = Log_V2_ConsumeResponse()
    message.records = offsets.map { offset in
      var record = Log_V2_Record()
      record.offset = offset
      return record
    }
    message.nextOffset = next
    return message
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
