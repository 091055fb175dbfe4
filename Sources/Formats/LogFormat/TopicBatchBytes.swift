/// Borrowed bytes that begin with the header of a topic batch. A ``TopicBatch`` shares a buffer, and for small batches counting
/// its references costs more than checking them.
struct TopicBatchBytes {
  let bytes: UnsafeRawBufferPointer

  /// Takes bytes that are known to begin with a header.
  init(wellFormed bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

  /// Checks the format and the length in the header. The records need not be there.
  init(header bytes: UnsafeRawBufferPointer) throws(TopicBatchError) {
    if bytes.count > TopicBatchLayout.magic, bytes[TopicBatchLayout.magic] != TopicBatchLayout.format {
      throw .notABatch(magic: bytes[TopicBatchLayout.magic])
    }
    guard bytes.count >= TopicBatchLayout.payload else {
      throw .incomplete(needed: TopicBatchLayout.payload, available: bytes.count)
    }
    self.bytes = bytes
    guard byteCount >= TopicBatchLayout.payload, byteCount <= BatchLayout.maximumBodyBytes else {
      throw .length(field(at: TopicBatchLayout.length))
    }
  }

  /// Checks the batch at the front of `bytes`: see ``TopicBatch/init(decoding:mayHaveHoles:isVerified:)``.
  init(checking bytes: UnsafeRawBufferPointer, mayHaveHoles: Bool, isVerified: Bool) throws(TopicBatchError) {
    let length = try Self(header: bytes).byteCount
    guard bytes.count >= length else { throw .incomplete(needed: length, available: bytes.count) }
    self.bytes = UnsafeRawBufferPointer(rebasing: bytes[..<length])
    if !isVerified { try verifyChecksum() }
    try validate(mayHaveHoles: mayHaveHoles)
  }

  @inline(__always)
  func field<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int, as type: T.Type = T.self) -> T {
    precondition(offset + MemoryLayout<T>.size <= bytes.count, "the topic batch ends before a field of its header")
    return T(bigEndian: bytes.loadUnaligned(fromByteOffset: offset, as: type))
  }

  var byteCount: Int { TopicBatchLayout.bytesBeforeLength + Int(field(at: TopicBatchLayout.length, as: Int32.self)) }
  var baseOffset: Offset { Offset(field(at: TopicBatchLayout.baseOffset)) }
  var span: UInt32 { field(at: TopicBatchLayout.lastOffsetDelta, as: UInt32.self) &+ 1 }
  var nextOffset: Offset { baseOffset.advanced(by: span) }
  var count: UInt32 { field(at: TopicBatchLayout.count) }
  var attributes: TopicBatchAttributes { TopicBatchAttributes(rawValue: field(at: TopicBatchLayout.attributes)) }

  var checksum: UInt32 { CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[TopicBatchLayout.attributes...])) }

  private func verifyChecksum() throws(TopicBatchError) {
    let expected: UInt32 = field(at: TopicBatchLayout.checksum)
    let found = checksum
    guard expected == found else { throw .checksum(expected: expected, found: found) }
  }

  private func validate(mayHaveHoles: Bool) throws(TopicBatchError) {
    guard let codec = TopicCodec(attributes), attributes.isSubset(of: .known) else {
      throw .attributes(attributes.rawValue)
    }
    let count: Int32 = field(at: TopicBatchLayout.count)
    let lastOffsetDelta: Int32 = field(at: TopicBatchLayout.lastOffsetDelta)
    let hasHoles = mayHaveHoles && lastOffsetDelta >= count && (count > 0 || codec == .none)
    guard count >= 0, lastOffsetDelta == count - 1 || hasHoles else {
      throw .count(count, lastOffsetDelta: lastOffsetDelta)
    }
    try validateProducer()
    let baseOffset: Int64 = field(at: TopicBatchLayout.baseOffset)
    guard baseOffset >= 0, baseOffset <= .max - Int64(span) else { throw .baseOffset(baseOffset, count: count) }
    if codec == .none {
      let payload = UnsafeRawBufferPointer(rebasing: bytes[TopicBatchLayout.payload...])
      try TopicRecords.validate(payload, count: self.count, holes: span - self.count)
    }
  }

  private func validateProducer() throws(TopicBatchError) {
    let id: Int64 = field(at: TopicBatchLayout.producerID)
    // Epoch and sequence mean nothing then, and clients disagree on them: some write -1 and some 0.
    guard id != TopicBatchLayout.noProducer else { return }
    let epoch: Int16 = field(at: TopicBatchLayout.producerEpoch)
    let sequence: Int32 = field(at: TopicBatchLayout.sequence)
    guard id >= 0, epoch >= 0, sequence >= 0 || attributes.contains(.control) else {
      throw .producer(id: id, epoch: epoch, sequence: sequence)
    }
  }
}
