package import NIOCore

/// Puts frames together from what reads bring. All frames of a connection begin with their length, a u32, which is not
/// counted: little-endian between nodes, and big-endian from clients of Kafka.
///
/// A frame that one read brought whole shares its bytes. Of any other the bytes are copied, once, into a buffer of its
/// size, so that the reads can go into the same buffer again and again.
package struct FrameAssembler {
  /// A frame's length that is not allowed.
  package struct LengthError: Error, Hashable, CustomStringConvertible {
    package var length: UInt32
    package var maximum: Int

    package var description: String { "a frame of \(length) bytes; at most \(maximum) are accepted" }
  }

  /// In bytes after the length.
  package var maximumFrameBytes: Int
  private let endianness: Endianness
  /// The bytes that were read but not consumed yet.
  private var source = ByteBuffer()
  /// The beginning of a frame.
  private var partial = ByteBuffer()

  private static let lengthBytes = 4
  /// Space that is made for a frame of which only the beginning is here, in bytes: the largest of ordinary size. A
  /// larger one grows as it comes.
  private static let maximumReserve = 2 << 20

  package init(maximumFrameBytes: Int, endianness: Endianness = .little) {
    self.maximumFrameBytes = maximumFrameBytes
    self.endianness = endianness
  }

  /// Bytes that are held for a frame that is not whole.
  package var partialBytes: Int { partial.readableBytes }
  /// Space that is made for it.
  package var partialCapacity: Int { partial.capacity }

  /// - Precondition: ``next()`` has returned nil since the last one.
  package mutating func append(_ bytes: ByteBuffer) {
    precondition(source.readableBytes == 0, "\(source.readableBytes) bytes were not looked at")
    source = bytes
  }

  /// The next whole frame, with its length.
  package mutating func next() throws(LengthError) -> ByteBuffer? {
    if partial.readableBytes == 0 {
      if let length = try frameLength(in: source), let frame = source.readSlice(length: length) { return frame }
    } else {
      fill(to: Self.lengthBytes)
      if let length = try frameLength(in: partial) {
        fill(to: length)
        if partial.readableBytes == length {
          defer { partial = ByteBuffer() }
          return partial
        }
      }
    }
    try keepRest()
    return nil
  }

  /// Returns all that was read after the last whole frame, also after a ``LengthError``.
  package mutating func takeRest() -> ByteBuffer {
    defer { (partial, source) = (ByteBuffer(), ByteBuffer()) }
    partial.writeImmutableBuffer(source)
    return partial
  }

  /// Nothing of the read is kept, or the next read could not use its buffer.
  private mutating func keepRest() throws(LengthError) {
    if let length = try frameLength(in: source) { fill(to: length) } else { fill(to: Self.lengthBytes) }
    source = ByteBuffer()
  }

  /// Moves bytes until `count` are there, or all that was read.
  private mutating func fill(to count: Int) {
    let missing = min(count - partial.readableBytes, source.readableBytes)
    guard missing > 0, let bytes = source.readSlice(length: missing) else { return }
    let capacity = max(partial.readableBytes + missing, min(count, Self.maximumReserve))
    partial.reserveCapacity(capacity)
    partial.writeImmutableBuffer(bytes)
  }

  /// With the length itself; nil when that is not there yet.
  private func frameLength(in buffer: ByteBuffer) throws(LengthError) -> Int? {
    guard let length = buffer.getInteger(at: buffer.readerIndex, endianness: endianness, as: UInt32.self) else {
      return nil
    }
    guard length <= maximumFrameBytes else { throw LengthError(length: length, maximum: maximumFrameBytes) }
    return Self.lengthBytes + Int(length)
  }
}
