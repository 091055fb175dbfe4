import Compression
package import NIOCore

/// A batch of records as it stands on disk and on the wire: one Raft entry, one unit of checksum, one unit of append.
///
/// The value wraps the encoded bytes and always holds a well-formed batch: it comes from ``Builder`` or from a decoding that
/// checked sizes, both checksums and the framing of its records. Copies share the bytes.
package struct RecordBatch: Sendable, Hashable {
  /// Header and body.
  package internal(set) var buffer: ByteBuffer

  /// Takes bytes that are known to be a batch.
  init(wellFormed buffer: ByteBuffer) {
    self.buffer = buffer
  }

  /// Length of the encoded batch in bytes.
  package var byteCount: Int { buffer.readableBytes }

  /// In a buffer of its own when the one that it shares is more than twice as large: a small batch must not keep alive all that
  /// was read with it.
  package consuming func detached() -> RecordBatch {
    guard buffer.storageCapacity > 2 * byteCount else { return self }
    return RecordBatch(wellFormed: ByteBuffer(bytes: buffer.readableBytesView))
  }

  /// Each entry is asked dozens of times on its way: this takes half of what `getInteger` does.
  func field<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as type: T.Type = T.self) -> T {
    buffer.withUnsafeReadableBytes { bytes in
      guard offset + MemoryLayout<T>.size <= bytes.count else {
        preconditionFailure("batch of \(bytes.count) bytes has no field at \(offset)")
      }
      return T(littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: type))
    }
  }

  /// Sets what the leader decides. The body and its checksum stay as the producer made them.
  ///
  /// In place when nothing else holds the bytes; otherwise the whole batch is copied first.
  package mutating func stamp(index: LogIndex, term: Term, baseOffset: Offset, appendTime: Timestamp) {
    let start = buffer.readerIndex
    buffer.setInteger(index.rawValue, at: start + BatchLayout.index, endianness: .little)
    buffer.setInteger(term.rawValue, at: start + BatchLayout.term, endianness: .little)
    buffer.setInteger(baseOffset.rawValue, at: start + BatchLayout.baseOffset, endianness: .little)
    buffer.setInteger(appendTime.microseconds, at: start + BatchLayout.appendTime, endianness: .little)
    let checksum = Self.headerChecksum(of: buffer)
    buffer.setInteger(checksum, at: start + BatchLayout.headerChecksum, endianness: .little)
    if holdsTopics { stampTopics(term) }
  }

  package consuming func stamped(
    index: LogIndex, term: Term, baseOffset: Offset, appendTime: Timestamp
  ) -> RecordBatch {
    stamp(index: index, term: term, baseOffset: baseOffset, appendTime: appendTime)
    return self
  }

  static func headerChecksum(of buffer: ByteBuffer) -> UInt32 {
    buffer.withUnsafeReadableBytes { bytes in
      CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[BatchLayout.index..<BatchLayout.headerBytes]))
    }
  }

  static func bodyChecksum(of buffer: ByteBuffer, length: Int) -> UInt32 {
    buffer.withUnsafeReadableBytes { bytes in
      CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[BatchLayout.headerBytes...].prefix(length)))
    }
  }
}

// The fields that the leader sets.
extension RecordBatch {
  package var index: LogIndex { LogIndex(field(at: BatchLayout.index)) }
  package var term: Term { Term(field(at: BatchLayout.term)) }
  package var baseOffset: Offset { Offset(field(at: BatchLayout.baseOffset)) }
  package var appendTime: Timestamp { Timestamp(microseconds: field(at: BatchLayout.appendTime)) }
  package var bodyChecksum: UInt32 { field(at: BatchLayout.bodyChecksum) }

  /// The offset after the last record: the base offset of the next batch.
  package var nextOffset: Offset { baseOffset.advanced(by: count) }
}

// The fields that the producer sets.
extension RecordBatch {
  package var attributes: BatchAttributes {
    guard let attributes = BatchAttributes(rawValue: field(at: BatchLayout.attributes)) else {
      preconditionFailure(
        "a well-formed batch has reserved attributes set: \(field(at: BatchLayout.attributes, as: UInt16.self))")
    }
    return attributes
  }

  package var codec: BatchCodec { attributes.codec }
  package var kind: BatchKind { attributes.kind }

  /// Number of records; 0 unless the kind is `.records`.
  package var count: UInt32 { field(at: BatchLayout.count) }

  package var producer: Producer {
    guard !hasTopicLayout else { return .none }
    return Producer(
      id: field(at: BatchLayout.producerID), epoch: field(at: BatchLayout.producerEpoch),
      sequence: field(at: BatchLayout.sequence))
  }

  /// The timestamp of the first record of topic `log`; the append time in an entry that has none.
  package var firstTimestamp: Timestamp {
    hasTopicLayout ? appendTime : Timestamp(microseconds: field(at: BatchLayout.firstTimestamp))
  }
  package var maximumTimestamp: Timestamp {
    hasTopicLayout ? appendTime : Timestamp(microseconds: field(at: BatchLayout.maximumTimestamp))
  }

  /// The bytes after the body's prefix: records, or what another kind carries.
  package var payload: ByteBuffer {
    var payload = buffer
    payload.moveReaderIndex(forwardBy: hasTopicLayout ? BatchLayout.topicsPayload : BatchLayout.payload)
    return payload
  }
}

