import KafkaProtocol
import NIOCore
import Testing

@testable import KafkaServer

@Suite struct OversizedProduceTests {
  private typealias Produce = KafkaProtocol.ProduceRequest

  /// - Parameter sizes: of the batches of each topic.
  private static func request(_ sizes: [[Int]], version: Int16) throws -> ByteBuffer {
    var request = Produce()
    request.transactionalID = "name"
    request.topics = sizes.map { sizes in
      let partitions = sizes.enumerated().map { index, size in
        var partition = Produce.Partition()
        partition.index = Int32(index)
        partition.records = RecordBytes([ByteBuffer(bytes: (0..<size).map { UInt8(truncatingIfNeeded: $0) })])
        return partition
      }
      return Produce.Topic(name: "topic", partitions: partitions)
    }
    return try RequestHeader(api: .produce, version: version, correlation: 7, client: "test")
      .encode(request, for: .produce)
  }

  @Test(arguments: [2, 8, 9, 11] as [Int16], [1, 7, 10_000])
  func `Batches that do not fit are cut to their headers, however the bytes arrive`(version: Int16, read: Int) throws {
    var bytes = try Self.request([[300, 2000, 0], [], [200, 300]], version: version)
    var oversized = OversizedProduce(length: bytes.readableBytes, keeping: 1000)
    var result: OversizedProduce.Request?
    while result == nil {
      try #require(bytes.readableBytes > 0)
      var part = bytes.readSlice(length: min(read, bytes.readableBytes)) ?? ByteBuffer()
      let following = bytes.readableBytes == 0 ? part.writeString("next") : 0
      result = try oversized.take(&part)
      #expect(part.readableBytes == following)
    }
    let smaller = try Self.request([[300, 61, 0], [], [200, 61]], version: version)
    #expect(result?.frame == [ByteBuffer(integer: Int32(smaller.readableBytes)), smaller].joined())
    #expect(result?.omitted == [1: 2000, 4: 300])
  }

  @Test func `Another request, a truncated one, and one with too many partitions are refused`() throws {
    var other = try Self.request([[2000]], version: 9)
    var truncated = other
    other.setInteger(KafkaAPI.fetch.rawValue, at: other.readerIndex)
    truncated.moveWriterIndex(to: truncated.writerIndex - 100)
    for request in [other, truncated, try Self.request([Array(repeating: 100, count: 30)], version: 9)] {
      #expect(throws: KafkaHandlers.Refusal.self) {
        var (oversized, bytes) = (OversizedProduce(length: request.readableBytes, keeping: 1000), request)
        _ = try oversized.take(&bytes)
      }
    }
  }
}
