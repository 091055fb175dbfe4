package import NIOCore

/// Reads the fields of a message from bytes, which strings and records share.
package struct FieldReader: FieldCoder {
  /// A topic whose name has more than `nameBytes` may list at most `partitions` partitions.
  package struct LongNameLimit {
    let nameBytes: Int
    let partitions: Int

    package init(nameBytes: Int, partitions: Int) {
      self.nameBytes = nameBytes
      self.partitions = partitions
    }
  }

  /// Elements of all lists of one message. A byte can stand for a structure of many, so without a bound a request of the largest size would
  /// take a hundred times its size in memory. No client has that many partitions.
  package static let maximumElements = 200_000

  package let version: Int16
  package let isFlexible: Bool
  package private(set) var bytes: ByteBuffer
  var longNameLimit: LongNameLimit?
  private let elementLimit: Int
  private var elements = 0

  package init(_ bytes: ByteBuffer, version: Int16, isFlexible: Bool, elementLimit: Int = maximumElements) {
    self.bytes = bytes
    self.version = version
    self.isFlexible = isFlexible
    self.elementLimit = elementLimit
  }

  /// Messages call it through a protocol, several times for each partition. Unspecialised, each call looks up type metadata.
  @_specialize(where Value == UInt8)
  @_specialize(where Value == Int16)
  @_specialize(where Value == Int32)
  @_specialize(where Value == Int64)
  package mutating func code<Value: FixedWidthInteger>(_ value: inout Value) throws(MalformedFields) {
    // `readInteger` returns an optional, whose metadata would be looked up before the specialisation is chosen.
    let size = MemoryLayout<Value>.size
    guard bytes.readableBytes >= size else { throw incomplete() }
    let bits = bytes.withUnsafeReadableBytes { $0.prefix(size).reduce(UInt64(0)) { $0 << 8 | UInt64($1) } }
    value = Value(truncatingIfNeeded: bits)
    bytes.moveReaderIndex(forwardBy: size)
  }

  package mutating func code(_ text: inout String) throws(MalformedFields) {
    guard let read = try readText() else { throw MalformedFields("a string is null but not nullable\(place)") }
    text = read
  }

  package mutating func code(_ text: inout String?) throws(MalformedFields) { text = try readText() }

  package mutating func code(_ records: inout RecordBytes) throws(MalformedFields) {
    guard let length = try readLength(as: Int32.self) else { return records.parts = nil }
    guard let slice = bytes.readSlice(length: length) else { throw incomplete() }
    records.parts = [slice]
  }

  /// An assignment has a number for each of up to 65,536 partitions.
  @_specialize(where Element == Number<Int32>)
  package mutating func code<Element: Fields>(_ list: inout [Element]) throws(MalformedFields) {
    guard let read: [Element] = try readList() else {
      throw MalformedFields("an array is null but not nullable\(place)")
    }
    list = read
  }

  package mutating func code<Element: Fields>(_ list: inout [Element]?) throws(MalformedFields) {
    list = try readList()
  }

  package func checkTopic(named name: String, partitionCount: Int) throws(MalformedFields) {
    guard let limit = longNameLimit, partitionCount > limit.partitions, name.utf8.count > limit.nameBytes else {
      return
    }
    throw MalformedFields(
      "it names \(partitionCount) partitions, but the topic name has \(name.utf8.count) characters, "
        + "more than \(limit.nameBytes)")
  }

  package mutating func codeTags() throws(MalformedFields) {
    for _ in 0..<(try readVarint()) { _ = try readTaggedField() }
  }

  package mutating func codeTags(_ fields: inout [TaggedField]) throws(MalformedFields) {
    fields = []
    for _ in 0..<(try readVarint()) { fields.append(try readTaggedField()) }
  }

  private mutating func readTaggedField() throws(MalformedFields) -> TaggedField {
    let tag = try readVarint()
    guard let length = Int(exactly: try readVarint()), let value = bytes.readSlice(length: length) else {
      throw incomplete()
    }
    return TaggedField(tag: tag, bytes: value)
  }

  // MARK: Lengths

  /// nil: null.
  private mutating func readLength<Length: FixedWidthInteger>(as type: Length.Type) throws(MalformedFields) -> Int? {
    if isFlexible {
      let length = try readVarint()
      return length == 0 ? nil : Int(length - 1)
    }
    guard let length = bytes.readInteger(as: type) else { throw incomplete() }
    guard length >= -1 else { throw MalformedFields("a length is \(length)\(place)") }
    return length == -1 ? nil : Int(length)
  }

  private mutating func readText() throws(MalformedFields) -> String? {
    guard let length = try readLength(as: Int16.self) else { return nil }
    // A flexible version could say more, but Kafka allows no more there either.
    guard length <= Int16.max else { throw MalformedFields("a text has \(length) bytes, more than \(Int16.max)") }
    guard let slice = bytes.readSlice(length: length) else { throw incomplete() }
    // Nearly all names are ASCII, and the validating initialiser is slow.
    if slice.withUnsafeReadableBytes({ $0.allSatisfy(Unicode.ASCII.isASCII) }) { return String(buffer: slice) }
    guard let text = String(validating: slice.readableBytesView, as: UTF8.self) else {
      throw MalformedFields("a text is not UTF-8\(place)")
    }
    return text
  }

  private mutating func readList<Element: Fields>() throws(MalformedFields) -> [Element]? {
    guard let count = try readLength(as: Int32.self) else { return nil }
    // Each element takes one byte at least.
    guard count <= bytes.readableBytes else { throw incomplete() }
    elements += count
    guard elements <= elementLimit else {
      throw MalformedFields("its lists have more than \(elementLimit) elements")
    }
    var list: [Element] = []
    list.reserveCapacity(count)
    for _ in 0..<count {
      var element = Element()
      if Element.isScalar { try element.code(with: &self) } else { try code(&element) }
      list.append(element)
    }
    return list
  }

  private mutating func readVarint() throws(MalformedFields) -> UInt32 {
    var value: UInt64 = 0
    for shift in stride(from: 0, through: 28, by: 7) {
      guard let byte = bytes.readInteger(as: UInt8.self) else { throw incomplete() }
      value |= UInt64(byte & 0x7F) << UInt64(shift)
      if byte & 0x80 == 0, let value = UInt32(exactly: value) { return value }
    }
    throw MalformedFields("a varint has more than 32 bits\(place)")
  }

  private func incomplete() -> MalformedFields { MalformedFields("it ends in the middle of a field") }
  private var place: String { ", \(bytes.readableBytes) bytes before the end" }
}
