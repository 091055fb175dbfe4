import NIOCore
import Testing

@testable import LogFormat

struct JoinedBatchesTests {
  /// Three batches of two records each, at offsets 0, 2 and 4.
  private let batches = (0..<3).map { number in
    var builder = TopicBatch.Builder()
    for _ in 0..<2 { builder.append(key: nil, value: ByteBuffer(repeating: 7, count: 19), timestamp: .now) }
    var batch = builder.finish()
    batch.stamp(baseOffset: Offset(UInt64(2 * number)), term: Term(1))
    return batch
  }

  private func block(of batches: [TopicBatch]) -> ByteBuffer {
    batches.reduce(into: ByteBuffer()) { block, batch in
      block.writeInteger(Int64(-1))
      block.writeImmutableBuffer(batch.buffer)
    }
  }

  private func join(_ block: ByteBuffer) throws -> JoinedBatches {
    try #require(try JoinedBatches(joining: block, prefixBytes: 8, isVerified: false))
  }

  @Test func `Joining removes the prefixes, and leaves the source as it was`() throws {
    let source = block(of: batches)
    let joined = try join(source)
    #expect(Array(joined) == batches && source == block(of: batches))
    #expect(joined.recordCount == 6 && joined.nextOffset == Offset(6) && !joined.hasGaps && !joined.isTransactional)
  }

  @Test func `A block with any wrong or missing byte of a record is refused`() {
    let whole = block(of: batches)
    for position in whole.readableBytes - batches[2].byteCount + TopicBatchLayout.magic..<whole.readableBytes {
      var damaged = whole
      damaged.setInteger(~whole.readableBytesView[position], at: position)
      #expect(throws: TopicBatchError.self) { try join(damaged) }
      damaged.moveWriterIndex(to: position)
      #expect(throws: TopicBatchError.self) { try join(damaged) }
    }
  }

  @Test(arguments: [(0, 0), (1, 0), (2, 1), (5, 2), (6, 3), (9, 3)])
  func `A split at an offset keeps each batch whole`(offset: UInt64, headCount: Int) throws {
    let (head, rest) = try join(block(of: batches)).split(at: Offset(offset))
    #expect(head.map(Array.init) ?? [] == Array(batches[..<headCount]))
    #expect(rest.map(Array.init) ?? [] == Array(batches[headCount...]))
    #expect(head?.recordCount ?? 0 == 2 * headCount && rest?.recordCount ?? 0 == 6 - 2 * headCount)
  }

  @Test(arguments: [(0.5, false, 0), (0.5, true, 1), (1, false, 1), (2.9, true, 2), (3, false, 3)])
  func `A split by size takes the batches that fit`(size: Double, takesFirst: Bool, headCount: Int) throws {
    let bytes = Int(size * Double(batches[0].byteCount))
    let head = try join(block(of: batches)).split(afterBytes: bytes, takesFirst: takesFirst).head
    #expect(head.map(Array.init) ?? [] == Array(batches[..<headCount]))
  }

  @Test func `The joiner copies small batches together, and leaves large ones where they are`() {
    var builder = TopicBatch.Builder()
    builder.append(key: nil, value: ByteBuffer(repeating: 7, count: BatchJoiner.leastUnjoinedBytes), timestamp: .now)
    let all = [batches[0], batches[1], builder.finish(), batches[2]]
    var joiner = BatchJoiner()
    for batch in all { joiner.append(batch) }
    #expect(joiner.finish().map(Array.init) == [Array(all[0...1]), [all[2]], [all[3]]])
  }
}
