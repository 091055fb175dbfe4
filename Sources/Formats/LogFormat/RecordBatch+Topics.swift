package import NIOCore

/// Entries of version 2: batches of partitions, as many as one turn has, so that all of them cost one entry and one sync.
extension RecordBatch {
  /// An entry of these batches; not yet stamped.
  ///
  /// - Parameters:
  ///   - baseOffsets: of each batch; nil: those that they have. They are written into the entry, for a batch may share its bytes with
  ///     what came from a socket, and would be copied for it.
  ///   - encodedChanges: of the replicated tables. They need cluster version 3.
  ///   - isCopied: whether the batches come from another cluster, which needs that version too.
  package init(
    topics batches: [(partition: PartitionNumber, batch: TopicBatch)], baseOffsets: [Offset]? = nil,
    encodedChanges: ByteBuffer? = nil, isCopied: Bool = false
  ) {
    let bytes = batches.reduce(0) { $0 + BatchLayout.stampBytes + $1.batch.byteCount }
    var buffer = Self.version2(capacity: bytes)
    for (number, (partition, batch)) in batches.enumerated() {
      buffer.writeMultipleIntegers(UInt32(0), partition.rawValue, endianness: .little)
      let start = buffer.writerIndex
      buffer.writeImmutableBuffer(batch.buffer)
      guard let offset = baseOffsets?[number] else { continue }
      precondition(
        offset.rawValue <= UInt64(Int64.max) - UInt64(batch.count),
        "no offsets are left for \(batch.count) records from \(offset)")
      buffer.setInteger(offset.rawValue, at: start + TopicBatchLayout.baseOffset)
    }
    if let encodedChanges {
      let length = buffer.writeImmutableBuffer(encodedChanges)
      buffer.setInteger(UInt32(length), at: BatchLayout.changesLength, endianness: .little)
    }
    self.init(completing: &buffer, BatchAttributes(isCopied: isCopied), number: UInt32(batches.count))
  }

  /// An entry that begins a version of the cluster; not yet stamped.
  package init(clusterVersion: ClusterVersion) {
    var buffer = Self.version2(capacity: 0)
    self.init(completing: &buffer, BatchAttributes(kind: .clusterVersion), number: clusterVersion.rawValue)
    self.buffer.setInteger(BatchLayout.magic(beginning: clusterVersion), at: 0, endianness: .little)
  }

  private static func version2(capacity: Int) -> ByteBuffer {
    var buffer = ByteBufferAllocator().buffer(capacity: BatchLayout.topicsPayload + capacity)
    buffer.writeRepeatingByte(0, count: BatchLayout.topicsPayload)
    return buffer
  }

  private init(completing buffer: inout ByteBuffer, _ attributes: BatchAttributes, number: UInt32) {
    let changesLength = Int(buffer.getInteger(at: BatchLayout.changesLength, endianness: .little, as: UInt32.self) ?? 0)
    buffer.setInteger(
      changesLength > 0 ? BatchLayout.changesMagic : BatchLayout.topicsMagic, at: 0, endianness: .little)
    buffer.setInteger(
      UInt32(buffer.readableBytes - BatchLayout.headerBytes), at: BatchLayout.bodyLength, endianness: .little)
    buffer.setInteger(attributes.rawValue, at: BatchLayout.attributes, endianness: .little)
    buffer.setInteger(number, at: BatchLayout.number, endianness: .little)
    buffer.setInteger(
      Self.topicsChecksum(of: buffer, changesLength: changesLength), at: BatchLayout.bodyChecksum, endianness: .little)
    buffer.setInteger(Self.headerChecksum(of: buffer), at: BatchLayout.headerChecksum, endianness: .little)
    self.init(wellFormed: buffer)
  }

  /// Whether the entry has format version 2 or later.
  package var hasTopicLayout: Bool { field(at: 0, as: UInt32.self) != BatchLayout.magic }

  /// Whether changes follow its batches, which makes it an entry of version 3.
  package var holdsChanges: Bool { field(at: 0, as: UInt32.self) == BatchLayout.changesMagic }

  private var changesLength: Int { holdsChanges ? Int(field(at: BatchLayout.changesLength, as: UInt32.self)) : 0 }

  /// The encoded state changes that follow the entry's batches; empty in an entry of version 2.
  package var encodedChanges: ByteBuffer {
    var bytes = buffer
    bytes.moveReaderIndex(forwardBy: byteCount - changesLength)
    return bytes
  }

  /// Whether it has batches of partitions.
  package var holdsTopics: Bool { hasTopicLayout && kind == .records }

