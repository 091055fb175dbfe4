import Basics
import FoundationEssentials
import NIOCore

/// Reads JSON (RFC 8259) from the beginning, and can return a value as the bytes that it was written with. `JSONDecoder` cannot: a value
/// that passes through it loses the order of its members and the digits of its numbers.
struct JSONReader {
  typealias BadBody = RecordMessages.BadBody
  private typealias Mistake = JSONScanner.Mistake

  /// The maximum nesting depth of arrays and objects in one value. With a response's own three levels, this is less
  /// than the 64 at which the strictest common parser, .NET's, rejects the whole response.
  private static let maximumDepth = 60

  private let buffer: ByteBuffer
  /// It counts from the first readable byte.
  private var index = 0

  /// Reads the body of a request.
  ///
  /// - Parameter example: for the error if it is empty.
  init(_ body: ByteBuffer, example: String) throws(BadBody) {
    guard body.readableBytes > 0 else { throw BadBody(description: "the body is empty; send \(example)") }
    guard body.withUnsafeReadableBytes({ $0.isUTF8 }) else { throw RecordMessages.notText }
    buffer = body
  }

  /// Whether the bytes are one value, which can stand in another JSON text as it is.
  static func isValue(_ bytes: UnsafeRawBufferPointer) -> Bool {
    var scanner = JSONScanner(bytes)
    do throws(Mistake) { try scanner.skipValue(levels: maximumDepth) } catch { return false }
    return scanner.peek() == nil && bytes.isUTF8
  }

  // MARK: Values

  /// Any value, without the white space around it.
  mutating func value() throws(BadBody) -> ByteBuffer {
    _ = peek()
    let start = index
    try parse { scanner throws(Mistake) in try scanner.skipValue(levels: Self.maximumDepth) }
    return buffer.getSlice(at: buffer.readerIndex + start, length: index - start) ?? ByteBuffer()
  }

  /// Whether `null` was next, which is then behind us.
  mutating func null() -> Bool { scan { $0.peek() != nil && $0.take(word: "null") } }

  /// - Parameter field: for errors, as in all methods here.
  mutating func string(_ field: @autoclosure () -> String) throws(BadBody) -> String {
    guard peek() == UInt8(ascii: "\"") else { throw mismatch(field(), "a string") }
    var text: [UInt8]? = []
    try parse { scanner throws(Mistake) in try scanner.scanString(into: &text) }
    return String(decoding: text ?? [], as: UTF8.self)
  }

  /// Also `3.0`, as in JSON Schema.
  mutating func integer<Number: FixedWidthInteger & Decodable>(
    _ field: @autoclosure () -> String
  ) throws(BadBody) -> Number {
    let text = String(buffer: try value())
    guard let number = Number(text) ?? (try? CheckedJSON.decode(Number.self, from: Data(text.utf8))) else {
      throw BadBody(description: "\(field()) is not a whole number from \(Number.min) to \(Number.max)")
    }
    return number
  }

  /// - Parameter member: gets each name, and has to read the value.
  mutating func object(
    _ field: @autoclosure () -> String, _ member: (inout Self, String) throws(BadBody) -> Void
  ) throws(BadBody) {
    guard take("{") else { throw mismatch(field(), "an object") }
    try elements(until: "}") { reader throws(BadBody) in
      var name: [UInt8]? = []
      try reader.parse { scanner throws(Mistake) in try scanner.scanName(into: &name) }
      try member(&reader, String(decoding: name ?? [], as: UTF8.self))
    }
  }

  /// - Parameter element: has to read one.
  mutating func list(
    _ field: @autoclosure () -> String, _ element: (inout Self) throws(BadBody) -> Void
  ) throws(BadBody) {
    guard take("[") else { throw mismatch(field(), "a list") }
    try elements(until: "]", element)
  }

  /// Throws unless only white space is left.
  mutating func end() throws(BadBody) {
    guard peek() != nil else { return }
    throw BadBody(description: "the body is not JSON: expected the end of the body at byte \(index + 1)")
  }

  // MARK: Scanning

  private mutating func elements(
    until closing: Unicode.Scalar, _ element: (inout Self) throws(BadBody) -> Void
  ) throws(BadBody) {
    if take(closing) { return }
    repeat {
      try element(&self)
    } while try parse({ scanner throws(Mistake) in try scanner.continues(until: closing) })
  }

  private mutating func peek() -> UInt8? { scan { $0.peek() } }

  private mutating func take(_ punctuation: Unicode.Scalar) -> Bool { scan { $0.take(punctuation) } }

  private mutating func scan<Value>(_ body: (inout JSONScanner) -> Value) -> Value {
    let buffer = buffer
    return buffer.withUnsafeReadableBytes { bytes in
      var scanner = JSONScanner(bytes, at: index)
      defer { index = scanner.index }
      return body(&scanner)
    }
  }

  private mutating func parse<Value>(_ body: (inout JSONScanner) throws(Mistake) -> Value) throws(BadBody) -> Value {
    let result = scan { scanner -> Result<Value, Mistake> in
      do throws(Mistake) { return .success(try body(&scanner)) } catch { return .failure(error) }
    }
    return try result.mapError(describe).get()
  }

  private func describe(_ mistake: Mistake) -> BadBody {
    let position = "byte \(mistake.index + 1)"
    guard mistake.expected != .fewerLevels else {
      return BadBody(
        description: "the value at \(position) has more than \(Self.maximumDepth) levels; send it as value_text")
    }
    let place = mistake.index < buffer.readableBytes ? position : "its end"
    return BadBody(description: "the body is not JSON: expected \(mistake.expected.rawValue) at \(place)")
  }

  /// Returns the error for a value of the wrong type, or the more useful syntax error if the value is not even JSON.
  private mutating func mismatch(_ field: String, _ noun: String) -> BadBody {
    do throws(BadBody) { _ = try value() } catch { return error }
    return BadBody(description: "\(field) is not \(noun)")
  }
}
