import LogFormat
import NIOCore

/// Appends to a store in whole blocks, as writes that bypass the page cache must.
///
/// A write repeats the bytes that its first block has already, and fills its last block with zeros. The kernel does the same when
/// it writes a page back, so the disk gets the same bytes either way.
struct DirectAppender {
  private let file: any File
  private let blockBytes: UInt64
  private var end: UInt64
  /// The bytes between the start of the last block and `end`.
  private var tail: ByteBuffer

  init(_ file: any File, end: FilePosition, blockBytes: Int) throws(LogError) {
    let used = end.rawValue % UInt64(blockBytes)
    tail = try file.read(at: end.rawValue - used, count: Int(used))
    guard tail.readableBytes == used else {
      throw .damaged(file: file.path, position: end, what: "it has become shorter while it was open")
    }
    (self.file, self.blockBytes, self.end) = (file.forDirectWrites(), UInt64(blockBytes), end.rawValue)
  }

  /// - Parameter zeroedEnd: the whole blocks up to here are filled with zeros too.
  mutating func append(_ buffers: [ByteBuffer], zeroingTo zeroedEnd: FilePosition) throws(LogError) {
    let next = buffers.reduce(end) { $0 + UInt64($1.readableBytes) }
    var parts = [tail] + buffers
    let nextTail = Self.suffix(of: parts, length: Int(next % blockBytes))
    var padding = Int(max(next + blockBytes - 1, zeroedEnd.rawValue) / blockBytes * blockBytes - next)
    while padding > 0 {
      var zeros = LogState.zeros
      zeros.moveWriterIndex(to: min(padding, zeros.readableBytes))
      parts.append(zeros)
      padding -= zeros.readableBytes
    }
    try file.write(parts, at: end - UInt64(tail.readableBytes))
    (end, tail) = (next, nextTail)
  }

  /// Returns a copy, because a slice would keep a whole batch in memory.
  private static func suffix(of parts: [ByteBuffer], length: Int) -> ByteBuffer {
    var suffix = ByteBufferAllocator().buffer(capacity: length)
    var skipped = parts.reduce(-length) { $0 + $1.readableBytes }
    for var part in parts {
      let count = min(skipped, part.readableBytes)
      skipped -= count
      part.moveReaderIndex(forwardBy: count)
      suffix.writeBuffer(&part)
    }
    return suffix
  }
}
