import Glibc
import NIOCore

/// Bytes that are not on the disk, for code that reads a ``File``.
protocol ReadOnlyFile: File {}

extension ReadOnlyFile {
  private var refusal: LogError { .io(operation: "change", file: path, errno: EROFS) }

  func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError) { throw refusal }
  func allocate(from start: UInt64, to end: UInt64) throws(LogError) { throw refusal }
  func truncate(to length: UInt64) throws(LogError) { throw refusal }
  func sync() throws(LogError) { throw refusal }
  func lock() throws(LogError) -> Bool { throw refusal }
  func map(length: Int) throws(LogError) -> any MemoryMap { throw refusal }
}

/// A file in memory, or the end of one.
final class MemoryFile: ReadOnlyFile {
  let path: String
  private let tail: ByteBuffer
  private let length: UInt64

  /// - Parameter size: of the whole file; nil: `tail` is all of it.
  init(_ path: String, _ tail: ByteBuffer, size: UInt64? = nil) {
    (self.path, self.tail, length) = (path, tail, size ?? UInt64(tail.readableBytes))
  }

  func size() -> UInt64 { length }

  func read(at position: UInt64, count: Int) -> ByteBuffer {
    tail.getSlice(at: tail.writerIndex - Int(clamping: length - position), length: count) ?? ByteBuffer()
  }
}
