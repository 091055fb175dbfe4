import LogFormat
package import NIOCore

/// The fields that groups and transactions are encoded with.
extension ByteBuffer {
  @specialized(where Value == UInt32) @specialized(where Value == UInt64)
  package mutating func readNumber<Value: FixedWidthInteger>() throws(TopicFormatError) -> Value {
    guard let value = readInteger(endianness: .little, as: Value.self) else { throw .incomplete }
    return value
  }

  package mutating func writeList<Element>(_ list: [Element], _ write: (inout ByteBuffer, Element) -> Void) {
    writeInteger(UInt32(list.count), endianness: .little)
    for element in list { write(&self, element) }
  }

  /// The indexes of a list's elements, which follow.
  package mutating func readCount() throws(TopicFormatError) -> Range<UInt32> { 0..<(try readNumber()) }

  mutating func writeText(_ text: String) {
    precondition(text.utf8.count <= Int(UInt16.max), "a text of \(text.utf8.count) bytes")
    writeInteger(UInt16(text.utf8.count), endianness: .little)
    writeString(text)
  }

  mutating func readText() throws(TopicFormatError) -> String {
    guard let length = readInteger(endianness: .little, as: UInt16.self), let bytes = readSlice(length: Int(length))
    else { throw .incomplete }
    guard let text = String(validating: bytes.readableBytesView, as: UTF8.self) else {
      throw .invalid("a text is not UTF-8")
    }
    return text
  }

  mutating func writeBytes32(_ bytes: ByteBuffer) {
    writeInteger(UInt32(bytes.readableBytes), endianness: .little)
    writeImmutableBuffer(bytes)
  }

  /// A copy: a slice would keep all the bytes alive that were read with it.
  mutating func readBytes32() throws(TopicFormatError) -> ByteBuffer {
    guard let length = readInteger(endianness: .little, as: UInt32.self), let bytes = readSlice(length: Int(length))
    else { throw .incomplete }
    return ByteBuffer(bytes: bytes.readableBytesView)
  }

  mutating func writeOffsets(_ offsets: [PartitionNumber: CommittedOffset]) {
    writeInteger(UInt32(offsets.count), endianness: .little)
    for (partition, committed) in offsets.sorted(by: { $0.key < $1.key }) {
      writeMultipleIntegers(partition.rawValue, committed.offset, committed.leaderEpoch, endianness: .little)
      writeText(committed.metadata)
    }
  }

  mutating func readOffsets() throws(TopicFormatError) -> [PartitionNumber: CommittedOffset] {
    guard let count = readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
    var offsets: [PartitionNumber: CommittedOffset] = [:]
    var last: PartitionNumber?
    for _ in 0..<count {
      guard let (number, offset, epoch) = readMultipleIntegers(endianness: .little, as: (UInt32, Int64, Int32).self)
      else { throw .incomplete }
      let partition = PartitionNumber(number)
      guard last.map({ $0 < partition }) ?? true else { throw .invalid("the offsets of a group are not in order") }
      last = partition
      offsets[partition] = .init(offset: offset, leaderEpoch: epoch, metadata: try readText())
    }
    return offsets
  }
}
