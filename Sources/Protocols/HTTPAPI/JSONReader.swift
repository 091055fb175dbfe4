import Basics
import FoundationEssentials
import NIOCore

/// Reads JSON (RFC 8259) from the beginning, and can return a value as the bytes that it was written with. `JSONDecoder` cannot: a value
/// that passes through it loses the order of its members and the digits of its numbers.
struct JSONReader {
  typealias BadBody = RecordMessages.BadBody

  /// The maximum nesting depth of arrays and objects in one value. With a response's own three levels, this is less
  /// than the 64 at which the strictest common parser, .NET's, rejects the whole response.
  static let maximumDepth = 60

  private let buffer: ByteBuffer
  private let bytes: ByteBufferView
  private var index: Int

  /// nil: the bytes are not UTF-8.
  init?(_ buffer: ByteBuffer) {
    guard String(validating: buffer.readableBytesView, as: UTF8.self) != nil else { return nil }
    self.buffer = buffer
    bytes = buffer.readableBytesView
    index = bytes.startIndex
  }

  /// Reads the body of a request.
  ///
  /// - Parameter example: for the error if it is empty.
  init(_ body: ByteBuffer, example: String) throws(BadBody) {
    guard body.readableBytes > 0 else { throw BadBody(description: "the body is empty; send \(example)") }
    guard let reader = JSONReader(body) else { throw RecordMessages.notText }
    self = reader
  }

  /// Whether the bytes are one value, which can stand in another JSON text as it is.
  static func isValue(_ buffer: ByteBuffer) -> Bool {
    guard var reader = JSONReader(buffer) else { return false }
    return (try? reader.value()) != nil && reader.peek() == nil
  }

  // MARK: Values

  /// Any value, without the white space around it.
  mutating func value() throws(BadBody) -> ByteBuffer {
    _ = peek()
    let start = index
    try skipValue(depth: 0)
    return buffer.getSlice(at: start, length: index - start) ?? ByteBuffer()
  }

  /// Whether `null` was next, which is then behind us.
  mutating func null() -> Bool { peek() != nil && take(word: "null") }

  /// - Parameter field: for errors, as in all methods here.
  mutating func string(_ field: @autoclosure () -> String) throws(BadBody) -> String {
    guard peek() == UInt8(ascii: "\"") else { throw mismatch(field(), "a string") }
    var text: [UInt8]? = []
    try scanString(into: &text)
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
      try reader.scanName(into: &name)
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
    if peek() != nil { throw expected("the end of the body") }
  }

  // MARK: Grammar

  private mutating func skipValue(depth: Int) throws(BadBody) {
    var nothing: [UInt8]?
    switch peek() {
    case UInt8(ascii: "\""): try scanString(into: &nothing)
    case UInt8(ascii: "{"), UInt8(ascii: "["):
      guard depth < Self.maximumDepth else {
        throw BadBody(
          description: "the value at \(position) has more than \(Self.maximumDepth) levels; send it as value_text")
      }
      let isObject = bytes[index] == UInt8(ascii: "{")
      index += 1
      try elements(until: isObject ? "}" : "]") { reader throws(BadBody) in
        if isObject { try reader.scanName(into: &nothing) }
        try reader.skipValue(depth: depth + 1)
      }
    default: if !take(word: "true"), !take(word: "false"), !take(word: "null") { try skipNumber() }
    }
  }

  private mutating func elements(
    until closing: Unicode.Scalar, _ element: (inout Self) throws(BadBody) -> Void
  ) throws(BadBody) {
    if take(closing) { return }
    repeat { try element(&self) } while take(",")
    guard take(closing) else { throw expected("',' or '\(closing)'") }
  }

  private mutating func scanName(into name: inout [UInt8]?) throws(BadBody) {
    guard peek() == UInt8(ascii: "\"") else { throw expected("a name in double quotes") }
    try scanString(into: &name)
    guard take(":") else { throw expected("':'") }
  }

