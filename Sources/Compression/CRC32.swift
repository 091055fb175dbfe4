import CZlib
package import NIOCore

/// The checksum of gzip and of Kafka's older messages (IEEE 802.3).
package enum CRC32 {
  package static func checksum(_ buffer: ByteBuffer) -> UInt32 {
    buffer.withUnsafeReadableBytes { UInt32(crc32(0, $0.bindMemory(to: UInt8.self).baseAddress, UInt32($0.count))) }
  }
}