  /// The version that begins with this entry; nil for an entry of another kind.
  package var clusterVersion: ClusterVersion? {
    kind == .clusterVersion ? ClusterVersion(rawValue: field(at: BatchLayout.number)) : nil
  }

  /// The batches of partitions; none in an entry of another kind.
  package var topicParts: TopicParts { TopicParts(of: self) }

  /// The partition of each of them, without a slice for each.
  package var partitions: [PartitionNumber] {
    buffer.withUnsafeReadableBytes { bytes in
      var position = BatchLayout.topicsPayload
      return (0..<topicPartCount).map { _ in
        let part = UnsafeRawBufferPointer(rebasing: bytes[position...])
        position += TopicParts.length(of: part)
        return PartitionNumber(part.loadUnaligned(fromByteOffset: 4, as: UInt32.self).littleEndian)
      }
    }
  }

  /// The least that a batch takes in an entry, in bytes.
  package static var topicOverheadBytes: Int { BatchLayout.stampBytes + TopicBatchLayout.payload }

  package var topicPartCount: Int { holdsTopics ? Int(field(at: BatchLayout.number, as: UInt32.self)) : 0 }

  /// Writes the leader's term into each batch, and a checksum of the bytes that Kafka's own does not cover.
  mutating func stampTopics(_ term: Term) {
    let (epoch, end) = (TopicBatch.epoch(of: term).bigEndian, byteCount - changesLength)
    buffer.withUnsafeMutableReadableBytes { bytes in
      var position = BatchLayout.topicsPayload
      while position < end {
        let part = UnsafeMutableRawBufferPointer(rebasing: bytes[position...])
        part.storeBytes(
          of: epoch, toByteOffset: BatchLayout.stampBytes + TopicBatchLayout.leaderEpoch, as: Int32.self)
        let checksum = TopicParts.checksum(of: UnsafeRawBufferPointer(part))
        part.storeBytes(of: checksum.littleEndian, as: UInt32.self)
        position += TopicParts.length(of: UnsafeRawBufferPointer(part))
      }
    }
  }

  /// The checksum of the body without its batches, which have checksums of their own.
  private static func topicsChecksum(of buffer: ByteBuffer, changesLength: Int) -> UInt32 {
    buffer.withUnsafeReadableBytes { bytes in
      let prefix = CRC32C.checksum(
        UnsafeRawBufferPointer(rebasing: bytes[BatchLayout.headerBytes..<BatchLayout.topicsPayload]))
      guard changesLength > 0 else { return prefix }
      return CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes.suffix(changesLength)), continuing: prefix)
    }
  }

  func validateTopics() throws(BatchError) {
    guard changesLength <= payload.readableBytes, !holdsChanges || changesLength > 0 else { throw .malformedTopicEntry }
    let found = Self.topicsChecksum(of: buffer, changesLength: changesLength)
    guard bodyChecksum == found else { throw .bodyChecksum(expected: bodyChecksum, found: found) }
    let rawAttributes: UInt16 = field(at: BatchLayout.attributes)
    guard let attributes = BatchAttributes(rawValue: rawAttributes), attributes.codec == .none else {
      throw .attributes(rawAttributes)
    }
    guard index.rawValue < .max, count == 0 else { throw .malformedTopicEntry }
    // No checksum covers the magic number.
    let magic: UInt32 = field(at: 0)
    let magicOfRecords = holdsChanges ? BatchLayout.changesMagic : BatchLayout.topicsMagic
    guard magic == clusterVersion.map(BatchLayout.magic(beginning:)) ?? magicOfRecords else {
      throw .malformedTopicEntry
    }
    guard attributes.kind == .records else {
      guard attributes.kind == .clusterVersion, payload.readableBytes == 0, !attributes.isCopied else {
        throw .malformedTopicEntry
      }
      return
    }
    let number: UInt32 = field(at: BatchLayout.number)
    let rest = try buffer.withUnsafeReadableBytes { bytes throws(BatchError) in
      var position = BatchLayout.topicsPayload
      for _ in 0..<number {
        position += try TopicParts.check(UnsafeRawBufferPointer(rebasing: bytes[position...]), at: position).length
      }
      return bytes.count - position
    }
    guard rest == changesLength else {
      throw rest > changesLength ? .trailingBytes(rest - changesLength) : .malformedTopicEntry
    }
  }
}

