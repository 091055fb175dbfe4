package import NIOCore

/// Joins small DATA frames of one stream that follow each other in a read. Clients send a frame for each streamed message, and HTTP/2's
/// handler takes as long for a frame as the rest of the server for a record. Neither gRPC nor flow control cares where DATA frames end.
package enum DataFrameJoiner {
  /// Copying a larger payload costs more than its frame does.
  private static let copyLimit = 2 << 10
  /// The largest payload that every setting allows (RFC 9113, 4.2).
  private static let joinedLimit = 16 << 10

  /// - Parameter start: where in the readable bytes a frame begins. What is before it stays as it is, and so does a last frame that
  ///   is not whole.
  package static func join(_ buffer: ByteBuffer, from start: Int) -> ByteBuffer {
    buffer.withUnsafeReadableBytes { bytes in
      var joined = ByteBuffer()
      var (position, copied) = (start, 0)
      while let frame = Frame(in: bytes, at: position) {
        let (end, length) = run(from: frame, in: bytes)
        defer { position = end }
        guard end > frame.end else { continue }
        joined.reserveCapacity(bytes.count)
        joined.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[copied..<position]))
        joined.writeMultipleIntegers(UInt32(length) << 8, UInt8(0), frame.stream)
        while position < end, let part = Frame(in: bytes, at: position) {
          joined.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[position + FrameHeader.bytes..<part.end]))
          position = part.end
        }
        copied = end
      }
      guard copied > 0 else { return buffer }
      joined.writeBytes(UnsafeRawBufferPointer(rebasing: bytes[copied...]))
      return joined
    }
  }

  /// Where the frames that can be joined with `first` end, and the length of all their payloads.
  private static func run(from first: Frame, in bytes: UnsafeRawBufferPointer) -> (end: Int, length: Int) {
    var (end, length) = (first.end, first.length)
    while first.isJoinable, let next = Frame(in: bytes, at: end), next.isJoinable, next.stream == first.stream,
      length + next.length <= joinedLimit
    {
      (end, length) = (next.end, length + next.length)
    }
    return (end, length)
  }

  private struct Frame {
    let length: Int
    let end: Int
    let stream: UInt32
    let isJoinable: Bool

    /// nil unless it is whole.
    init?(in bytes: UnsafeRawBufferPointer, at position: Int) {
      guard position + FrameHeader.bytes <= bytes.count else { return nil }
      let header = FrameHeader(bytes.loadUnaligned(fromByteOffset: position, as: UInt64.self).bigEndian >> 24)
      (length, end) = (header.length, position + FrameHeader.bytes + header.length)
      guard end <= bytes.count else { return nil }
      stream = bytes.loadUnaligned(fromByteOffset: position + 5, as: UInt32.self).bigEndian
      isJoinable = header.kind == .data && header.flags == 0 && (1...copyLimit).contains(length)
    }
  }
}
