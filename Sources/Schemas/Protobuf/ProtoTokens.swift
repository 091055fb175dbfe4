/// The words, strings and punctuation of a .proto file.
struct ProtoTokens {
  private var rest: ArraySlice<UInt8>
  private var line = 1
  /// Empty at the end. A string keeps its quotes, and a dotted name is one token.
  private(set) var next = ""

  init(_ text: String) throws {
    rest = Array(text.utf8)[...]
    try scan()
  }

  @discardableResult mutating func advance() throws -> String {
    let token = next
    guard !token.isEmpty else { throw expected("more") }
    try scan()
    return token
  }

  mutating func take(_ token: String) throws -> Bool {
    guard next == token else { return false }
    try scan()
    return true
  }

  mutating func expect(_ token: String) throws {
    guard try take(token) else { throw expected("'\(token)'") }
  }

  mutating func name() throws -> String {
    var name = ""
    // A long name may be broken at a dot.
    repeat {
      guard let first = next.utf8.first, Self.isInWord(first), !first.isDigit else { throw expected("a name") }
      name += try advance()
    } while name.hasSuffix(".") || next.hasPrefix(".")
    return name
  }

  var isAtString: Bool { next.utf8.first.map(Self.isQuote) ?? false }

  /// Escapes stay as written: only the names of files and fields are read from strings.
  mutating func string() throws -> String {
    guard isAtString else { throw expected("a string") }
    var text = ""
    while isAtString { text += String(decoding: try advance().utf8.dropFirst().dropLast(), as: UTF8.self) }
    return text
  }

  mutating func integer() throws -> Int32 {
    let sign = try take("-") ? "-" : ""
    let radix = next.lowercased().hasPrefix("0x") ? 16 : next.hasPrefix("0") ? 8 : 10
    guard let number = Int32(sign + next.dropFirst(radix == 16 ? 2 : 0), radix: radix) else {
      throw expected("a number")
    }
    try scan()
    return number
  }

  /// Stops before the first of these tokens that is outside brackets.
  mutating func skip(until ends: [String]) throws {
    var depth = 0
    while depth > 0 || !ends.contains(next) {
      switch next {
      case "{", "[", "(": depth += 1
      case "}", "]", ")": depth -= 1
      default: break
      }
      guard depth >= 0, !next.isEmpty else { throw expected("'\(ends[0])'") }
      try scan()
    }
  }

  func expected(_ what: String) -> SchemaError {
    SchemaError("line \(line): expected \(what), found \(next.isEmpty ? "the end" : "'\(next.prefix(60))'")")
  }

  private mutating func scan() throws {
    try skipBlanksAndComments()
    let start = rest
    if let first = rest.popFirst() {
      if Self.isInWord(first) { rest = rest.drop(while: Self.isInWord) }
      while Self.isQuote(first) {
        guard let byte = rest.popFirst(), byte != UInt8(ascii: "\n") else {
          throw SchemaError("line \(line): a string has no closing quote")
        }
        if byte == first { break }
        if byte == UInt8(ascii: "\\") { rest = rest.dropFirst() }
      }
    }
    next = String(decoding: start.dropLast(rest.count), as: UTF8.self)
  }

  private mutating func skipBlanksAndComments() throws {
    while let byte = rest.first {
      if byte <= UInt8(ascii: " ") {
        if rest.removeFirst() == UInt8(ascii: "\n") { line += 1 }
      } else if rest.starts(with: "//".utf8) {
        rest = rest.drop { $0 != UInt8(ascii: "\n") }
      } else if rest.starts(with: "/*".utf8) {
        let firstLine = line
        rest = rest.dropFirst(2)
        while !rest.starts(with: "*/".utf8) {
          guard let byte = rest.popFirst() else { throw SchemaError("line \(firstLine): a comment has no end") }
          if byte == UInt8(ascii: "\n") { line += 1 }
        }
        rest = rest.dropFirst(2)
      } else {
        return
      }
    }
  }

  private static func isQuote(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") }

  private static func isInWord(_ byte: UInt8) -> Bool {
    let lowercase = byte | 0x20
    if lowercase >= UInt8(ascii: "a"), lowercase <= UInt8(ascii: "z") { return true }
    return byte.isDigit || byte == UInt8(ascii: "_") || byte == UInt8(ascii: ".")
  }
}
