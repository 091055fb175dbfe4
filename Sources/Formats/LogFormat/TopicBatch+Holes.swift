package import NIOCore

/// Batches that cover offsets without a record.
extension TopicBatch {
  /// Takes up offsets whose records are gone, so that a reader gets to `end`. Kafka's brokers leave such batches, too.
  package init(emptyBefore end: Offset) { self.init(covering: Offset(end.rawValue - 1)..<end) }

  /// The distance from a batch's first offset to its last has 31 bits.
  package static let maximumSpan = UInt64(Int32.max)

  /// A batch without records.
  ///
  /// - Parameter offsets: at least one, and at most ``maximumSpan``.
  package init(covering offsets: Range<Offset>, leaderEpoch: Int32 = -1) {
    self.init(offsets: offsets, leaderEpoch: leaderEpoch, timestamps: (-1, -1), count: 0, records: ByteBuffer())
  }

  /// Whether some of its offsets have no record.
  package var hasHoles: Bool { span > count }

  /// Returns a commit marker at `offset`, in a batch that ends where this one does, or as near to it as a batch can reach. No producer
  /// has the marker's ID, so it ends no transaction.
  package func replacedByMarker(at offset: Offset) -> TopicBatch {
    let marker = TransactionMarker(producer: ProducerEpoch(id: 0, epoch: 0), commits: true)
    let span = min(nextOffset.rawValue - offset.rawValue, Self.maximumSpan)
    var bytes = TopicBatch(marker, timestamp: Timestamp(milliseconds: 0)).buffer.slice()
    bytes.setInteger(offset.rawValue, at: TopicBatchLayout.baseOffset)
    bytes.setInteger(leaderEpoch, at: TopicBatchLayout.leaderEpoch)
    bytes.setInteger(Int32(span - 1), at: TopicBatchLayout.lastOffsetDelta)
    Self.seal(&bytes)
    return TopicBatch(wellFormed: bytes)
  }

  /// Returns the batch with only these records, and with its producer and codec; nil if there are none.
  ///
  /// - Parameters:
  ///   - frames: in their order.
  ///   - records: the batch's ``recordPayload(limit:)``, to which the frames refer.
  ///   - level: see ``compressed(with:level:)``.
  package func keeping(
    _ frames: [TopicRecordFrame], of records: ByteBuffer, level: Int32? = nil
  ) throws(TopicBatchError) -> TopicBatch? {
    guard let last = frames.last else { return nil }
    let length = frames.reduce(TopicBatchLayout.payload) { $0 + $1.end - $1.start }
    let first: Int64 = field(at: TopicBatchLayout.firstTimestamp)
    var latest = Int64.min
    var bytes = ByteBuffer()
    bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: length) { space in
      var position = 0
      func append(_ part: Slice<UnsafeRawBufferPointer>) {
        UnsafeMutableRawBufferPointer(rebasing: space[position...]).copyMemory(from: .init(rebasing: part))
        position += part.count
      }
      buffer.withUnsafeReadableBytes { append($0[..<TopicBatchLayout.payload]) }
      records.withUnsafeReadableBytes { source in
        for frame in frames {
          append(source[frame.start..<frame.end])
          latest = max(latest, first &+ frame.timestampDelta)
        }
      }
      return position
    }
    bytes.setInteger(attributes.subtracting(.codec).rawValue, at: TopicBatchLayout.attributes)
    bytes.setInteger(last.offsetDelta, at: TopicBatchLayout.lastOffsetDelta)
    bytes.setInteger(UInt32(frames.count), at: TopicBatchLayout.count)
    if !hasAppendTime { bytes.setInteger(latest, at: TopicBatchLayout.maximumTimestamp) }
    Self.seal(&bytes)
    return try TopicBatch(wellFormed: bytes).compressed(with: codec, level: level)
  }

  init(
    offsets: Range<Offset>, leaderEpoch: Int32, timestamps: (first: Int64, maximum: Int64), count: UInt32,
    records: ByteBuffer
  ) {
    var bytes = ByteBufferAllocator().buffer(capacity: TopicBatchLayout.payload + records.readableBytes)
    let lastDelta = Int32(truncatingIfNeeded: offsets.upperBound.rawValue - offsets.lowerBound.rawValue - 1)
    bytes.writeMultipleIntegers(
      offsets.lowerBound.rawValue, Int32(0), leaderEpoch, TopicBatchLayout.format, UInt32(0), UInt16(0))
    bytes.writeMultipleIntegers(
      lastDelta, timestamps.first, timestamps.maximum, TopicBatchLayout.noProducer, Int16(-1),
      TopicBatchLayout.noSequence, count)
    bytes.writeImmutableBuffer(records)
    Self.seal(&bytes)
    self.init(wellFormed: bytes)
  }
}

extension ByteBuffer {
  /// Calls `body` for each record. ``TopicBatch/recordPayload(limit:)`` must have checked the bytes.
  package func forEachRecord(_ body: (TopicRecordFrame, UnsafeRawBufferPointer) -> Void) {
    withUnsafeReadableBytes { bytes in
      var position = 0
      while position < bytes.count {
        let frame = TopicRecords.frame(in: bytes, at: position)
        body(frame, bytes)
        position = frame.end
      }
    }
  }
}
