import CZlib
package import NIOCore

/// The checksum of gzip, of Kafka's older messages and of memberlist's packets (IEEE 802.3).
package enum CRC32 {
  package static func checksum(_ buffer: ByteBuffer) -> UInt32 { buffer.withUnsafeReadableBytes(checksum(of:)) }

  package static func checksum(_ bytes: ArraySlice<UInt8>) -> UInt32 { bytes.withUnsafeBytes(checksum(of:)) }

  private static func checksum(of bytes: UnsafeRawBufferPointer) -> UInt32 {
    UInt32(crc32(0, bytes.bindMemory(to: UInt8.self).baseAddress, UInt32(bytes.count)))
  }
}
