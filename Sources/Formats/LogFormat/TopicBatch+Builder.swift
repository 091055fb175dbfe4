package import NIOCore

extension TopicBatch {
  /// Encodes records straight into the bytes of a batch: one buffer for all of them, grown like an array.
  package struct Builder: Sendable {
    private var buffer: ByteBuffer
    private let producer: TopicProducer?
    /// In milliseconds, as the other one.
    private var firstTimestamp: Int64 = 0
    private var maximumTimestamp: Int64 = 0

    /// Records appended so far.
    package private(set) var count: UInt32 = 0

    /// - Parameter capacity: expected bytes of records, to save growing.
    package init(producer: TopicProducer? = nil, capacity: Int = 0) {
      self.producer = producer
      buffer = ByteBufferAllocator().buffer(capacity: TopicBatchLayout.payload + capacity)
      buffer.writeRepeatingByte(0, count: TopicBatchLayout.payload)
    }

    /// Length in bytes of the batch that ``finish()`` would give now.
    package var byteCount: Int { buffer.readableBytes }

    /// The value of ``byteCount`` after appending this record.
    package func byteCount(appending record: TopicRecord) -> Int {
      let length = encodedLength(
        key: record.key, value: record.value, headers: record.headers,
        timestampDelta: count == 0 ? 0 : record.timestamp.milliseconds - firstTimestamp)
      return byteCount + Varint.encodedLength(Int64(length)) + length
    }

    package mutating func append(_ record: TopicRecord) {
      append(key: record.key, value: record.value, headers: record.headers, timestamp: record.timestamp)
    }

    /// In one go: each access to the buffer has a cost of its own, and this runs for each record.
    package mutating func append(
      key: ByteBuffer?, value: ByteBuffer?, headers: [TopicRecord.Header] = [], timestamp: Timestamp
    ) {
      let milliseconds = timestamp.milliseconds
      if count == 0 {
        precondition(!isFinished, "a record was appended to a topic batch that is finished")
        firstTimestamp = milliseconds
        maximumTimestamp = milliseconds
      }
      let timestampDelta = milliseconds - firstTimestamp
      let length = encodedLength(key: key, value: value, headers: headers, timestampDelta: timestampDelta)
      let byteCount = Varint.encodedLength(Int64(length)) + length
      precondition(
        self.byteCount + byteCount <= BatchLayout.maximumBodyBytes,
        "a record of \(byteCount) bytes does not fit a batch of \(self.byteCount); limit records before building")
      buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) { [count] space in
        var writer = TopicRecordWriter(to: space)
        writer.writeVarint(Int64(length))
        writer.write(0)
        writer.writeVarint(timestampDelta)
        writer.writeVarint(Int64(count))
        writer.write(key)
        writer.write(value)
        writer.writeVarint(Int64(headers.count))
        for header in headers {
          writer.write(header.name)
          writer.write(header.value)
        }
        return writer.position
      }
      count += 1
      maximumTimestamp = max(maximumTimestamp, milliseconds)
    }

    /// Without the length that stands before it.
    private func encodedLength(
      key: ByteBuffer?, value: ByteBuffer?, headers: [TopicRecord.Header], timestampDelta: Int64
    ) -> Int {
      var length = 1 + Varint.encodedLength(timestampDelta) + Varint.encodedLength(Int64(count))
      length += Self.encodedLength(key) + Self.encodedLength(value) + Varint.encodedLength(Int64(headers.count))
      for header in headers {
        let name = header.name.utf8.count
        length += Varint.encodedLength(Int64(name)) + name + Self.encodedLength(header.value)
      }
      return length
    }

    private static func encodedLength(_ field: ByteBuffer?) -> Int {
      guard let field else { return 1 }
      return Varint.encodedLength(Int64(field.readableBytes)) + field.readableBytes
    }

    private var isFinished: Bool { buffer.readableBytes == 0 }

    /// The batch, not yet stamped. Nothing can be appended after that.
    ///
    /// It takes the bytes out of the builder: if it consumed a copy of that instead, the caller's would still hold them, and to
    /// fill in the header would copy the whole batch.
    package mutating func finish() -> TopicBatch {
      precondition(!isFinished, "a topic batch was finished twice")
      var bytes = ByteBuffer()
      swap(&bytes, &buffer)
      bytes.setInteger(TopicBatchLayout.noLeaderEpoch, at: TopicBatchLayout.leaderEpoch)
      bytes.setInteger(TopicBatchLayout.format, at: TopicBatchLayout.magic)
      bytes.setInteger(Int32(count) - 1, at: TopicBatchLayout.lastOffsetDelta)
      bytes.setInteger(firstTimestamp, at: TopicBatchLayout.firstTimestamp)
      bytes.setInteger(maximumTimestamp, at: TopicBatchLayout.maximumTimestamp)
      bytes.setInteger(producer?.id ?? TopicBatchLayout.noProducer, at: TopicBatchLayout.producerID)
      bytes.setInteger(producer?.epoch ?? -1, at: TopicBatchLayout.producerEpoch)
      bytes.setInteger(producer?.sequence ?? -1, at: TopicBatchLayout.sequence)
      bytes.setInteger(count, at: TopicBatchLayout.count)
      count = 0
      TopicBatch.seal(&bytes)
      return TopicBatch(wellFormed: bytes)
    }
  }
}

extension TopicRecordWriter {
  fileprivate mutating func write(_ field: ByteBuffer?) {
    guard let field else { return writeVarint(-1) }
    writeField(count: field.readableBytes) { space in
      field.withUnsafeReadableBytes { space.copyMemory(from: $0) }
    }
  }

  fileprivate mutating func write(_ name: String) {
    writeField(count: name.utf8.count) { $0.copyBytes(from: name.utf8) }
  }
}
