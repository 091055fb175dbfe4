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
