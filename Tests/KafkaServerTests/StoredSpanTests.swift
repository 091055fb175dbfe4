import Broker
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@Suite struct StoredSpanTests {
  private static func batch(at offset: UInt64) -> TopicBatch {
    var builder = TopicBatch.Builder()
    builder.append(key: nil, value: ByteBuffer(string: "x"), timestamp: Timestamp(milliseconds: 1))
    var batch = builder.finish()
    batch.stamp(baseOffset: Offset(offset), term: Term(1))
    return batch
  }

  private static func join(_ batches: [TopicBatch]) -> [JoinedBatches] {
    var joiner = BatchJoiner()
    for batch in batches { joiner.append(batch) }
    return joiner.finish()
  }

  /// The offsets 0 to 2, and 3 to 5.
  private let read = join((0..<3).map(batch)) + join((3..<6).map(batch))

  /// A batch by itself is in parentheses.
  private func describe(_ spans: [StoredSpan]) -> String {
    spans.map { span in
      let offsets = [span].batches.compactMap(\.batchOfTopic).map { "\($0.baseOffset)" }.joined()
      return span.batch == nil ? offsets : "(\(offsets))"
    }.joined(separator: " ")
  }

  @Test(arguments: [(0, ""), (2, "01"), (3, "012"), (4, "012 3"), (7, "012 345")])
  func `Nothing is taken beyond the committed end`(end: UInt64, expected: String) {
    #expect(describe([StoredSpan](read, before: Offset(end))) == expected)
  }

  @Test(arguments: [(0, "012 345"), (2, "2 345"), (3, "345"), (5, "5"), (6, "")])
  func `A consumer goes on within what was read ahead`(offset: UInt64, expected: String) {
    #expect(describe([StoredSpan](read, before: Offset(6)).suffix(behind: Offset(offset))) == expected)
  }

  @Test(arguments: [(0, "(0)"), (2, "01 (2)"), (3, "012 (3)"), (4, "012 3 (4)"), (6, "012 345")])
  func `The plan gets the first batch that does not fit by itself`(count: Int, expected: String) {
    let bytes = count * Self.batch(at: 0).byteCount + 1
    #expect(describe([StoredSpan](read, before: Offset(6)).prefix(reaching: bytes)) == expected)
  }

  @Test func `Batches around a gap are not joined`() {
    let read = Self.join([Self.batch(at: 0), TopicBatch(covering: Offset(1)..<Offset(4)), Self.batch(at: 4)])
    #expect(describe([StoredSpan](read, before: Offset(5))) == "(0) (1) (4)")
  }

  @Test func `No buffer of a response grows with the number of small batches`() throws {
    let batch = Self.batch(at: 0).buffer
    let result = FetchRequest.PartitionResult.with { $0.records = RecordBytes(Array(repeating: batch, count: 10_000)) }
    let response = FetchRequest.Response.with { $0.topics = [.init(name: "t", partitions: [result])] }
    let parts = FetchRequest.encode(response, to: RequestHeader(api: .fetch, version: 11, correlation: 1))
    #expect(parts.allSatisfy { $0.capacity <= 64 << 10 })
    var whole = parts.joined()
    #expect(whole.readInteger(as: Int32.self) == Int32(whole.readableBytes))
    whole.moveReaderIndex(forwardBy: MemoryLayout<Int32>.size)
    var reader = FieldReader(whole, version: 11, isFlexible: false)
    var decoded = FetchRequest.Response()
    try reader.code(&decoded)
    #expect(decoded.topics[0].partitions[0].records.parts == result.records.parts.map { [$0.joined()] })
  }
}
