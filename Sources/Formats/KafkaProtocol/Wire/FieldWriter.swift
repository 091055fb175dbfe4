package import NIOCore

/// Writes the fields of a message. Records are not copied: the message is several buffers then.
package struct FieldWriter: FieldCoder {
  /// A buffer of its own costs more than copying so many bytes.
  private static let leastBytesOfPart = 4096
  /// Smaller records are gathered in buffers of this size. One that kept growing would be copied each time that it doubles.
  private static let gatheredBytes = 64 << 10

  package let version: Int16
  package let isFlexible: Bool
  private var finished: [ByteBuffer] = []
  private var open: ByteBuffer
  /// How many more elements of lists it takes before it throws.
  private var elementsLeft: Int
  private(set) var hasAbsenceOrDenial = false

  package init(version: Int16, isFlexible: Bool, capacity: Int = 256, elementLimit: Int = .max) {
    elementsLeft = elementLimit
    self.version = version
    self.isFlexible = isFlexible
    open = ByteBufferAllocator().buffer(capacity: capacity)
  }

  /// Gives the buffers away, so that a change to one does not copy it.
  package mutating func finish() -> [ByteBuffer] {
    finished.append(exchange(&open, with: ByteBuffer()))
    return exchange(&finished, with: [])
  }

  /// Messages call it through a protocol, several times for each partition. Unspecialised, each call looks up type metadata.
  @_specialize(where Value == UInt8)
  @_specialize(where Value == Int16)
  @_specialize(where Value == Int32)
  @_specialize(where Value == Int64)
  package mutating func code<Value: FixedWidthInteger>(_ value: inout Value) { open.writeInteger(value) }

  package mutating func code(_ text: inout String) { write(text) }

  package mutating func code(_ text: inout String?) {
    if let text { write(text) } else { writeLength(nil, as: Int16.self) }
  }

  private mutating func write(_ text: String) {
    // No text of ours is as long: names, hosts, and reasons in a sentence.
    let text =
      text.utf8.count <= Int(Int16.max) ? text : String(decoding: text.utf8.prefix(Int(Int16.max) - 3), as: UTF8.self)
    writeLength(text.utf8.count, as: Int16.self)
    open.writeString(text)
  }

  package mutating func code(_ records: inout RecordBytes) {
    guard let parts = records.parts else { return writeLength(nil, as: Int32.self) }
    writeLength(records.byteCount, as: Int32.self)
    for part in parts {
      if part.readableBytes < Self.leastBytesOfPart {
        if open.readableBytes + part.readableBytes > Self.gatheredBytes {
          finished.append(exchange(&open, with: ByteBufferAllocator().buffer(capacity: Self.gatheredBytes)))
        }
        open.writeImmutableBuffer(part)
      } else {
        if open.readableBytes > 0 { finished.append(open) }
        finished.append(part)
        open = ByteBuffer()
      }
    }
  }

  /// An assignment has a number for each of up to 65,536 partitions.
  @_specialize(where Element == Number<Int32>)
  package mutating func code<Element: Fields>(_ list: inout [Element]) throws(MalformedFields) {
    elementsLeft -= list.count
    guard elementsLeft >= 0 else { throw MalformedFields("its lists have too many elements") }
    writeLength(list.count, as: Int32.self)
    for var element in list {
      if Element.isScalar { try element.code(with: &self) } else { try code(&element) }
    }
  }

  package mutating func code<Element: Fields>(_ list: inout [Element]?) throws(MalformedFields) {
    guard var present = list else { return writeLength(nil, as: Int32.self) }
    try code(&present)
  }

  package mutating func noteAbsenceOrDenial() { hasAbsenceOrDenial = true }

  package func checkTopic(named name: String, partitionCount: Int) {}

  package mutating func codeTags() { open.writeInteger(UInt8(0)) }

  package mutating func codeTags(_ fields: inout [TaggedField]) {
    writeVarint(UInt32(fields.count))
    for field in fields {
      writeVarint(field.tag)
      writeVarint(UInt32(field.bytes.readableBytes))
      open.writeImmutableBuffer(field.bytes)
    }
  }

  /// - Parameter length: nil: null.
  private mutating func writeLength<Length: FixedWidthInteger>(_ length: Int?, as type: Length.Type) {
    guard isFlexible else {
      open.writeInteger(length.map { Length($0) } ?? -1)
      return
    }
    writeVarint(length.map { UInt32($0) + 1 } ?? 0)
  }

  private mutating func writeVarint(_ value: UInt32) {
    var rest = value
    while rest > 0x7F {
      open.writeInteger(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    open.writeInteger(UInt8(rest))
  }
}
