/// An option as it is written, or a member of an option's value.
struct ProtoOption {
  enum Value {
    case word(String)
    case bytes([UInt8])
    case list([Value])
    case message([ProtoOption])
  }

  /// The name of an extension has its brackets.
  let name: String
  let value: Value

  var text: String { "\(name) = \(value.text)" }
}

extension ProtoOption {
  /// Reads `a.b = 1` as `a = { b: 1 }`.
  init(from tokens: inout ProtoTokens) throws {
    var path: [String] = []
    repeat {
      if try tokens.take("(") {
        path.append("(\(try tokens.name().trimmingPrefix(".")))")
        try tokens.expect(")")
      } else {
        path += try tokens.word().split(separator: ".").map(String.init)
      }
    } while tokens.next == "(" || tokens.next.hasPrefix(".")
    guard let first = path.first else { throw tokens.expected("the name of an option") }
    try tokens.expect("=")
    name = first
    value = path.dropFirst().reversed().reduce(try Value(from: &tokens, depth: path.count)) {
      .message([ProtoOption(name: $1, value: $0)])
    }
  }

  /// Reads Protobuf's text format up to a token.
  static func members(from tokens: inout ProtoTokens, until end: String, depth: Int) throws -> [ProtoOption] {
    var members: [ProtoOption] = []
    while try !tokens.take(end) {
      var name = tokens.next == "[" ? "" : try tokens.name()
      if name.isEmpty {
        while tokens.next != "]" { name += try tokens.advance() }
        name += try tokens.advance()
      }
      _ = try tokens.take(":")
      members.append(ProtoOption(name: name, value: try Value(from: &tokens, depth: depth + 1)))
      _ = try tokens.take(",") || tokens.take(";")
    }
    return members
  }
}

extension ProtoOption.Value {
  fileprivate init(from tokens: inout ProtoTokens, depth: Int) throws {
    try Limits.check(depth: depth, limit: Limits.declarationDepth)
    if tokens.isAtString {
      self = .bytes(try tokens.bytes())
    } else if tokens.next == "{" || tokens.next == "<" {
      let end = try tokens.advance() == "{" ? "}" : ">"
      self = .message(try ProtoOption.members(from: &tokens, until: end, depth: depth))
    } else if try tokens.take("[") {
      var elements: [Self] = []
      while try !tokens.take("]") {
        if !elements.isEmpty { try tokens.expect(",") }
        elements.append(try Self(from: &tokens, depth: depth + 1))
      }
      self = .list(elements)
    } else {
      self = .word(try tokens.word())
    }
  }

  var elements: [Self] { if case .list(let elements) = self { elements } else { [self] } }

  var namesExtension: Bool {
    guard case .message(let members) = self else { return false }
    return members.contains { !ProtoTokens.isIdentifier($0.name) || $0.value.namesExtension }
  }

  var text: String {
    switch self {
    case .word(let word): word
    case .bytes(let bytes): ProtoLiteral.quoted(bytes)
    case .list(let elements): "[\(elements.map(\.text).joined(separator: ", "))]"
    case .message(let members): "{ \(members.map { "\($0.name): \($0.value.text)" }.joined(separator: ", ")) }"
    }
  }
}
