/// Why a text cannot name a topic.
package enum TopicNameError: Error, Equatable, Sendable {
  case empty
  case tooLong(length: Int)
  /// "." or "..": tools that keep a folder for each topic would leave it.
  case dots(String)
  /// The first character that is not allowed. Positions count from 1.
  case character(Unicode.Scalar, position: Int, name: String)
}

extension TopicNameError: CustomStringConvertible {
  private static let rule =
    "a name has 1 to \(TopicName.maximumLength) of the characters a-z, A-Z, 0-9, \".\", \"_\" and \"-\""

  package var description: String {
    switch self {
    case .empty: "the topic name is empty: \(Self.rule)"
    case .tooLong(let length): "the topic name has \(length) characters: \(Self.rule)"
    case .dots(let name): "\"\(name)\" cannot be the name of a topic: \(Self.rule), but is not \".\" or \"..\""
    case .character(let scalar, let position, let name):
      "the topic name \(Self.quoted(name)) has \(Self.noun(scalar)) at position \(position): \(Self.rule)"
    }
  }

  /// A human-readable name for the character. Most names with such a character were pasted, and it cannot be seen.
  private static func noun(_ scalar: Unicode.Scalar) -> String {
    switch scalar {
    case " ": "a blank"
    case "\t": "a tab"
    case "\n", "\r": "a line break"
    case "\u{FEFF}": "a byte order mark (U+FEFF)"
    case _ where isVisible(scalar): "the character \"\(scalar)\""
    default: "an invisible character (\(scalar.escaped(asASCII: true)))"
    }
  }

  /// With every character visible, and no longer than a name can be.
  private static func quoted(_ name: String) -> String {
    let scalars = name.unicodeScalars
    let shown = scalars.prefix(TopicName.maximumLength).map {
      $0 == " " || isVisible($0) ? String($0) : $0.escaped(asASCII: true)
    }
    return "\"\(shown.joined())\(scalars.count > shown.count ? "…" : "")\""
  }

  private static func isVisible(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator, .paragraphSeparator:
      false
    default: true
    }
  }
}
