/// Walks over borrowed bytes for the checks of records. Unlike ``ByteReader``, it counts no references and keeps nothing.
struct ByteCursor {
  private let bytes: UnsafeRawBufferPointer
  private(set) var position = 0

  init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

  var remaining: Int { bytes.count - position }

  @inline(__always) mutating func varint() throws -> UInt64 {
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while position < bytes.count {
      let byte = bytes[position]
      position += 1
      guard shift < 63 || byte <= 1 else { throw SchemaError("a number has more than 64 bits") }
      value |= UInt64(byte & 0x7F) &<< shift
      if byte < 0x80 { return value }
      shift += 7
    }
    throw SchemaError("the bytes end too early")
  }

  @inline(__always) mutating func zigzag() throws -> Int { Int(Int64(zigzag: try varint())) }

  @inline(__always) @discardableResult mutating func take(_ count: Int) throws -> UnsafeRawBufferPointer {
    guard count >= 0, count <= remaining else { throw overrun(by: count) }
    position += count
    return UnsafeRawBufferPointer(rebasing: bytes[(position - count)..<position])
  }

  @discardableResult mutating func takeText(_ count: Int) throws -> UnsafeRawBufferPointer {
    let text = try take(count)
    if text.reduce(0, |) < 0x80 { return text }
    let units = text.assumingMemoryBound(to: UInt8.self)
    do { _ = try UTF8Span(validating: units.span) } catch { throw SchemaError("a string is not UTF-8") }
    return text
  }

  @inline(never) private func overrun(by count: Int) -> SchemaError {
    SchemaError("a length of \(count) does not fit the \(remaining) bytes that are left")
  }
}