  private mutating func skipNumber() throws(BadBody) {
    _ = take(word: "-")
    guard take(word: "0") || skipDigits() else { throw expected("a value") }
    if take(word: "."), !skipDigits() { throw expected("a digit") }
    guard take(word: "e") || take(word: "E") else { return }
    _ = take(word: "+") || take(word: "-")
    guard skipDigits() else { throw expected("a digit") }
  }

  private mutating func skipDigits() -> Bool {
    let start = index
    while let byte = current, (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) { index += 1 }
    return index > start
  }

  /// From its opening quotation mark.
  ///
  /// - Parameter text: gets the characters, unless it is nil.
  private mutating func scanString(into text: inout [UInt8]?) throws(BadBody) {
    index += 1
    while let byte = current, byte >= UInt8(ascii: " ") {
      index += 1
      switch byte {
      case UInt8(ascii: "\""): return
      case UInt8(ascii: "\\"):
        let scalar = try escaped()
        if scalar.isASCII { text?.append(UInt8(scalar.value)) } else { text?.append(contentsOf: scalar.utf8) }
      default: text?.append(byte)
      }
    }
    throw expected(#"the end of the string, or an escape such as \n,"#)
  }

  /// After a backslash.
  private mutating func escaped() throws(BadBody) -> Unicode.Scalar {
    if let scalar = current.flatMap(Self.scalar(escapedAs:)) {
      index += 1
      return scalar
    }
    guard current == UInt8(ascii: "u") else { throw expected(#"one of " \ / b f n r t u"#) }
    index += 1
    let unit = try codeUnit()
    if let scalar = Unicode.Scalar(unit) { return scalar }
    // The grammar allows half of a surrogate pair, but it is no character, and many parsers refuse a text with one (RFC 7493, 2.1).
    if UTF16.isLeadSurrogate(unit), take(word: #"\u"#), case let trail = try codeUnit(), UTF16.isTrailSurrogate(trail) {
      return UTF16.decode(UTF16.EncodedScalar([unit, trail]))
    }
    throw expected("the other half of a surrogate pair")
  }

  private static func scalar(escapedAs letter: UInt8) -> Unicode.Scalar? {
    switch Unicode.Scalar(letter) {
    case "\"", "\\", "/": Unicode.Scalar(letter)
    case "b": "\u{8}"
    case "f": "\u{C}"
    case "n": "\n"
    case "r": "\r"
    case "t": "\t"
    default: nil
    }
  }

  private mutating func codeUnit() throws(BadBody) -> UInt16 {
    var unit: UInt16 = 0
    for _ in 0..<4 {
      guard let digit = current?.hexDigitValue else {
        throw expected("a hexadecimal digit")
      }
      unit = unit << 4 | UInt16(digit)
      index += 1
    }
    return unit
  }

  // MARK: Bytes

  private var current: UInt8? { index < bytes.endIndex ? bytes[index] : nil }

  /// The next byte that is not white space.
  private mutating func peek() -> UInt8? {
    while let byte = current, byte == 0x20 || byte == 0x0A || byte == 0x0D || byte == 0x09 { index += 1 }
    return current
  }

  /// Whether this was next after white space, and is behind us now.
  private mutating func take(_ punctuation: Unicode.Scalar) -> Bool {
    guard peek() == UInt8(ascii: punctuation) else { return false }
    index += 1
    return true
  }

  /// Whether this was next, and is behind us now.
  private mutating func take(word: String) -> Bool {
    guard bytes[index...].starts(with: word.utf8) else { return false }
    index += word.utf8.count
    return true
  }

  private var position: String { "byte \(index - bytes.startIndex + 1)" }

  private func expected(_ what: String) -> BadBody {
    BadBody(description: "the body is not JSON: expected \(what) at \(current == nil ? "its end" : position)")
  }

  /// Returns the error for a value of the wrong type, or the more useful syntax error if the value is not even JSON.
  private mutating func mismatch(_ field: String, _ noun: String) -> BadBody {
    do throws(BadBody) { _ = try value() } catch { return error }
    return BadBody(description: "\(field) is not \(noun)")
  }
}
