/// A regular expression of ECMA-262. Nothing here backtracks, so back references are not supported.
struct JSONPattern: Sendable {
  /// Each pattern costs this many steps, so a schema has at most 512, which hold at most 128 MiB.
  private static let stepsToCompile = 1 << 14
  /// RE2 expands a count such as `{1000}` or a class such as `\pL` before it looks at its memory, to at most about 100 KiB.
  private static let maximumExpansions = 256
  private static let stepsPerExpansion = 1 << 9
  /// At worst, each byte of a text runs every instruction. This many of those count as a step.
  private static let instructionsPerStep = 64
  /// A larger program could use up a record's steps on a text that fits.
  private static let preferredInstructions = 1 << 12
  private static let blanks = #"\t-\r \xA0\x{1680}\x{2000}-\x{200A}\x{2028}\x{2029}\x{202F}\x{205F}\x{3000}\x{FEFF}"#
  private static let nonBlanks =
    #"\x00-\x08\x0E-\x1F!-\x9F\xA1-\x{167F}\x{1681}-\x{1FFF}\x{200B}-\x{2027}\x{202A}-\x{202E}\x{2030}-\x{205E}"#
    + #"\x{2060}-\x{2FFF}\x{3001}-\x{FEFE}\x{FF00}-\x{10FFFF}"#
  private static let categories = [
    "Letter": "L", "Lowercase_Letter": "Ll", "Uppercase_Letter": "Lu", "Titlecase_Letter": "Lt",
    "Modifier_Letter": "Lm", "Other_Letter": "Lo", "Mark": "M", "Combining_Mark": "M", "Nonspacing_Mark": "Mn",
    "Spacing_Mark": "Mc", "Enclosing_Mark": "Me", "Number": "N", "Decimal_Number": "Nd", "digit": "Nd",
    "Letter_Number": "Nl", "Other_Number": "No", "Punctuation": "P", "punct": "P", "Connector_Punctuation": "Pc",
    "Dash_Punctuation": "Pd", "Open_Punctuation": "Ps", "Close_Punctuation": "Pe", "Initial_Punctuation": "Pi",
    "Final_Punctuation": "Pf", "Other_Punctuation": "Po", "Symbol": "S", "Math_Symbol": "Sm", "Currency_Symbol": "Sc",
    "Modifier_Symbol": "Sk", "Other_Symbol": "So", "Separator": "Z", "Space_Separator": "Zs", "Line_Separator": "Zl",
    "Paragraph_Separator": "Zp", "Control": "Cc", "cntrl": "Cc", "Format": "Cf", "Private_Use": "Co",
  ]

  let source: JSONName
  private let program: RE2Program?
  /// This is slower, but has look-around, and does not grow with a count.
  private let term: PatternTerm?

  /// - Parameter classes: the patterns of one schema share them.
  init(_ text: String, classes: inout [JSONName: RE2Program?], pool: PatternPool, steps: inout Steps) throws {
    source = JSONName(text)
    let expansions = zip(text.unicodeScalars, text.unicodeScalars.dropFirst()).count { first, second in
      first == "\\" ? second == "p" || second == "P" : first == "{" && ("0"..."9").contains(second)
    }
    guard expansions <= Self.maximumExpansions else {
      throw SchemaError("a pattern has more than \(Self.maximumExpansions) counts and Unicode classes")
    }
    try steps.spend(Self.stepsToCompile + expansions * Self.stepsPerExpansion)
    let translated = try Self.translated(text, steps: &steps)
    program = pool.program(translated)
    let isLarge = program?.instructions ?? .max > Self.preferredInstructions
    term = isLarge ? PatternParser.term(of: translated, classes: &classes, pool: pool) : nil
  }

  var isSupported: Bool { program != nil || term != nil }

  /// A search tries alternatives one by one, as a validation tries the branches of `anyOf`.
  var breadth: Int { term == nil ? 0 : source.text.utf8.count { $0 == UInt8(ascii: "|") } }

  /// The estimate leaves out the programs, which their pool counts.
  var heapBytes: Int { source.text.heapBytes + (term == nil ? 0 : PatternParser.expansion * source.text.utf8.count) }

  /// - Returns: nil if the pattern is not supported.
  func occurs(in text: String, steps: inout Steps) throws -> Bool? {
    try steps.spend(bytes: text.utf8.count)
    guard let program else { return try term.map { try PatternSearch.finds($0, in: text, steps: &steps) } }
    let worst = text.utf8.count * program.instructions / Self.instructionsPerStep
    // The text pays for the cheaper way. A search that is given up at most doubles the work.
    if let term, let found = steps.attempt(within: worst, { try PatternSearch.finds(term, in: text, steps: &$0) }) {
      return found
    }
    try steps.spend(worst)
    return program.occurs(in: text)
  }

  /// Rewrites what RE2 spells or understands in another way.
  private static func translated(_ text: String, steps: inout Steps) throws -> String {
    var rest = Array(text.unicodeScalars)[...]
    var result = ""
    var isInClass = false
    while let scalar = rest.popFirst() {
      var piece = String(scalar)
      switch scalar {
      case "\\": piece = escape(&rest, isInClass: isInClass)
      case "[" where isInClass: piece = #"\["#
      case "[" where rest.take("]"): piece = #"[^\s\S]"#
      case "[" where rest.take("^]"): piece = #"[\s\S]"#
      case "[", "]": isInClass = scalar == "["
      case "." where !isInClass: piece = #"[^\n\r\x{2028}\x{2029}]"#
      case "(" where !isInClass && rest.take("?<"): piece = "(?P<"
      default: break
      }
      try steps.spend(piece.utf8.count)
      result += piece
    }
    return result
  }

  private static func escape(_ rest: inout ArraySlice<Unicode.Scalar>, isInClass: Bool) -> String {
    guard let letter = rest.popFirst() else { return "\\" }
    switch letter {
    case "s": return isInClass ? blanks : "[\(blanks)]"
    case "S": return isInClass ? nonBlanks : "[^\(blanks)]"
    case "b" where isInClass: return #"\x08"#
    case "c": return rest.popFirst().map { "\\x{\(String($0.value % 32, radix: 16))}" } ?? #"\c"#
    case "u" where rest.first == "{": return #"\x"#
    case "u":
      var units = [UInt16(rest.take(count: 4), radix: 16)]
      if units[0].map(UTF16.isLeadSurrogate) == true, rest.take(#"\u"#) {
        units.append(UInt16(rest.take(count: 4), radix: 16))
      }
      let scalar = String(validating: units.compactMap(\.self), as: UTF16.self)?.unicodeScalars.first
      return scalar.map { "\\x{\(String($0.value, radix: 16))}" } ?? #"\u"#
    case "p" where rest.take("{"), "P" where rest.take("{"):
      _ = ["Script=", "sc=", "General_Category=", "gc="].contains { rest.take($0) }
      let name = rest.take { $0 != "}" }
      return "\\\(letter){\(categories[name] ?? name)"
    default: return "\\\(letter)"
    }
  }
}

extension ArraySlice<Unicode.Scalar> {
  mutating func take(_ text: String) -> Bool {
    guard starts(with: text.unicodeScalars) else { return false }
    removeFirst(text.unicodeScalars.count)
    return true
  }

  mutating func take(count: Int) -> String {
    defer { self = dropFirst(count) }
    return String(String.UnicodeScalarView(prefix(count)))
  }

  mutating func take(while belongs: (Unicode.Scalar) -> Bool) -> String { take(count: prefix(while: belongs).count) }
}
