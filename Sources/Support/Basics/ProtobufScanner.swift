@usableFromInline
package enum ProtobufField<Bytes> {
  case varint(number: Int, UInt64)
  /// A string, bytes or an embedded message.
  case bytes(number: Int, Bytes)
  /// A fixed-width number, of no use to any message read here.
  case skipped(number: Int)
}

/// Finds the fields of one protobuf message as ranges of a buffer's readable bytes. Unlike a slice, a range needs no reference counting, which
/// would otherwise be most of the work for a record.
///
/// The wire format: protobuf.dev/programming-guides/encoding.
@usableFromInline
package struct ProtobufScanner {
  @usableFromInline var position: Int
  @usableFromInline let end: Int

  @inlinable
  package init(_ message: Range<Int>) {
    position = message.lowerBound
    end = message.upperBound
  }

  /// The next field, or nil at the end.
  @inlinable @inline(__always)
  package mutating func next(in bytes: UnsafeRawBufferPointer) throws(MalformedMessage) -> ProtobufField<Range<Int>>? {
    guard position < end else { return nil }
    precondition(end <= bytes.count, "the message ends behind its buffer")
    let key = try varint(in: bytes)
    guard let number = Int(exactly: key >> 3), (1...536_870_911).contains(number) else {
      throw MalformedMessage("field number \(key >> 3) is out of range")
    }
    switch key & 7 {
    case 0: return .varint(number: number, try varint(in: bytes))
    case 1: return try skip(8, number)
    case 2:
      let length = try varint(in: bytes)
      guard length <= UInt64(end - position) else {
        throw MalformedMessage("field \(number) is cut off: \(length) bytes announced, \(end - position) present")
      }
      let start = position
      position += Int(length)
      return .bytes(number: number, start..<position)
    case 5: return try skip(4, number)
    default: throw MalformedMessage("field \(number) has the unknown wire type \(key & 7)")
    }
  }

  @inlinable @inline(__always)
  mutating func skip(_ count: Int, _ number: Int) throws(MalformedMessage) -> ProtobufField<Range<Int>> {
    guard end - position >= count else { throw MalformedMessage("field \(number) is cut off") }
    position += count
    return .skipped(number: number)
  }

  @inlinable @inline(__always)
  mutating func varint(in bytes: UnsafeRawBufferPointer) throws(MalformedMessage) -> UInt64 {
    var (value, shift): (UInt64, UInt64) = (0, 0)
    while shift < UInt64.bitWidth {
      guard position < end else { throw MalformedMessage("a number is cut off") }
      let byte = bytes[position]
      position += 1
      value |= UInt64(byte & 0x7F) &<< shift
      if byte < 0x80 { return value }
      shift += 7
    }
    throw MalformedMessage("a number is longer than 10 bytes")
  }
}

/// Bytes that are not the message which was expected.
@usableFromInline
package struct MalformedMessage: Error, Equatable, CustomStringConvertible {
  @usableFromInline package var description: String

  @usableFromInline
  package init(_ description: String) { self.description = description }
}
