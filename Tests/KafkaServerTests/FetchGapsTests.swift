import Broker
import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import KafkaServer

@Suite struct FetchGapsTests {
  private static func gap(_ start: UInt64, _ end: UInt64) -> StoredRecords {
    .topic(TopicBatch(covering: Offset(start)..<Offset(end)))
  }

  private static func record(at offset: UInt64) throws -> StoredRecords {
    var builder = TopicBatch.Builder()
    builder.append(key: nil, value: ByteBuffer(string: "x"), timestamp: Timestamp(milliseconds: 1))
    var bytes = builder.finish().buffer.slice()
    bytes.setInteger(offset, at: 0)
    return .topic(try TopicBatch(decoding: &bytes))
  }

  /// Returns the kind and the offsets of each batch that is sent. Decoding verifies its checksum.
  private func sent(_ read: [StoredRecords], from start: UInt64, version: Int16) throws -> [String] {
    try FetchGaps(version: version).batches(for: read.map(StoredSpan.batch), from: Offset(start)).map { buffer in
      var bytes = buffer
      let batch = try #require(try ForeignBatch(from: &bytes))
      let kind = batch.transactionalProducer != nil ? "marker" : batch.hasHoles ? "empty" : "record"
      return "\(kind) \(batch.offsets.lowerBound.rawValue)..<\(batch.offsets.upperBound.rawValue)"
    }
  }

  @Test(arguments: [4, 10, 11, 16] as [Int16])
  func `The record behind a gap is sent without it`(version: Int16) throws {
    let read = [Self.gap(3, 4), Self.gap(4, 6), Self.gap(6, 7), try Self.record(at: 7)]
    #expect(try sent(read, from: 3, version: version) == ["record 7..<8"])
  }

  @Test func `From version 11 a marker ends a gap`() throws {
    #expect(try sent([Self.gap(3, 5), Self.gap(5, 9)], from: 3, version: 11) == ["marker 8..<9"])
    #expect(try sent([Self.record(at: 3), Self.gap(4, 9)], from: 3, version: 16) == ["record 3..<4", "marker 8..<9"])
  }

  @Test(arguments: [4, 10] as [Int16])
  func `Earlier versions get no marker at or after their offset`(version: Int16) throws {
    #expect(try sent([Self.gap(8, 9)], from: 3, version: version) == ["marker 2..<9"])
    #expect(try sent([Self.record(at: 3), Self.gap(4, 9)], from: 3, version: version) == ["record 3..<4"])
    #expect(try sent([Self.gap(0, 9)], from: 0, version: version) == ["empty 0..<9"])
    let far = TopicBatch.maximumSpan * 2
    #expect(try sent([Self.gap(far - 1, far)], from: 1, version: version) == ["marker 0..<\(TopicBatch.maximumSpan)"])
  }

  @Test(arguments: [(2, [false, false]), (10, [false, true]), (11, [true, true])] as [(Int16, [Bool])])
  func `A request waits behind what its clients may not pass`(version: Int16, counted: [Bool]) {
    let marker = TopicBatch(covering: Offset(0)..<Offset(1)).replacedByMarker(at: Offset(0))
    #expect([Self.gap(0, 1), .topic(marker)].map { FetchGaps(version: version).bytes(of: .batch($0)) > 0 } == counted)
  }
}
