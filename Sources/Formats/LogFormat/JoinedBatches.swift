package import NIOCore

/// One or more well-formed batches of a partition in one buffer, as a Fetch sends them. A backlog of small batches passes through
/// the server in these, so that only the thread that reads them does work for each batch.
package struct JoinedBatches: Sequence, Hashable, Sendable {
  /// The totals of the headers of some batches.
  struct Totals: Hashable {
    var byteCount = 0
    var recordCount = 0
    var nextOffset = Offset(0)
    var hasGaps = false
    var isTransactional = false

    mutating func add(_ batch: TopicBatchBytes) {
      byteCount += batch.byteCount
      if !batch.attributes.contains(.control) { recordCount += Int(batch.count) }
      nextOffset = batch.nextOffset
      hasGaps = hasGaps || batch.count == 0
      isTransactional = isTransactional || batch.attributes.contains(.transactional)
    }
  }

  package let buffer: ByteBuffer
  private let totals: Totals

  init(wellFormed buffer: ByteBuffer, _ totals: Totals) {
    precondition(totals.byteCount > 0 && totals.byteCount == buffer.readableBytes, "the totals are of other batches")
    self.buffer = buffer
    self.totals = totals
  }

  package init(_ batch: TopicBatch) {
    var totals = Totals()
    batch.buffer.withUnsafeReadableBytes { totals.add(TopicBatchBytes(wellFormed: $0)) }
    self.init(wellFormed: batch.buffer, totals)
  }

  package var byteCount: Int { totals.byteCount }
  /// Markers are not counted.
  package var recordCount: Int { totals.recordCount }
  package var nextOffset: Offset { totals.nextOffset }
  /// Whether any batch is empty, and only stands for offsets without records.
  package var hasGaps: Bool { totals.hasGaps }
  /// Whether any batch is part of a transaction.
  package var isTransactional: Bool { totals.isTransactional }

  /// Each batch is a slice of the buffer.
  package func makeIterator() -> Iterator { Iterator(rest: buffer) }

  package struct Iterator: IteratorProtocol {
    fileprivate var rest: ByteBuffer

    package mutating func next() -> TopicBatch? {
      guard rest.readableBytes > 0 else { return nil }
      let length = rest.withUnsafeReadableBytes { TopicBatchBytes(wellFormed: $0).byteCount }
      return rest.readSlice(length: length).map(TopicBatch.init(wellFormed:))
    }
  }

  // MARK: Splitting

  /// The two sides of a cut between batches. A side without batches is nil.
  package typealias Sides = (head: JoinedBatches?, rest: JoinedBatches?)

  /// Cuts behind the last batch that ends at `offset` or before.
  package func split(at offset: Offset) -> Sides {
    nextOffset <= offset ? (self, nil) : split { _, batch in batch.nextOffset <= offset }
  }

  /// Cuts behind the last batch that fits in so many bytes.
  ///
  /// - Parameter takesFirst: whether the first batch is taken even if it is larger.
  package func split(afterBytes bytes: Int, takesFirst: Bool = false) -> Sides {
    byteCount <= bytes
      ? (self, nil) : split { before, batch in before + batch.byteCount <= bytes || takesFirst && before == 0 }
  }

  private func split(while belongsToHead: (_ bytesBefore: Int, TopicBatchBytes) -> Bool) -> Sides {
    var head = Totals()
    var rest = Totals()
    buffer.withUnsafeReadableBytes { bytes in
      while case let position = head.byteCount + rest.byteCount, position < bytes.count {
        let batch = TopicBatchBytes(wellFormed: UnsafeRawBufferPointer(rebasing: bytes[position...]))
        if rest.byteCount == 0, belongsToHead(position, batch) {
          head.add(batch)
        } else if position == 0 {
          return
        } else {
          rest.add(batch)
        }
      }
    }
    guard head.byteCount > 0 else { return (nil, self) }
    var source = buffer
    func take(_ totals: Totals) -> JoinedBatches? {
      totals.byteCount == 0 ? nil : source.readSlice(length: totals.byteCount).map { Self(wellFormed: $0, totals) }
    }
    return (take(head), take(rest))
  }
}

extension JoinedBatches {
  /// Checks batches that each follow a prefix, and moves them together within the buffer. nil: it is empty.
  ///
  /// - Parameter isVerified: whether the caller has verified another checksum that covers all these bytes.
  package init?(joining source: consuming ByteBuffer, prefixBytes: Int, isVerified: Bool) throws(TopicBatchError) {
    var buffer = consume source
    var totals = Totals()
    try buffer.withUnsafeMutableReadableBytes { bytes throws(TopicBatchError) in
      var position = 0
      while position < bytes.count {
        position = Swift.min(position + prefixBytes, bytes.count)
        let batch = try TopicBatchBytes(
          checking: UnsafeRawBufferPointer(rebasing: bytes[position...]), mayHaveHoles: true, isVerified: isVerified)
        // The first batch stays where it is, because a large one is often alone.
        let start = prefixBytes + totals.byteCount
        totals.add(batch)
        if start < position { UnsafeMutableRawBufferPointer(rebasing: bytes[start...]).copyMemory(from: batch.bytes) }
        position += batch.bytes.count
      }
    }
    guard totals.byteCount > 0,
      let joined = buffer.getSlice(at: buffer.readerIndex + prefixBytes, length: totals.byteCount)
    else { return nil }
    self.init(wellFormed: joined, totals)
  }
}
