/// Names one life of a data directory: made when it is first opened, so that a known node on a fresh disk is told apart.
package struct LogIncarnation: Hashable, Sendable, CustomStringConvertible {
  package let high: UInt64
  package let low: UInt64

  package init(high: UInt64, low: UInt64) {
    self.high = high
    self.low = low
  }

  /// A random UUID (RFC 9562, version 4).
  package static func random() -> LogIncarnation {
    LogIncarnation(
      high: (UInt64.random(in: 0 ... .max) & ~0xF000) | 0x4000,
      low: (UInt64.random(in: 0 ... .max) & ~(0b11 << 62)) | (0b10 << 62))
  }

  package var description: String {
    func hex(_ value: UInt64, _ shift: UInt64, _ digits: Int) -> String {
      let text = String((value >> shift) & ((1 << (4 * UInt64(digits))) - 1), radix: 16)
      return String(repeating: "0", count: digits - text.count) + text
    }
    return [hex(high, 32, 8), hex(high, 16, 4), hex(high, 0, 4), hex(low, 48, 4), hex(low, 0, 12)].joined(
      separator: "-")
  }

  /// Starts the checksums of what is bound to this directory: bytes of a client or of another log never pass for it.
  package var checksumSeed: UInt32 {
    var words = [high.littleEndian, low.littleEndian]
    return words.withUnsafeMutableBytes { CRC32C.checksum(UnsafeRawBufferPointer($0)) }
  }
}
