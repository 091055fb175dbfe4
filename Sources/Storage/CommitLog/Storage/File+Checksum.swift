import LogFormat
import NIOCore

extension File {
  func read(at position: UInt64, count: Int, checksum: UInt32) throws(LogError) -> ByteBuffer {
    let bytes = try read(at: position, count: count)
    guard bytes.readableBytes == count, CRC32C.checksum(of: bytes) == checksum else {
      throw damaged(at: position, "\(count) bytes fail their checksum")
    }
    return bytes
  }

  func damaged(at position: UInt64, _ what: String) -> LogError {
    .damaged(file: path, position: FilePosition(position), what: what)
  }
}
