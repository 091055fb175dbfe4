import NIOCore

/// The fields that groups and transactions are encoded with.
extension ByteBuffer {
  mutating func readNumber<Value: FixedWidthInteger>() throws(TopicFormatError) -> Value {
    guard let value = readInteger(endianness: .little, as: Value.self) else { throw .incomplete }
    return value
  }

  mutating func writeList<Element>(_ list: [Element], _ write: (inout ByteBuffer, Element) -> Void) {
    writeInteger(UInt32(list.count), endianness: .little)
    for element in list { write(&self, element) }
  }

  /// The places of a list's elements, which follow.
  mutating func readCount() throws(TopicFormatError) -> Range<UInt32> { 0..<(try readNumber()) }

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

  mutating func writePlaces(_ places: [PartitionNumber: GroupTable.Place]) {
    writeInteger(UInt32(places.count), endianness: .little)
    for (partition, place) in places.sorted(by: { $0.key < $1.key }) {
      writeMultipleIntegers(partition.rawValue, place.offset, place.leaderEpoch, endianness: .little)
      writeText(place.metadata)
    }
  }

  mutating func readPlaces() throws(TopicFormatError) -> [PartitionNumber: GroupTable.Place] {
    guard let count = readInteger(endianness: .little, as: UInt32.self) else { throw .incomplete }
    var places: [PartitionNumber: GroupTable.Place] = [:]
    var last: PartitionNumber?
    for _ in 0..<count {
      guard let (number, offset, epoch) = readMultipleIntegers(endianness: .little, as: (UInt32, Int64, Int32).self)
      else { throw .incomplete }
      let partition = PartitionNumber(number)
      guard last.map({ $0 < partition }) ?? true else { throw .invalid("the places of a group are not in order") }
      last = partition
      places[partition] = .init(offset: offset, leaderEpoch: epoch, metadata: try readText())
    }
    return places
  }
}
