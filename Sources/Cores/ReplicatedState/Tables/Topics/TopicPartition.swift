package import LogFormat
package import NIOCore

/// The state of a partition that is known without reading its records.
package struct TopicPartition: Hashable, Sendable {
  /// Records before it are kept no longer.
  package internal(set) var startOffset = Offset(0)
  /// That the next record gets.
  package internal(set) var nextOffset = Offset(0)
  /// The total size of all batches ever appended: the difference between two checkpoints was appended between them.
  package internal(set) var bytes: UInt64 = 0
  // The last one, so that there is space behind it: a row of the table has 32 bytes in memory too.
  package let number: PartitionNumber

  init(_ number: PartitionNumber) {
    self.number = number
  }

  // MARK: Encoding

  package static let encodedBytes = 32

  func encode(into buffer: inout ByteBuffer) {
    buffer.writeMultipleIntegers(
      number.rawValue, UInt32(0), startOffset.rawValue, nextOffset.rawValue, bytes, endianness: .little)
  }

  /// The partition of one row, which is read from the table or by itself.
  package init(from buffer: inout ByteBuffer) throws(TopicFormatError) {
    guard
      let (number, flags, start, next, bytes) = buffer.readMultipleIntegers(
        endianness: .little, as: (UInt32, UInt32, UInt64, UInt64, UInt64).self)
    else { throw .incomplete }
    guard flags == 0 else { throw .unknownFlags(flags, of: PartitionNumber(number)) }
    guard start <= next else { throw .invalid("partition number \(number) starts at \(start) and ends at \(next)") }
    self.init(PartitionNumber(number))
    startOffset = Offset(start)
    nextOffset = Offset(next)
    self.bytes = bytes
  }
}
