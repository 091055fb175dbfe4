/// A pattern that was compiled: what `keyMatch`, `keyMatch2` and `globMatch` compare a value with.
/// All three come down to the same few elements.
struct Pattern: Sendable, Equatable {
  enum Kind: String, Sendable, Hashable {
    case keyMatch
    case keyMatch2
    case globMatch
    /// Each `*` stands for any text. Every field of a denial is also read in this way.
    case stars

    /// casbin's functions, which a matcher can call.
    static let functions: [Kind] = [.keyMatch, .keyMatch2, .globMatch]
  }

  enum Element: Sendable, Equatable {
    case byte(UInt8)
    /// Any character but a slash.
    case any
    /// A character of a class, by its number, that is no slash.
    case oneOf(UInt8)
    /// Any number of characters but slashes.
    case some
    /// Any number of any characters.
    case everything
    /// Any number of whole path components, each with its slash.
    case components
    /// The end, or a slash and everything after it.
    case rest
  }

  /// Why a text is no pattern.
  struct Invalid: Error, Equatable {
    let problem: String
    let advice: String
  }

  /// The alternatives that braces expand to. One of them must match.
  let choices: [[Element]]
  let classes: [CharacterClass]

  init(_ kind: Kind, _ text: String) throws(Invalid) {
    switch kind {
    case .keyMatch:
      choices = [Self.keyMatch(text)]
      classes = []
    case .keyMatch2:
      choices = [try Self.keyMatch2(text)]
      classes = []
    case .globMatch:
      var compiler = GlobCompiler()
      choices = try compiler.compile(text)
      classes = compiler.classes
    case .stars:
      choices = [text.utf8.map { $0 == Byte.star ? .everything : .byte($0) }]
      classes = []
    }
  }

  /// Everything from the first `*` on is left out of the comparison; what stands behind it, too, as in casbin.
  private static func keyMatch(_ text: String) -> [Element] {
    let head = text.utf8.prefix { $0 != Byte.star }
    let elements = head.map { Element.byte($0) }
    return head.endIndex == text.utf8.endIndex ? elements : elements + [.everything]
  }

  /// `:name` is one component of a path, a `*` after a slash everything that follows. casbin makes a regular
  /// expression of the pattern, so that other characters have a meaning there that nobody expects of a path: these
  /// are refused.
  private static func keyMatch2(_ text: String) throws(Invalid) -> [Element] {
    var elements: [Element] = []
    var rest = Array(text.utf8)[...]
    while let byte = rest.popFirst() {
      let name = rest.prefix { $0 != Byte.slash }
      switch byte {
      case Byte.star where elements.last == .byte(Byte.slash): elements.append(.everything)
      case UInt8(ascii: ":") where !name.isEmpty:
        elements += [.any, .some]
        rest = rest.dropFirst(name.count)
      case _ where "*.+?()[]{}|^$\\".utf8.contains(byte):
        let character = Character(Unicode.Scalar(byte))
        throw Invalid(
          problem: "'\(character)' in the keyMatch2 pattern '\(text)' is part of a regular expression in casbin",
          advice: "use only ':name' and '/*', or globMatch")
      default: elements.append(.byte(byte))
      }
    }
    return elements
  }

  /// All texts that match; nil if the pattern has a wildcard or a class.
  var literals: [String]? {
    var texts: [String] = []
    for choice in choices {
      let bytes = choice.compactMap { element -> UInt8? in if case .byte(let byte) = element { byte } else { nil } }
      guard bytes.count == choice.count else { return nil }
      texts.append(bytes.text)
    }
    return texts
  }

  func matches(_ text: Span<UInt8>) -> Bool {
    choices.contains { PatternWalk.matches(text, $0, $0.indices, classes) }
  }
}

/// `[a-z_]` of a glob.
struct CharacterClass: Sendable, Equatable {
  let ranges: [ClosedRange<Unicode.Scalar>]
  let isNegated: Bool

  func contains(_ text: Span<UInt8>, at position: Int) -> Bool {
    let scalar = Self.scalar(in: text, at: position)
    return ranges.contains { $0.contains(scalar) } != isNegated
  }

  /// Decodes the character that begins there; the text is valid UTF-8.
  private static func scalar(in text: Span<UInt8>, at position: Int) -> Unicode.Scalar {
    let first = text[position]
    var value =
      switch first {
      case 0..<0x80: UInt32(first)
      case 0xC0..<0xE0: UInt32(first & 0x1F)
      case 0xE0..<0xF0: UInt32(first & 0x0F)
      default: UInt32(first & 0x07)
      }
    var next = position + 1
    while next < text.count, text[next] & 0xC0 == 0x80 {
      value = value << 6 | UInt32(text[next] & 0x3F)
      next += 1
    }
    return Unicode.Scalar(value) ?? "\u{FFFD}"
  }
}
