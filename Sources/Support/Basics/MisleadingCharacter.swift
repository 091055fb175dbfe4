/// A character that looks like a blank or like nothing, and is neither a space nor a tab to whoever reads the file: it comes along when
/// text is copied from a web page or a chat. As a part of a name it makes a rule or a setting that nobody can see to be another one.
package struct MisleadingCharacter: Hashable, Sendable, CustomStringConvertible {
  /// Counted from 1.
  package let line: Int
  /// Counted from 1, in characters as editors count them.
  package let column: Int
  package let scalar: Unicode.Scalar

  /// The first one in a text.
  ///
  /// - Parameter isMeant: which of them count, where some are harmless.
  package init?(in text: some StringProtocol, where isMeant: (Unicode.Scalar) -> Bool = { _ in true }) {
    var (line, column) = (1, 1)
    var previous: Unicode.Scalar = " "
    for scalar in text.unicodeScalars {
      if Self.isMisleading(scalar), !Self.shapes(scalar, previous), isMeant(scalar) {
        (self.line, self.column, self.scalar) = (line, column, scalar)
        return
      }
      (line, column) = scalar == "\n" ? (line + 1, 1) : (line, column + 1)
      previous = scalar
    }
    return nil
  }

  /// As in "a no-break space (U+00A0)".
  package var description: String {
    let name =
      switch scalar.value {
      case 0xA0, 0x202F: "a no-break space"
      case 0xFEFF: "a byte order mark"
      case _ where scalar.properties.generalCategory == .spaceSeparator: "an unusual space"
      case 0x2028, 0x2029, 0x85: "an unusual line ending"
      default: "an invisible character"
      }
    let digits = String(scalar.value, radix: 16, uppercase: true)
    return "\(name) (U+\(String(repeating: "0", count: max(0, 4 - digits.count)))\(digits))"
  }

  /// Blanks but the space, and what is drawn as nothing or turns the text's direction.
  package static func isMisleading(_ scalar: Unicode.Scalar) -> Bool {
    guard !scalar.isASCII else { return false }
    return switch scalar.properties.generalCategory {
    case .spaceSeparator, .lineSeparator, .paragraphSeparator, .format, .control: true
    default: scalar.properties.isDefaultIgnorableCodePoint
    }
  }

  /// A blank to everybody but programs that know only the space.
  package static func isBlank(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.generalCategory == .spaceSeparator }

  /// Joiners and variation selectors change how the character before them is drawn, in Persian, in Hindi, in emoji. No letter of
  /// Europe's scripts, which stand before the others in Unicode, has a use for them.
  private static func shapes(_ scalar: Unicode.Scalar, _ previous: Unicode.Scalar) -> Bool {
    switch scalar.value {
    case 0x200C, 0x200D, 0xFE0E, 0xFE0F: previous.value >= 0x590 && !isMisleading(previous)
    default: false
    }
  }
}
