import Basics

extension ExactJSON {
  /// Reads RFC 8259, after a byte order mark if there is one.
  ///
  /// - Parameter allowsComments: Avro's Java library takes both kinds of C's comments in a schema.
  package init(parsing bytes: [UInt8], allowsComments: Bool = false) throws {
    self = try bytes.withUnsafeBytes { bytes in
      var parser = JSONParser(scanner: JSONScanner(bytes), allowsComments: allowsComments)
      _ = parser.scanner.take(word: "\u{FEFF}")
      let value = try parser.value(depth: 0)
      guard parser.peek() == nil else { throw parser.expected("the end") }
      return value
    }
  }
}

/// Builds the tree of a text from its scanner's tokens.
private struct JSONParser {
  var scanner: JSONScanner
  let allowsComments: Bool
  var budget = Budget()

  mutating func value(depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth, limit: Limits.jsonDepth)
    try budget.spend()
    switch Unicode.Scalar(peek() ?? 0) {
    case "\"": return .string(try string())
    case "[":
      scanner.index += 1
      var elements: [ExactJSON] = []
      if take("]") { return .array([]) }
      repeat { elements.append(try value(depth: depth + 1)) } while take(",")
      guard take("]") else { throw expected("',' or ']'") }
      return .array(elements)
    case "{":
      scanner.index += 1
      var members: [ExactJSON.Member] = []
      if take("}") { return .object([]) }
      repeat {
        guard peek() == UInt8(ascii: "\"") else { throw expected("a name in double quotes") }
        let name = try string()
        guard take(":") else { throw expected("':'") }
        members.append(.init(name, try value(depth: depth + 1)))
      } while take(",")
      guard take("}") else { throw expected("',' or '}'") }
      return .object(members)
    case "-", "0"..."9":
      let start = scanner.index
      do { try scanner.skipNumber() } catch { throw expected("a digit") }
      return .number(String(decoding: bytes(start..<scanner.index), as: UTF8.self))
    case "n" where scanner.take(word: "null"): return .null
    case "t" where scanner.take(word: "true"): return .bool(true)
    case "f" where scanner.take(word: "false"): return .bool(false)
    default: throw expected("a value")
    }
  }

  private mutating func string() throws -> String {
    let start = scanner.index
    scanner.index = scanner.bytes.endOfUnescapedJSON(from: start + 1)
    // Most strings have no escape, and need no buffer.
    if scanner.take(word: "\"") { return try string(bytes(start + 1..<scanner.index - 1)) }
    scanner.index = start
    var text: [UInt8]? = []
    do { try scanner.scanString(into: &text) } catch {
      // A mistake in the digits of an escape is shown where they begin.
      if error.expected == .hexDigit {
        while scanner.bytes[scanner.index - 1] != UInt8(ascii: "u") { scanner.index -= 1 }
      }
      switch error.expected {
      case .endOfString: throw expected("a closing quote")
      case .surrogate: throw expected("a surrogate pair")
      default: throw expected(#"an escape such as \n or \u00e9"#)
      }
    }
    return try (text ?? []).withUnsafeBytes { try string($0) }
  }

  private func string(_ text: UnsafeRawBufferPointer) throws -> String {
    guard text.isUTF8 else { throw expected("UTF-8") }
    return String(decoding: text, as: UTF8.self)
  }

  private func bytes(_ range: Range<Int>) -> UnsafeRawBufferPointer { .init(rebasing: scanner.bytes[range]) }

  /// Returns the next byte that is neither white space nor part of a comment.
  mutating func peek() -> UInt8? {
    while allowsComments, scanner.peek() == UInt8(ascii: "/"), takeComment() {}
    return scanner.peek()
  }

  private mutating func take(_ punctuation: Unicode.Scalar) -> Bool { peek() != nil && scanner.take(punctuation) }

  /// A comment without an end stays, and is the place of the error.
  private mutating func takeComment() -> Bool {
    let start = scanner.index
    if scanner.take(word: "//") {
      scanner.index = scanner.bytes[start...].firstIndex(of: UInt8(ascii: "\n")) ?? scanner.bytes.count
      return true
    }
    if scanner.take(word: "/*") {
      while scanner.index < scanner.bytes.count {
        if scanner.take(word: "*/") { return true }
        scanner.index += 1
      }
    }
    scanner.index = start
    return false
  }

  func expected(_ what: String) -> SchemaError {
    let before = scanner.bytes[..<scanner.index]
    let line = before.count { $0 == UInt8(ascii: "\n") } + 1
    let column = scanner.index - (before.lastIndex(of: UInt8(ascii: "\n")) ?? -1)
    return SchemaError("not JSON: expected \(what) at \(line > 1 ? "line \(line), " : "")column \(column)")
  }
}

extension UInt8 {
  var isDigit: Bool { self >= UInt8(ascii: "0") && self <= UInt8(ascii: "9") }
}
