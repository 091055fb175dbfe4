internal import Basics

/// Takes a line of `policy.csv` apart: fields between commas, without the blanks around them; a field in double
/// quotes is as it stands, with `""` for a quote.
enum CSVLine {
  struct Field: Equatable {
    var text: [UInt8]
    /// Where it begins in the line.
    let start: Int
    /// The reason why casbin reads the field as another name, or why the name is not what it looks like.
    var remark: Remark?
  }

  struct Remark: Equatable {
    let kind: PolicyWarnings.Kind
    let place: Int
    let problem: String
    let advice: String
  }

  struct Invalid: Error, Equatable {
    /// In the line.
    let place: Int
    let problem: String
    let advice: String
  }

  static func fields(of line: ArraySlice<UInt8>, separator: UInt8 = Byte.comma) throws(Invalid) -> [Field] {
    var fields: [Field] = []
    var rest = line
    while true {
      rest = rest.withoutLeadingBlanks
      fields.append(rest.first == Byte.quote ? try quoted(&rest, separator) : try plain(&rest, separator))
      guard rest.popFirst() != nil else { return fields }
    }
  }

  /// Up to a separator, which stays.
  private static func plain(_ rest: inout ArraySlice<UInt8>, _ separator: UInt8) throws(Invalid) -> Field {
    let cell = rest.prefix { $0 != separator }
    let text = cell.trimmed
    rest = rest[cell.endIndex...]
    if let quote = text.firstIndex(of: Byte.quote) {
      throw Invalid(
        place: quote, problem: "there is a quote within a field",
        advice: "quote the whole field, and write \"\" for the quote")
    }
    // casbin would take it for a part of the field, and the line would never match.
    if let comment = text.firstIndex(of: Byte.number), comment > text.startIndex, Byte.isBlank(text[comment - 1]) {
      throw Invalid(
        place: comment, problem: "there is a comment after a field",
        advice: "put it on its own line, or quote the field")
    }
    if let tab = text.firstIndex(of: Byte.tab) {
      throw Invalid(place: tab, problem: "there is a tab within a field", advice: "separate fields with commas")
    }
    if let trap = trap(in: text) {
      throw Invalid(
        place: text.startIndex + trap.place, problem: "the field has \(trap.name), which would be part of the name",
        advice: "remove it, or put a name that really has it in double quotes")
    }
    var field = Field(text: Array(text), start: cell.startIndex)
    if !rest.isEmpty, !text.isEmpty, text.endIndex < cell.endIndex {
      field.remark = Remark(
        kind: .blankBeforeComma, place: text.endIndex,
        problem: "a blank stands before the comma, and casbin would take it for a part of the name",
        advice: "take it away; here it does not count")
    }
    return field
  }

  private static func quoted(_ rest: inout ArraySlice<UInt8>, _ separator: UInt8) throws(Invalid) -> Field {
    var field = Field(text: [], start: rest.startIndex)
    rest.removeFirst()
    while let byte = rest.popFirst() {
      guard byte == Byte.quote else {
        field.text.append(byte)
        continue
      }
      if rest.first == Byte.quote {
        field.text.append(Byte.quote)
        rest.removeFirst()
        continue
      }
      rest = rest.withoutLeadingBlanks
      guard let next = rest.first, next != separator else {
        field.remark = remark(on: field)
        return field
      }
      throw Invalid(
        place: rest.startIndex, problem: "there is text after the closing quote",
        advice: "put a comma before it, or write \"\" for a quote within the field")
    }
    throw Invalid(place: field.start, problem: "the quote is not closed", advice: "close it on the same line")
  }

  /// Spreadsheets quote what they were given, with the blank that stood behind a comma.
  private static func remark(on field: Field) -> Remark? {
    let text = field.text[...]
    let hasBlank = text.trimmed.count < text.count
    guard let name = hasBlank ? "a blank at one end" : trap(in: text)?.name else { return nil }
    return Remark(
      kind: .literalName, place: field.start, problem: "the quoted name has \(name), and is used as written",
      advice: "remove it, unless the name in the certificate has it too")
  }

  /// Finds a character in a name that is invisible, or could be mistaken for quotes around the name.
  ///
  /// - Returns: its offset in the text, in bytes, and how an error names it.
  private static func trap(in text: ArraySlice<UInt8>) -> (place: Int, name: String)? {
    if let tab = text.firstIndex(of: Byte.tab) { return (tab - text.startIndex, "a tab") }
    let string = text.text
    let scalars = string.unicodeScalars
    if text.contains(where: { $0 >= 0x80 }), let character = MisleadingCharacter(in: string) {
      return (String(scalars.prefix(character.column - 1)).utf8.count, "\(character)")
    }
    guard scalars.count > 1, let first = scalars.first, let last = scalars.last, quotes.contains(first),
      quotes.contains(last)
    else { return nil }
    return (0, "the quotes \(first)\(last) around it")
  }

  /// All but the one that is a quote in CSV.
  private static let quotes = Set(
    "'`\u{B4}\u{2018}\u{2019}\u{201A}\u{201B}\u{201C}\u{201D}\u{201E}\u{201F}\u{AB}\u{BB}".unicodeScalars)

  /// Writes fields so that they read back: a field is quoted where it has to be.
  static func text(_ fields: [String]) -> String {
    fields.map { needsQuotes($0) ? quoted($0) : $0 }.joined(separator: ", ")
  }

  private static func needsQuotes(_ field: String) -> Bool {
    let text = Array(field.utf8)[...]
    return text.isEmpty || text.contains { $0 == Byte.comma || $0 == Byte.quote || $0 == Byte.number }
      || text.trimmed.count < text.count || trap(in: text) != nil
  }

  /// By scalars: a quote with a combining mark behind it is one character, and no quote, to Swift.
  private static func quoted(_ field: String) -> String {
    var text = "\"".unicodeScalars
    for scalar in field.unicodeScalars {
      if scalar == "\"" { text.append(scalar) }
      text.append(scalar)
    }
    text.append("\"")
    return String(text)
  }
}
