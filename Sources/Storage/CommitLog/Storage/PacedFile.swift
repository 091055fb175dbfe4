import LogFormat
import NIOCore

/// Told of the bytes of each read. It may wait, and ends the reading by throwing.
package typealias ReadPace = @Sendable (Int) throws(LogError) -> Void

/// A file as a scrub reads it: slowly, from the disk instead of the page cache, and without leaving its pages there.
final class PacedFile: File {
  private let file: any File
  private let pace: ReadPace

  init(_ file: any File, _ pace: @escaping ReadPace) {
    (self.file, self.pace) = (file, pace)
    file.evict()
  }

  deinit { file.evict() }

  func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    let bytes = try file.read(at: position, count: count)
    try pace(bytes.readableBytes)
    return bytes
  }

  var path: String { file.path }
  func size() throws(LogError) -> UInt64 { try file.size() }
  func write(_ buffers: [ByteBuffer], at position: UInt64) throws(LogError) { try file.write(buffers, at: position) }
  func allocate(from start: UInt64, to end: UInt64) throws(LogError) { try file.allocate(from: start, to: end) }
  func truncate(to length: UInt64) throws(LogError) { try file.truncate(to: length) }
  func sync() throws(LogError) { try file.sync() }
  func lock() throws(LogError) -> Bool { try file.lock() }
  func map(length: Int) throws(LogError) -> any MemoryMap { try file.map(length: length) }
}
