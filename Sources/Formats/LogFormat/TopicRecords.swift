import NIOCore

/// The records of a topic batch in order, each with its offset. They are slices of the batch, without a copy; only headers
/// need memory of their own.
///
/// The value is its own iterator: ``next()`` takes the first of those that are left.
package struct TopicRecords: Sequence, IteratorProtocol, Sendable {
  private let baseOffset: Offset
  /// In milliseconds: that of a record is a distance from it.
  private let firstTimestamp: Int64
  /// The timestamp of all records, if a leader set it.
  private let appendTime: Timestamp?
  private var remaining: UInt32
  private let payload: ByteBuffer
  /// The position of the next record, in bytes from the start of the payload.
  private var position = 0

  /// - Parameter payload: not compressed, and checked by ``validate(_:count:holes:)``.
  init(of batch: TopicBatch, payload: ByteBuffer) {
    baseOffset = batch.baseOffset
    firstTimestamp = batch.field(at: TopicBatchLayout.firstTimestamp)
    appendTime = batch.hasAppendTime ? batch.maximumTimestamp : nil
    remaining = batch.count
    self.payload = payload
  }

  package mutating func next() -> (offset: Offset, record: TopicRecord)? {
    guard remaining > 0 else { return nil }
    let frame = payload.withUnsafeReadableBytes { [position] in Self.frame(in: $0, at: position) }
    position = frame.end
    remaining -= 1
    return (
      baseOffset.advanced(by: frame.offsetDelta),
      TopicRecord(
        key: payload.slice(at: frame.key), value: payload.slice(at: frame.value),
        headers: frame.headerCount == 0 ? [] : headers(in: frame),
        // A sum out of range wraps, as it does for Kafka's clients.
        timestamp: appendTime ?? Timestamp(milliseconds: firstTimestamp &+ frame.timestampDelta))
    )
  }

  /// Takes records and shows them to `body` in place, until that returns false.
  ///
  /// - Returns: false if `body` has.
  package mutating func visit(_ body: (RecordView) -> Bool) -> Bool {
    let payload = payload
    return payload.withUnsafeReadableBytes { bytes in
      while remaining > 0 {
        let frame = Self.frame(in: bytes, at: position)
        position = frame.end
        remaining -= 1
        let time = appendTime ?? Timestamp(milliseconds: firstTimestamp &+ frame.timestampDelta)
        guard body(RecordView(frame, in: bytes, at: baseOffset.advanced(by: frame.offsetDelta), time)) else {
          return false
        }
      }
      return true
    }
  }

  /// The size of all records of the batch, without compression.
  package var byteCount: Int { payload.readableBytes }

  /// The highest of the records' own timestamps; nil without records. It reads only the start of each record.
  package var latestMilliseconds: Int64? {
    guard remaining > 0 else { return nil }
    return payload.withUnsafeReadableBytes { bytes in
      var latest = Int64.min
      var next = position
      while next < bytes.count {
        var reader = TopicRecordReader(bytes, at: next)
        guard let end = reader.enterRecord(), reader.readByte() != nil, let delta = reader.readInt64() else {
          preconditionFailure("the record at byte \(next) of a validated batch is malformed")
        }
        latest = Swift.max(latest, firstTimestamp &+ delta)
        next = end
      }
      return latest
    }
  }

  /// Those from `offset` on; all of them when they come after it.
  package func suffix(from offset: Offset) -> TopicRecords {
    var records = self
    payload.withUnsafeReadableBytes { bytes in
      while records.remaining > 0 {
        let frame = Self.frame(in: bytes, at: records.position)
        guard baseOffset.advanced(by: frame.offsetDelta) < offset else { break }
        records.position = frame.end
        records.remaining -= 1
      }
    }
    return records
  }

  private func headers(in frame: TopicRecordFrame) -> [TopicRecord.Header] {
    payload.withUnsafeReadableBytes { bytes in
      var reader = TopicRecordReader(bytes, at: frame.headers)
      return (0..<frame.headerCount).map { number in
        do throws(TopicRecordError) {
          let (name, value) = try reader.readHeader(number: number)
          return TopicRecord.Header(
            name: String(decoding: bytes[name], as: UTF8.self), value: payload.slice(at: value))
        } catch {
          preconditionFailure("the record before byte \(frame.end) of a validated batch is malformed: \(error)")
        }
      }
    }
  }

  static func frame(in bytes: UnsafeRawBufferPointer, at position: Int) -> TopicRecordFrame {
    do throws(TopicRecordError) {
      return try TopicRecordFrame(in: bytes, at: position)
    } catch {
      preconditionFailure("the record at byte \(position) of a validated batch is malformed: \(error)")
    }
  }

  /// Checks that the payload is exactly `count` records, with offsets that follow each other but for so many holes before the last.
  static func validate(_ payload: ByteBuffer, count: UInt32, holes: UInt32 = 0) throws(TopicBatchError) {
    try payload.withUnsafeReadableBytes { bytes throws(TopicBatchError) in
      try validate(bytes, count: count, holes: holes)
    }
  }

  static func validate(_ bytes: UnsafeRawBufferPointer, count: UInt32, holes: UInt32) throws(TopicBatchError) {
    var (position, skipped) = (0, 0)
    for number in 0..<count {
      do throws(TopicRecordError) {
        let frame = try TopicRecordFrame(in: bytes, at: position)
        let before = Int(frame.offsetDelta) - Int(number)
        guard before == holes || (before >= skipped && before < holes && number < count - 1) else {
          throw .offsetDelta(frame.offsetDelta)
        }
        skipped = before
        position = frame.end
      } catch {
        throw .malformedRecord(number: number, error)
      }
    }
    guard position == bytes.count else { throw .trailingBytes(bytes.count - position) }
  }
}

extension TopicBatch {
  /// The records. Those of a compressed batch are decompressed and checked each time.
  package var records: TopicRecords {
    get throws(TopicBatchError) { TopicRecords(of: self, payload: try recordPayload()) }
  }
}

extension ByteBuffer {
  /// Shares the readable bytes at `range`, which counts from the first of them.
  fileprivate func slice(at range: Range<Int>?) -> ByteBuffer? {
    guard let range else { return nil }
    guard let slice = getSlice(at: readerIndex + range.lowerBound, length: range.count) else {
      preconditionFailure("the records of a validated batch have \(readableBytes) bytes, and none at \(range)")
    }
    return slice
  }
}