extension RecordBatch {
  /// Takes one batch from the front of `source`, sharing its bytes. On an error `source` is left as it was.
  ///
  /// Checks everything that does not need the batch before it: sizes, both checksums, attributes, framing of the records.
  package init(decoding source: inout ByteBuffer) throws(BatchError) {
    let length = try Self.encodedLength(in: source)
    guard source.readableBytes >= length else {
      throw .incomplete(needed: length, available: source.readableBytes)
    }
    guard let buffer = source.getSlice(at: source.readerIndex, length: length) else {
      preconditionFailure("\(source.readableBytes) readable bytes hold no slice of \(length)")
    }
    let batch = RecordBatch(wellFormed: buffer)
    try batch.validateBody()
    source.moveReaderIndex(forwardBy: length)
    self = batch
  }

  /// The length in bytes of the batch at the front of `source`, from a header that passes its checksum.
  package static func encodedLength(in source: ByteBuffer) throws(BatchError) -> Int {
    let magic = source.getInteger(at: source.readerIndex, endianness: .little, as: UInt32.self)
    if let magic, !BatchLayout.isKnown(magic: magic) {
      throw .notABatch(magic: magic)
    }
    guard source.readableBytes >= BatchLayout.headerBytes else {
      throw .incomplete(needed: BatchLayout.payload, available: source.readableBytes)
    }
    let header = RecordBatch(wellFormed: source)
    let expected: UInt32 = header.field(at: BatchLayout.headerChecksum)
    let found = headerChecksum(of: source)
    guard expected == found else { throw .headerChecksum(expected: expected, found: found) }
    let bodyLength: UInt32 = header.field(at: BatchLayout.bodyLength)
    let least = header.hasTopicLayout ? BatchLayout.topicsPrefixBytes : BatchLayout.prefixBytes
    guard bodyLength >= least, bodyLength <= BatchLayout.maximumBodyBytes else {
      throw .bodyLength(bodyLength)
    }
    return BatchLayout.headerBytes + Int(bodyLength)
  }

  /// The index of the batch at the front of `source`, if it says that it is a configuration. Nothing is verified.
  package static func indexOfConfiguration(in source: ByteBuffer) -> LogIndex? {
    guard source.readableBytes >= BatchLayout.payload else { return nil }
    let front = RecordBatch(wellFormed: source)
    let attributes = BatchAttributes(rawValue: front.field(at: BatchLayout.attributes))
    return attributes?.kind == .configuration ? front.index : nil
  }

  private func validateBody() throws(BatchError) {
    if hasTopicLayout { return try validateTopics() }
    let found = Self.bodyChecksum(of: buffer, length: byteCount - BatchLayout.headerBytes)
    guard bodyChecksum == found else { throw .bodyChecksum(expected: bodyChecksum, found: found) }
    let rawAttributes: UInt16 = field(at: BatchLayout.attributes)
    guard let attributes = BatchAttributes(rawValue: rawAttributes), !attributes.isCopied else {
      throw .attributes(rawAttributes)
    }
    let (_, overflow) = baseOffset.rawValue.addingReportingOverflow(UInt64(count))
    guard !overflow, index.rawValue < .max else { throw .counterOverflow }
    guard attributes.kind == .records else {
      guard count == 0 else { throw .countWithoutRecords(kind: attributes.kind, count: count) }
      return
    }
    if attributes.codec == .none {
      try Records.validate(payload, count: count)
    }
  }
}

extension BatchCodec {
  /// Those that this version reads and writes.
  package static let supported: [BatchCodec] = [.none, .gzip]
}

extension RecordBatch {
  /// The maximum total size of a compressed batch's records, in bytes. Even so, 64 concurrent producers can make a
  /// server hold 4 GiB, and a batch above a few megabytes gains nothing.
  package static let maximumDecompressedBytes = 64 << 20

  /// The same records, compressed; not stamped. A batch that is compressed already, or of another kind, stays as it is.
  package func compressed(with codec: BatchCodec) throws(BatchError) -> RecordBatch {
    guard codec != .none, kind == .records, !hasTopicLayout, self.codec == .none else { return self }
    guard codec == .gzip else { throw .unsupportedCodec(codec) }
    guard payload.readableBytes <= Self.maximumDecompressedBytes else {
      throw .compression(codec: codec, .tooLarge(limit: Self.maximumDecompressedBytes))
    }
    var bytes = ByteBufferAllocator().buffer(capacity: BatchLayout.payload + payload.readableBytes / 2)
    bytes.writeRepeatingByte(0, count: BatchLayout.payload)
    Gzip.compress(payload, into: &bytes)
    return RecordBatch(
      completing: &bytes, attributes: BatchAttributes(codec: codec, kind: kind), producer: producer, count: count,
      firstTimestamp: firstTimestamp, maximumTimestamp: maximumTimestamp)
  }

  /// Checks what decoding leaves out: that a compressed payload is as many records as the batch says. For batches that come
  /// from outside; those of a log have been through this.
  package func validateRecords() throws(BatchError) {
    guard kind == .records, codec != .none else { return }
    _ = try recordPayload()
  }

  /// The bytes of the records, of which there are as many as the batch says.
  package func recordPayload() throws(BatchError) -> ByteBuffer {
    switch codec {
    case .none: return payload
    case .gzip:
      let records: ByteBuffer
      do throws(GzipError) {
        records = try Gzip.decompress(payload, maximumBytes: Self.maximumDecompressedBytes)
      } catch {
        throw .compression(codec: codec, error)
      }
      try Records.validate(records, count: count)
      return records
    default: throw .unsupportedCodec(codec)
    }
  }
}
