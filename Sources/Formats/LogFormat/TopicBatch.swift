import Compression
package import NIOCore
import RecordCompression

/// Records of one partition: byte for byte a record batch of Kafka's format 2, so that clients of Kafka can be sent it as it is.
///
/// The value wraps the encoded bytes and always holds a well-formed batch: it comes from ``Builder`` or from a decoding that
/// checked sizes, the checksum, the header and the framing of records that are not compressed. Copies share the bytes.
package struct TopicBatch: Hashable, Sendable {
  package private(set) var buffer: ByteBuffer

  /// Takes bytes that are known to be a batch.
  init(wellFormed buffer: ByteBuffer) {
    self.buffer = buffer
  }

  /// Length of the encoded batch in bytes.
  package var byteCount: Int { buffer.readableBytes }

  @inline(__always) @specialized(where T == Int64)
  package func field<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as type: T.Type = T.self) -> T {
    buffer.withUnsafeReadableBytes { TopicBatchBytes(wellFormed: $0).field(at: offset) }
  }

  /// Sets what the leader decides, which the checksum leaves out.
  ///
  /// In place when nothing else holds the bytes; otherwise the whole batch is copied first.
  package mutating func stamp(baseOffset: Offset, term: Term) {
    precondition(
      baseOffset.rawValue <= UInt64(Int64.max) - UInt64(count),
      "no offsets are left for \(count) records from \(baseOffset)")
    buffer.setInteger(baseOffset.rawValue, at: buffer.readerIndex + TopicBatchLayout.baseOffset)
    buffer.setInteger(Self.epoch(of: term), at: buffer.readerIndex + TopicBatchLayout.leaderEpoch)
  }

  /// Clients compare epochs to notice another leader. A term beyond 32 bits must not end the process for that.
  static func epoch(of term: Term) -> Int32 { Int32(clamping: term.rawValue) }

  static func checksum(of buffer: ByteBuffer) -> UInt32 {
    buffer.withUnsafeReadableBytes { TopicBatchBytes(wellFormed: $0).checksum }
  }
}

// The fields that the leader sets.
extension TopicBatch {
  package var baseOffset: Offset { Offset(field(at: TopicBatchLayout.baseOffset)) }
  package var leaderEpoch: Int32 { field(at: TopicBatchLayout.leaderEpoch) }

  /// nil for a batch without records.
  package var lastOffset: Offset? { count == 0 ? nil : baseOffset.advanced(by: span - 1) }

  /// The offset after the last record: the base offset of the next batch.
  package var nextOffset: Offset { buffer.withUnsafeReadableBytes { TopicBatchBytes(wellFormed: $0).nextOffset } }
  /// How many offsets it takes: more than it has records where compaction has left holes.
  var span: UInt32 { buffer.withUnsafeReadableBytes { TopicBatchBytes(wellFormed: $0).span } }
}

// The fields that the producer sets.
extension TopicBatch {
  var attributes: TopicBatchAttributes { TopicBatchAttributes(rawValue: field(at: TopicBatchLayout.attributes)) }

  package var codec: TopicCodec {
    guard let codec = TopicCodec(attributes) else {
      preconditionFailure("a well-formed topic batch has an unknown codec: attributes \(attributes.rawValue)")
    }
    return codec
  }

  /// Whether the maximum timestamp, set by a leader, is that of every record.
  package var hasAppendTime: Bool { attributes.contains(.appendTime) }
  package var isTransactional: Bool { attributes.contains(.transactional) }
  /// Whether it ends a transaction instead of holding records for consumers.
  package var isControl: Bool { attributes.contains(.control) }

  /// Number of records.
  package var count: UInt32 { field(at: TopicBatchLayout.count) }

  package var firstTimestamp: Timestamp { Timestamp(milliseconds: field(at: TopicBatchLayout.firstTimestamp)) }
  /// The highest timestamp. It may be wrong or unset in a batch that an earlier release has stored.
  package var maximumTimestamp: Timestamp { Timestamp(milliseconds: field(at: TopicBatchLayout.maximumTimestamp)) }