/// The batches of an entry of version 2 in order, as slices of its bytes.
package struct TopicParts: Sequence, Sendable {
  package struct Part: Hashable, Sendable {
    package let partition: PartitionNumber
    package let batch: TopicBatch
    /// Where its stamp begins, in bytes from the start of the entry.
    package let position: Int

    fileprivate init(partition: PartitionNumber, batch: TopicBatch, position: Int) {
      self.partition = partition
      self.batch = batch
      self.position = position
    }

    /// Takes a stamp and its batch from the front of `source` and checks both.
    package init(decoding source: inout ByteBuffer, at position: Int) throws(BatchError) {
      let (partition, length) = try source.withUnsafeReadableBytes { bytes throws(BatchError) in
        try TopicParts.check(bytes, at: position)
      }
      source.moveReaderIndex(forwardBy: BatchLayout.stampBytes)
      guard let batch = source.readSlice(length: length - BatchLayout.stampBytes) else {
        preconditionFailure("\(source.readableBytes) readable bytes hold no batch of \(length)")
      }
      self.init(partition: partition, batch: TopicBatch(wellFormed: batch), position: position)
    }
  }

  private let buffer: ByteBuffer
  /// 0 for an entry without such batches.
  private let count: UInt32

  fileprivate init(of entry: RecordBatch) {
    buffer = entry.buffer
    count = entry.holdsTopics ? entry.field(at: BatchLayout.number) : 0
  }

  package func makeIterator() -> Iterator { Iterator(buffer: buffer, remaining: count) }

  package struct Iterator: IteratorProtocol {
    fileprivate let buffer: ByteBuffer
    fileprivate var remaining: UInt32
    private var position = BatchLayout.topicsPayload

    fileprivate init(buffer: ByteBuffer, remaining: UInt32) {
      self.buffer = buffer
      self.remaining = remaining
    }

    package mutating func next() -> Part? {
      guard remaining > 0 else { return nil }
      remaining -= 1
      let start = buffer.readerIndex + position
      guard let number = buffer.getInteger(at: start + 4, endianness: .little, as: UInt32.self),
        let length = buffer.getInteger(
          at: start + BatchLayout.stampBytes + TopicBatchLayout.length, as: UInt32.self),
        let batch = buffer.getSlice(
          at: start + BatchLayout.stampBytes, length: TopicBatchLayout.bytesBeforeLength + Int(length))
      else { preconditionFailure("a checked entry of \(buffer.readableBytes) bytes has no batch at \(position)") }
      defer { position += BatchLayout.stampBytes + batch.readableBytes }
      return Part(partition: PartitionNumber(number), batch: TopicBatch(wellFormed: batch), position: position)
    }
  }

  /// Checks the stamp at the front of `part` and the batch after it, and returns their length.
  static func check(
    _ part: UnsafeRawBufferPointer, at position: Int
  ) throws(BatchError) -> (partition: PartitionNumber, length: Int) {
    guard let partition = partition(stampedIn: part) else { throw .stampChecksum(position: position) }
    let bytes = UnsafeRawBufferPointer(rebasing: part[BatchLayout.stampBytes...])
    do throws(TopicBatchError) {
      let batch = try TopicBatchBytes(checking: bytes, mayHaveHoles: true, isVerified: false)
      return (partition, BatchLayout.stampBytes + batch.byteCount)
    } catch { throw .topicBatch(position: position, error) }
  }

  /// nil unless `part` begins with a valid stamp and a header.
  static func partition(stampedIn part: UnsafeRawBufferPointer) -> PartitionNumber? {
    guard part.count >= RecordBatch.topicOverheadBytes,
      part.loadUnaligned(as: UInt32.self).littleEndian == checksum(of: part)
    else { return nil }
    return PartitionNumber(part.loadUnaligned(fromByteOffset: 4, as: UInt32.self).littleEndian)
  }

  /// The checksum of the partition's number and the first bytes of its batch, which the leader writes: Kafka's own
  /// checksum covers the rest.
  static func checksum(of part: UnsafeRawBufferPointer) -> UInt32 {
    CRC32C.checksum(UnsafeRawBufferPointer(rebasing: part[4..<BatchLayout.stampBytes + TopicBatchLayout.attributes]))
  }

  /// The length of a stamp and the batch after it. `part` must extend at least through the batch's header.
  package static func length(of part: UnsafeRawBufferPointer) -> Int {
    let length = part.loadUnaligned(fromByteOffset: BatchLayout.stampBytes + TopicBatchLayout.length, as: UInt32.self)
    return BatchLayout.stampBytes + TopicBatchLayout.bytesBeforeLength + Int(length.bigEndian)
  }
}
