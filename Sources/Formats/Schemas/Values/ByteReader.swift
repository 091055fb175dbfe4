/// Reads the numbers that Avro and Protobuf share. No length is believed before its bytes are seen.
struct ByteReader {
  private(set) var rest: ArraySlice<UInt8>

  init(_ bytes: ArraySlice<UInt8>) { rest = bytes }

  mutating func varint() throws -> UInt64 {
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while let byte = rest.popFirst() {
      guard shift < 63 || byte <= 1 else { throw SchemaError("a number has more than 64 bits") }
      value |= UInt64(byte & 0x7F) << shift
      if byte < 0x80 { return value }
      shift += 7
    }
    throw SchemaError("the bytes end too early")
  }

  mutating func zigzag() throws -> Int64 { Int64(zigzag: try varint()) }

  mutating func take(_ length: some BinaryInteger) throws -> ArraySlice<UInt8> {
    guard let count = Int(exactly: length), count >= 0, count <= rest.count else {
      throw SchemaError("a length of \(length) does not fit the \(rest.count) bytes that are left")
    }
    defer { rest = rest[(rest.startIndex + count)...] }
    return rest[..<(rest.startIndex + count)]
  }

  mutating func littleEndian<Number: FixedWidthInteger & BitwiseCopyable>(_ type: Number.Type) throws -> Number {
    try take(Number.bitWidth / 8).withUnsafeBytes { Number(littleEndian: $0.loadUnaligned(as: type)) }
  }

  mutating func string(_ length: some BinaryInteger) throws -> String {
    guard let text = String(validating: try take(length), as: UTF8.self) else {
      throw SchemaError("a string is not UTF-8")
    }
    return text
  }
}

extension Int64 {
  init(zigzag: UInt64) { self = Int64(zigzag >> 1) ^ -Int64(zigzag & 1) }
}

extension [UInt8] {
  mutating func append(varint: UInt64) {
    var rest = varint
    while rest >= 0x80 {
      append(UInt8(rest & 0x7F) | 0x80)
      rest >>= 7
    }
    append(UInt8(rest))
  }

  mutating func append(zigzag number: some SignedInteger) {
    let wide = Int64(number)
    append(varint: UInt64(bitPattern: (wide << 1) ^ (wide >> 63)))
  }

  mutating func append(littleEndian number: some FixedWidthInteger) {
    Swift.withUnsafeBytes(of: number.littleEndian) { append(contentsOf: $0) }
  }
}