  /// nil when the producer does not ask for its retries to be told from new batches, and for a control batch.
  package var producer: TopicProducer? {
    let id: Int64 = field(at: TopicBatchLayout.producerID)
    guard id != TopicBatchLayout.noProducer, !isControl else { return nil }
    return TopicProducer(
      id: id, epoch: field(at: TopicBatchLayout.producerEpoch), sequence: field(at: TopicBatchLayout.sequence))
  }

  /// How many bytes precede the records.
  package static var headerBytes: Int { TopicBatchLayout.payload }

  /// The producer that bytes claim which are not checked yet, and may be only a header.
  package static func claimedProducer(in bytes: ByteBuffer) -> TopicProducer? {
    guard bytes.readableBytes >= headerBytes else { return nil }
    let header = TopicBatch(wellFormed: bytes)
    let id: Int64 = header.field(at: TopicBatchLayout.producerID)
    let epoch: Int16 = header.field(at: TopicBatchLayout.producerEpoch)
    let sequence: Int32 = header.field(at: TopicBatchLayout.sequence)
    guard header.field(at: TopicBatchLayout.magic) == TopicBatchLayout.format, id >= 0, epoch >= 0, sequence >= 0 else {
      return nil
    }
    return TopicProducer(id: id, epoch: epoch, sequence: sequence)
  }

  /// Whether bytes that are not checked yet claim to be a compressed batch.
  package static func isCompressed(_ bytes: ByteBuffer) -> Bool {
    let attributes = bytes.getInteger(at: bytes.readerIndex + TopicBatchLayout.attributes, as: UInt16.self)
    return !TopicBatchAttributes(rawValue: attributes ?? 0).isDisjoint(with: .codec)
  }

  /// The records as they are stored, perhaps compressed.
  package var payload: ByteBuffer {
    let length = byteCount - TopicBatchLayout.payload
    guard let payload = buffer.getSlice(at: buffer.readerIndex + TopicBatchLayout.payload, length: length) else {
      preconditionFailure("topic batch of \(byteCount) bytes has no payload")
    }
    return payload
  }
}

extension TopicBatch {
  /// Takes one batch from the front of `source`, sharing its bytes. On an error `source` is left as it was.
  ///
  /// Checks everything but records that are compressed; see ``validateRecords(limit:)``.
  ///
  /// - Parameter mayHaveHoles: whether it may be one that compaction or a mirror has made: one that lacks records, but not
  ///   its last one unless it has none.
  /// - Parameter isVerified: whether the caller has verified another checksum that covers all these bytes.
  package init(
    decoding source: inout ByteBuffer, mayHaveHoles: Bool = false, isVerified: Bool = false
  ) throws(TopicBatchError) {
    let length = try source.withUnsafeReadableBytes { bytes throws(TopicBatchError) in
      try TopicBatchBytes(checking: bytes, mayHaveHoles: mayHaveHoles, isVerified: isVerified).byteCount
    }
    guard let buffer = source.readSlice(length: length) else {
      preconditionFailure("\(source.readableBytes) readable bytes hold no slice of \(length)")
    }
    self.init(wellFormed: buffer)
  }

  static func encodedLength(in source: ByteBuffer) throws(TopicBatchError) -> Int {
    try source.withUnsafeReadableBytes { bytes throws(TopicBatchError) in try TopicBatchBytes(header: bytes).byteCount }
  }
}

extension TopicBatch {
  /// The same records, compressed. A batch that is compressed already stays as it is.
  ///
  /// - Parameter level: in the codec's own scale; nil: its usual one. Snappy has none.
  package func compressed(with codec: TopicCodec, level: Int32? = nil) throws(TopicBatchError) -> TopicBatch {
    guard codec != .none, self.codec == .none else { return self }
    guard payload.readableBytes <= RecordBatch.maximumDecompressedBytes else {
      throw .compression(codec: codec, .tooLarge(limit: RecordBatch.maximumDecompressedBytes))
    }
    var bytes = ByteBufferAllocator().buffer(capacity: TopicBatchLayout.payload + payload.readableBytes / 2)
    bytes.writeBytes(buffer.readableBytesView.prefix(TopicBatchLayout.payload))
    codec.compress(payload, into: &bytes, level: level)
    bytes.setInteger(attributes.rawValue | UInt16(codec.rawValue), at: TopicBatchLayout.attributes)
    Self.seal(&bytes)
    return TopicBatch(wellFormed: bytes)
  }

