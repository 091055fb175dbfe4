/// Chooses the partition for a key as Kafka's Java client does, so that all programs send a key to the same partition.
package enum Partitioner {
  /// - Returns: an index in the topic, from 0 up to but not including `count`.
  package static func index(of key: UnsafeRawBufferPointer, among count: Int) -> Int {
    Int(murmur2(key) & 0x7FFF_FFFF) % count
  }

  package static func index(of key: [UInt8], among count: Int) -> Int {
    key.withUnsafeBytes { index(of: $0, among: count) }
  }

  /// MurmurHash2 (Appleby) of 32 bits with the seed that Kafka's Java client uses.
  static func murmur2(_ bytes: UnsafeRawBufferPointer) -> UInt32 {
    let multiplier: UInt32 = 0x5BD1_E995
    var hash = 0x9747_B28C ^ UInt32(truncatingIfNeeded: bytes.count)
    let tail = bytes.count & ~3
    for position in stride(from: 0, to: tail, by: 4) {
      var word = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self)) &* multiplier
      word ^= word >> 24
      hash = (hash &* multiplier) ^ (word &* multiplier)
    }
    if tail < bytes.count {
      for position in tail..<bytes.count { hash ^= UInt32(bytes[position]) << (8 * UInt32(position - tail)) }
      hash = hash &* multiplier
    }
    hash = (hash ^ (hash >> 13)) &* multiplier
    return hash ^ (hash >> 15)
  }
}
