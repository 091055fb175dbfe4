/// Tells whether files are unchanged, and whether two nodes have the same: FNV-1a of their contents.
///
/// It does not withstand somebody who looks for two texts with one hash. Whoever can write the files has no need to.
package struct ContentHash: Sendable, Hashable, CustomStringConvertible {
  /// It separates files, because no UTF-8 text has this byte.
  private static let separator: UInt8 = 0xFF

  private var value: UInt64 = 0xCBF2_9CE4_8422_2325

  package init(_ files: [[UInt8]]) {
    for (number, bytes) in files.enumerated() {
      if number > 0 { add([Self.separator]) }
      add(bytes)
    }
  }

  private mutating func add(_ bytes: [UInt8]) {
    for byte in bytes { value = (value ^ UInt64(byte)) &* 0x100_0000_01B3 }
  }

  /// 16 hexadecimal digits.
  package var description: String { value.hexadecimal }
}