  /// The same records, not compressed.
  ///
  /// - Parameter available: how many bytes may still be decompressed.
  package func decompressed(available: inout Int) throws(TopicBatchError) -> TopicBatch {
    guard codec != .none else { return self }
    var bytes = ByteBuffer(bytes: buffer.readableBytesView.prefix(TopicBatchLayout.payload))
    available -= bytes.writeImmutableBuffer(try recordPayload(limit: available))
    bytes.setInteger(attributes.subtracting(.codec).rawValue, at: TopicBatchLayout.attributes)
    Self.seal(&bytes)
    return TopicBatch(wellFormed: bytes)
  }

  /// The same records, all with this time in place of their own: Kafka's `LogAppendTime`. It copies the batch.
  package func withAppendTime(_ time: Timestamp) -> TopicBatch {
    var bytes = ByteBuffer(bytes: buffer.readableBytesView)
    bytes.setInteger(time.milliseconds, at: TopicBatchLayout.maximumTimestamp)
    bytes.setInteger(attributes.union(.appendTime).rawValue, at: TopicBatchLayout.attributes)
    Self.seal(&bytes)
    return TopicBatch(wellFormed: bytes)
  }

  /// Fills in what depends on all other bytes. In place: a second owner of the buffer would make a copy of it.
  static func seal(_ buffer: inout ByteBuffer) {
    buffer.setInteger(Int32(buffer.readableBytes - TopicBatchLayout.bytesBeforeLength), at: TopicBatchLayout.length)
    buffer.setInteger(checksum(of: buffer), at: TopicBatchLayout.checksum)
  }

  /// The bytes of the records, of which there are as many as the batch says.
  package func recordPayload(limit: Int = RecordBatch.maximumDecompressedBytes) throws(TopicBatchError) -> ByteBuffer {
    guard codec != .none else { return payload }
    let records = try decompressedPayload(limit: limit)
    try TopicRecords.validate(records, count: count, holes: span - count)
    return records
  }

  func decompressedPayload(limit: Int = RecordBatch.maximumDecompressedBytes) throws(TopicBatchError) -> ByteBuffer {
    do throws(PayloadError) { return try codec.decompress(payload, limit: limit) } catch {
      throw .compression(codec: codec, error)
    }
  }
}

extension TopicCodec {
  /// Kafka's clients use 6, which takes a third longer for a few percent.
  private static let gzipLevel: Int32 = 5
  /// These are the defaults of the libraries, and of Kafka's clients.
  private static let lz4Level: Int32 = 0
  private static let zstdLevel: Int32 = 3

  /// Another version of a library may write other bytes.
  fileprivate func compress(_ payload: ByteBuffer, into output: inout ByteBuffer, level: Int32?) {
    switch self {
    case .none: output.writeImmutableBuffer(payload)
    case .gzip: Gzip.compress(payload, into: &output, level: level ?? Self.gzipLevel)
    case .snappy: Snappy.compress(payload, into: &output)
    case .lz4: LZ4.compress(payload, into: &output, level: level ?? Self.lz4Level)
    case .zstd: Zstandard.compress(payload, into: &output, level: level ?? Self.zstdLevel)
    }
  }

  func decompress(_ payload: ByteBuffer, limit: Int) throws(PayloadError) -> ByteBuffer {
    switch self {
    case .none: return payload
    case .gzip:
      do throws(GzipError) { return try Gzip.decompress(payload, maximumBytes: limit) } catch {
        if case .tooLarge(let limit) = error { throw .tooLarge(limit: limit) }
        throw .invalid(error.description)
      }
    case .snappy: return try Snappy.decompress(payload, maximumBytes: limit)
    case .lz4: return try LZ4.decompress(payload, maximumBytes: limit)
    case .zstd: return try Zstandard.decompress(payload, maximumBytes: limit)
    }
  }

  /// nil for a number that Kafka has not given yet.
  init?(_ attributes: TopicBatchAttributes) {
    self.init(rawValue: UInt8(attributes.intersection(.codec).rawValue))
  }
}
