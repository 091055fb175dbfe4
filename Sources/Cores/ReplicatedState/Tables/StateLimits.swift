import LogFormat
package import NIOCore

/// How large the replicated tables may grow. They decide what an entry does, so they are in the log themselves.
///
/// A limit below what is in use refuses growth, and forgets nothing.
package struct StateLimits: Hashable, Sendable {
  /// The maximum number of pairs of idempotent producer and partition.
  package var producerPairs: Int
  /// The maximum encoded size of all consumer groups.
  package var groupBytes: Int
  /// The maximum encoded size of the state of all transactional IDs.
  package var transactionBytes: Int

  package init(producerPairs: Int, groupBytes: Int, transactionBytes: Int) {
    (self.producerPairs, self.groupBytes, self.transactionBytes) = (producerPairs, groupBytes, transactionBytes)
  }

  /// Fixed in a cluster of version 2, and the least that can be set: about 100,000 offsets and 40,000 transactional IDs.
  package static let version2 = StateLimits(producerPairs: 65_536, groupBytes: 4 << 20, transactionBytes: 4 << 20)
  /// From the entry that begins version 3. 500 producers can each write to 400 partitions.
  package static let standard = StateLimits(producerPairs: 262_144, groupBytes: 32 << 20, transactionBytes: 16 << 20)
  /// A new member gets all tables in one message, and every member holds them in memory three times.
  package static let largest = StateLimits(producerPairs: 2 << 20, groupBytes: 128 << 20, transactionBytes: 64 << 20)

  /// Why these cannot be set; nil: they can.
  package var problem: String? {
    let fields: [(String, KeyPath<StateLimits, Int>)] = [
      ("producer pairs", \.producerPairs), ("bytes of groups", \.groupBytes),
      ("bytes of transactions", \.transactionBytes),
    ]
    for (name, field) in fields {
      let (value, least, most) = (self[keyPath: field], Self.version2[keyPath: field], Self.largest[keyPath: field])
      guard least...most ~= value else { return "the limit on \(name) cannot be \(value): choose \(least) to \(most)" }
    }
    return nil
  }

  // MARK: Encoding

  private static let version: UInt8 = 1
  static let encodedBytes = 1 + 3 * 4

  package func encoded() -> ByteBuffer {
    var buffer = ByteBuffer(integer: Self.version)
    for value in [producerPairs, groupBytes, transactionBytes] {
      buffer.writeInteger(UInt32(clamping: value), endianness: .little)
    }
    return buffer
  }

  package init(decoding source: ByteBuffer) throws(TopicFormatError) {
    var buffer = source
    let version: UInt8 = try buffer.readNumber()
    guard version == Self.version else { throw .unknownVersion(version) }
    producerPairs = Int(try buffer.readNumber() as UInt32)
    groupBytes = Int(try buffer.readNumber() as UInt32)
    transactionBytes = Int(try buffer.readNumber() as UInt32)
    if let problem { throw .invalid(problem) }
    guard buffer.readableBytes == 0 else { throw .trailingBytes(buffer.readableBytes) }
  }
}
