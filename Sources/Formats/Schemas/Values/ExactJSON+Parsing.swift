extension ExactJSON {
  /// Reads RFC 8259, after a byte order mark if there is one.
  ///
  /// - Parameter allowsComments: Avro's Java library takes both kinds of C's comments in a schema.
  package init(parsing bytes: [UInt8], allowsComments: Bool = false) throws {
    var parser = JSONParser(bytes: bytes, allowsComments: allowsComments)
    _ = parser.take(word: "\u{FEFF}")
    self = try parser.value(depth: 0)
    parser.skipBlanks()
    guard parser.position == bytes.count else { throw parser.expected("the end") }
  }
}

private struct JSONParser {
  let bytes: [UInt8]
  let allowsComments: Bool
  var position = 0
  var budget = Budget()

  /// Zero, which JSON has nowhere, stands for the end.
  private var next: UInt8 { position < bytes.count ? bytes[position] : 0 }

  mutating func value(depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth, limit: Limits.jsonDepth)
    try budget.spend()
    if punctuation("\"") { return .string(try restOfString()) }
    if take("[") {
      var elements: [ExactJSON] = []
      if punctuation("]") { return .array([]) }
      repeat { elements.append(try value(depth: depth + 1)) } while punctuation(",")
      guard take("]") else { throw expected("',' or ']'") }
      return .array(elements)
    }
    if take("{") {
      var members: [ExactJSON.Member] = []
      if punctuation("}") { return .object([]) }
      repeat {
        guard punctuation("\"") else { throw expected("a name in double quotes") }
        let name = try restOfString()
        guard punctuation(":") else { throw expected("':'") }
        members.append(.init(name, try value(depth: depth + 1)))
      } while punctuation(",")
      guard take("}") else { throw expected("',' or '}'") }
      return .object(members)
    }
    if next.isDigit || next == UInt8(ascii: "-") { return try number() }
    if take(word: "null") { return .null }
    if take(word: "true") { return .bool(true) }
    if take(word: "false") { return .bool(false) }
    throw expected("a value")
  }

  private mutating func number() throws -> ExactJSON {
    let start = position
    _ = take("-")
    if !take("0") { try digits() }
    if take(".") { try digits() }
    if take("e") || take("E") {
      _ = take("+") || take("-")
      try digits()
    }
    return .number(String(decoding: bytes[start..<position], as: UTF8.self))
  }

  private mutating func digits() throws {
    guard next.isDigit else { throw expected("a digit") }
    while next.isDigit { position += 1 }
  }

  private mutating func restOfString() throws -> String {
    let start = position
    var end = start
    while end < bytes.count, bytes[end] >= 0x20, bytes[end] != UInt8(ascii: "\""), bytes[end] != UInt8(ascii: "\\") {
      end += 1
    }
    position = end
    // Most strings have no escape, and need no buffer.
    if take("\"") { return try string(bytes[start..<end]) }
    var text = Array(bytes[start..<end])
    while !take("\"") {
      guard next >= 0x20 else { throw expected("a closing quote") }
      if !take("\\") {
        text.append(next)
        position += 1
      } else if let byte = Self.byte(escapedAs: next) {
        text.append(byte)
        position += 1
      } else {
        var units = [try codeUnit()]
        if UTF16.isLeadSurrogate(units[0]), take("\\") { units.append(try codeUnit()) }
        guard let character = String(validating: units, as: UTF16.self) else { throw expected("a surrogate pair") }
        text += character.utf8
      }
    }
    return try string(text[...])
  }

  private func string(_ text: ArraySlice<UInt8>) throws -> String {
    guard let string = text.withUnsafeBufferPointer({ String(validating: $0, as: UTF8.self) }) else {
      throw expected("UTF-8")
    }
    return string
  }

  private static func byte(escapedAs letter: UInt8) -> UInt8? {
    switch Unicode.Scalar(letter) {
    case "\"", "\\", "/": letter
    case "b": 0x08
    case "f": 0x0C
    case "n": UInt8(ascii: "\n")
    case "r": UInt8(ascii: "\r")
    case "t": UInt8(ascii: "\t")
    default: nil
    }
  }

  private mutating func codeUnit() throws -> UInt16 {
    guard take("u"), position + 4 <= bytes.count, next >= UInt8(ascii: "0"),
      let unit = UInt16(String(decoding: bytes[position..<position + 4], as: UTF8.self), radix: 16)
    else { throw expected(#"an escape such as \n or \u00e9"#) }
    position += 4
    return unit
  }

  mutating func skipBlanks() {
    repeat {
      while next <= 0x20, take(" ") || take("\n") || take("\r") || take("\t") {}
    } while allowsComments && takeComment()
  }

  /// A comment without an end stays, and is the place of the error.
  private mutating func takeComment() -> Bool {
    let start = position
    guard take("/") else { return false }
    if take("/") {
      position = bytes[position...].firstIndex(of: UInt8(ascii: "\n")) ?? bytes.count
      return true
    }
    if take("*") {
      while position < bytes.count {
        if take(word: "*/") { return true }
        position += 1
      }
    }
    position = start
    return false
  }

  private mutating func punctuation(_ character: Unicode.Scalar) -> Bool {
    skipBlanks()
    return take(character)
  }

  private mutating func take(_ character: Unicode.Scalar) -> Bool {
    guard next == UInt8(ascii: character) else { return false }
    position += 1
    return true
  }

  mutating func take(word: String) -> Bool {
    guard bytes[position...].starts(with: word.utf8) else { return false }
    position += word.utf8.count
    return true
  }

  func expected(_ what: String) -> SchemaError {
    let line = bytes[..<position].count { $0 == UInt8(ascii: "\n") } + 1
    let column = position - (bytes[..<position].lastIndex(of: UInt8(ascii: "\n")) ?? -1)
    return SchemaError("not JSON: expected \(what) at \(line > 1 ? "line \(line), " : "")column \(column)")
  }
}

extension UInt8 {
  var isDigit: Bool { self >= UInt8(ascii: "0") && self <= UInt8(ascii: "9") }
}
