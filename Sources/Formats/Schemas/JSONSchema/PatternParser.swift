/// Reads RE2's syntax without its flags, but with look-around and counts of any size. RE2 still reads each class.
struct PatternParser {
  private struct Unsupported: Error {}

  /// A search recurses for each group, on top of a validation's stack.
  private static let maximumDepth = 16
  /// Each class is a program, with the memory of a pattern.
  private static let maximumClasses = 256
  /// A term takes about this many bytes for each byte of a literal.
  static let expansion = 50
  private static let maximumBytes = 1 << 14
  /// ``JSONPattern`` spells every `(?<` as RE2 spells a named group.
  private static let lookArounds: [(mark: String, isAhead: Bool, isExpected: Bool)] = [
    ("?=", true, true), ("?!", true, false), ("?P<=", false, true), ("?P<!", false, false),
  ]

  private var rest: ArraySlice<Unicode.Scalar>
  private var classes: [JSONName: RE2Program?]
  private let pool: PatternPool
  private var lookAroundCount = 0

  /// - Returns: nil if the pattern is not valid or not supported.
  static func term(of text: String, classes: inout [JSONName: RE2Program?], pool: PatternPool) -> PatternTerm? {
    guard text.utf8.count <= maximumBytes else { return nil }
    var parser = PatternParser(rest: Array(text.unicodeScalars)[...], classes: classes, pool: pool)
    defer { classes = parser.classes }
    let term = try? parser.choice(depth: 0)
    return parser.rest.isEmpty ? term : nil
  }

  private mutating func choice(depth: Int) throws -> PatternTerm {
    guard depth <= Self.maximumDepth else { throw Unsupported() }
    var branches: [PatternTerm] = []
    repeat {
      var terms: [PatternTerm] = []
      while let next = rest.first, next != "|", next != ")" {
        let term = try atom(depth: depth)
        guard let counts = try counts() else {
          terms.append(term)
          continue
        }
        // Laziness changes which match is found, but not whether there is one.
        _ = rest.take("?")
        terms.append(.repetition(term, counts))
      }
      branches.append(terms.count == 1 ? terms[0] : .sequence(terms))
    } while rest.take("|")
    return branches.count == 1 ? branches[0] : .choice(branches)
  }

  private mutating func counts() throws -> ClosedRange<Int>? {
    if rest.take("*") { return 0...Int.max }
    if rest.take("+") { return 1...Int.max }
    if rest.take("?") { return 0...1 }
    var ahead = rest
    guard ahead.take("{") else { return nil }
    let low = ahead.take(while: Self.isDigit)
    let high = ahead.take(",") ? ahead.take(while: Self.isDigit) : low
    // Any other brace stands for itself.
    guard !low.isEmpty, ahead.take("}") else { return nil }
    rest = ahead
    guard let minimum = Int(low), minimum <= Int(high) ?? .max else { throw Unsupported() }
    return minimum...(Int(high) ?? .max)
  }

  private mutating func atom(depth: Int) throws -> PatternTerm {
    guard try counts() == nil else { throw Unsupported() }
    if rest.take("^") || rest.take(#"\A"#) { return .start }
    if rest.take("$") || rest.take(#"\z"#) { return .end }
    if rest.take(#"\b"#) { return .wordBoundary(isExpected: true) }
    if rest.take(#"\B"#) { return .wordBoundary(isExpected: false) }
    if rest.take("(") { return try group(depth: depth + 1) }
    var text = try character()
    if text == "[" {
      while !rest.take("]") { text += try character() }
      return try member(of: text + "]")
    }
    return try text.unicodeScalars.count == 1 ? .literal(text.unicodeScalars[text.startIndex]) : member(of: text)
  }

  private mutating func group(depth: Int) throws -> PatternTerm {
    let look = Self.lookArounds.first { rest.take($0.mark) }
    if look == nil, !rest.take("?:"), rest.take("?P<") {
      guard !rest.take(while: Self.isInName).isEmpty, rest.take(">") else { throw Unsupported() }
    }
    let term = try choice(depth: depth)
    guard rest.take(")") else { throw Unsupported() }
    guard let look else { return term }
    lookAroundCount += 1
    return .lookAround(term, number: lookAroundCount, isAhead: look.isAhead, isExpected: look.isExpected)
  }

  private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { scalar >= "0" && scalar <= "9" }
  private static func isInName(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isIDContinue }

  /// Takes a character, or a whole escape that stands for one.
  private mutating func character() throws -> String {
    guard let first = rest.popFirst() else { throw Unsupported() }
    guard first == "\\" else { return String(first) }
    guard let letter = rest.popFirst() else { throw Unsupported() }
    switch letter {
    case "0"..."9", "C", "Q": throw Unsupported()
    case "x", "p", "P":
      let count = rest.first == "{" ? rest.prefix { $0 != "}" }.count + 1 : letter == "x" ? 2 : 1
      return "\\\(letter)\(rest.take(count: count))"
    default: return "\\\(letter)"
    }
  }

  private mutating func member(of text: String) throws -> PatternTerm {
    let name = JSONName(text)
    if classes[name] == nil, classes.count < Self.maximumClasses { classes[name] = .some(pool.program(text)) }
    guard case let program?? = classes[name] else { throw Unsupported() }
    return .member(program)
  }
}
