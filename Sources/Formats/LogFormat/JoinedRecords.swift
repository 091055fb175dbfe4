import NIOCore

/// Records that are taken out of their batches, with their offsets and timestamps, on their way into a new one.
package struct JoinedRecords {
  package private(set) var offsets: Range<Offset>
  package let leaderEpoch: Int32
  /// The timestamp of the first record and the highest timestamp, in milliseconds.
  private var timestamps: (first: Int64, maximum: Int64)
  private var count: UInt32 = 0
  private var payload = ByteBuffer()

  /// Still empty: append that record next.
  package init(beginningWith frame: TopicRecordFrame, of batch: TopicBatch) {
    let (offset, timestamp) = (batch.baseOffset.advanced(by: frame.offsetDelta), Self.timestamp(of: frame, in: batch))
    (offsets, leaderEpoch, timestamps) = (offset..<offset, batch.leaderEpoch, (timestamp, timestamp))
  }

  /// The encoded size of the records.
  package var byteCount: Int { payload.readableBytes }

  package var batch: TopicBatch {
    TopicBatch(offsets: offsets, leaderEpoch: leaderEpoch, timestamps: timestamps, count: count, records: payload)
  }

  /// - Parameter bytes: the batch's records, not compressed.
  package mutating func append(_ frame: TopicRecordFrame, in bytes: UnsafeRawBufferPointer, of batch: TopicBatch) {
    let (offset, timestamp) = (batch.baseOffset.advanced(by: frame.offsetDelta), Self.timestamp(of: frame, in: batch))
    let rest = bytes[frame.fields..<frame.end]
    let (timeDelta, offsetDelta) = (timestamp &- timestamps.first, Int64(offset.rawValue - offsets.lowerBound.rawValue))
    let length = 1 + Varint.encodedLength(timeDelta) + Varint.encodedLength(offsetDelta) + rest.count
    payload.writeWithUnsafeMutableBytes(minimumWritableBytes: 1 + 3 * Varint.maximumBytes) { space in
      var writer = TopicRecordWriter(to: space)
      writer.writeVarint(Int64(length))
      writer.write(0)
      writer.writeVarint(timeDelta)
      writer.writeVarint(offsetDelta)
      return writer.position
    }
    payload.writeBytes(UnsafeRawBufferPointer(rebasing: rest))
    offsets = offsets.lowerBound..<offset.advanced(by: 1)
    timestamps.maximum = max(timestamps.maximum, timestamp)
    count += 1
  }

  private static func timestamp(of frame: TopicRecordFrame, in batch: TopicBatch) -> Int64 {
    batch.hasAppendTime
      ? batch.field(at: TopicBatchLayout.maximumTimestamp)
      : batch.field(at: TopicBatchLayout.firstTimestamp) &+ frame.timestampDelta
  }
}
