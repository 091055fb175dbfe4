internal import Basics

/// The text of a model or a policy, and the name that errors give it.
package struct SourceFile: Sendable, Equatable {
  package let name: String
  package let bytes: [UInt8]

  package init(name: String, bytes: [UInt8]) {
    self.name = name
    self.bytes = bytes
  }

  package init(name: String, text: String) { self.init(name: name, bytes: Array(text.utf8)) }

  /// A line without its end.
  struct Line {
    /// Counted from 1.
    let number: Int
    let text: ArraySlice<UInt8>
  }

  /// Decodes the file, checks that it is text, and takes it apart.
  ///
  /// - Parameter limit: the most bytes of the file.
  func lines(limit: Int) throws(PolicyError) -> [Line] {
    guard bytes.count <= limit else {
      throw PolicyError(
        file: name, problem: "the file has \(bytes.count) bytes, more than \(limit)", advice: "make it smaller")
    }
    var lines: [Line] = []
    for (number, text) in zip(1..., try text().split(separator: Byte.newline, omittingEmptySubsequences: false)) {
      let line = Line(number: number, text: text)
      try check(line)
      lines.append(line)
    }
    return lines
  }

  /// With `\n` as the only line end: spreadsheets write a lone `\r`, too.
  private func text() throws(PolicyError) -> [UInt8] {
    let text: [UInt8]
    do { text = Array(try EditedText(decoding: bytes).text.utf8) } catch {
      let advice = "save the file as UTF-8"
      if case .notUTF8(let line) = error {
        throw PolicyError(file: name, line: line, problem: "the line is not UTF-8", advice: advice)
      }
      throw PolicyError(file: name, problem: error.problem, advice: advice)
    }
    guard text.contains(Byte.carriageReturn) else { return text }
    return text.indices.compactMap { place in
      guard text[place] == Byte.carriageReturn else { return text[place] }
      return place + 1 < text.count && text[place + 1] == Byte.newline ? nil : Byte.newline
    }
  }

  private func check(_ line: Line) throws(PolicyError) {
    if let place = line.text.firstIndex(where: { ($0 < 0x20 && $0 != Byte.tab) || $0 == 0x7F }) {
      throw PolicyError(
        file: name, line: line.number, column: line.text[..<place].characters + 1,
        problem: "the line has a control character (\(line.text[place]))", advice: "remove it")
    }
  }

  /// Some editors end a line where others do not: what they show as a rule below a comment would be a part of that comment.
  func checkComment(_ line: Line) throws(PolicyError) {
    let isLineEnd: (Unicode.Scalar) -> Bool = { "\u{85}\u{2028}\u{2029}".unicodeScalars.contains($0) }
    if let character = MisleadingCharacter(in: line.text.text, where: isLineEnd) {
      throw PolicyError(
        file: name, line: line.number, column: character.column, problem: "the comment has \(character)",
        advice: "end the line there, or remove it")
    }
  }
}

/// Characters that mean something in the files.
enum Byte {
  static let newline = UInt8(ascii: "\n")
  static let carriageReturn = UInt8(ascii: "\r")
  static let tab = UInt8(ascii: "\t")
  static let space = UInt8(ascii: " ")
  static let quote = UInt8(ascii: "\"")
  static let comma = UInt8(ascii: ",")
  static let number = UInt8(ascii: "#")
  static let semicolon = UInt8(ascii: ";")
  static let backslash = UInt8(ascii: "\\")
  static let slash = UInt8(ascii: "/")
  static let star = UInt8(ascii: "*")

  static func isBlank(_ byte: UInt8) -> Bool { byte == space || byte == tab }

  /// Blanks but the space, in UTF-8.
  static let unusualBlanks = (0x80...0x3000).compactMap(Unicode.Scalar.init).filter(MisleadingCharacter.isBlank)
    .map { Array(String($0).utf8) }
}

extension Collection<UInt8> {
  /// How many characters the UTF-8 has, as an editor counts columns: bytes that begin one.
  var characters: Int { self.count { $0 & 0xC0 != 0x80 } }

  var text: String { String(decoding: self, as: UTF8.self) }
}

extension ArraySlice<UInt8> {
  /// Without blanks at either end, whichever blanks Unicode has: to casbin they are blanks, too.
  var trimmed: ArraySlice<UInt8> {
    var text = withoutLeadingBlanks
    guard !text.isEmpty else { return prefix(0) }
    while let last = text.last {
      if Byte.isBlank(last) {
        text.removeLast()
      } else if last >= 0x80, let blank = Byte.unusualBlanks.first(where: { text.suffix($0.count).elementsEqual($0) }) {
        text.removeLast(blank.count)
      } else {
        break
      }
    }
    return text
  }

  var withoutLeadingBlanks: ArraySlice<UInt8> {
    var text = self
    while let first = text.first {
      if Byte.isBlank(first) {
        text.removeFirst()
      } else if first >= 0x80, let blank = Byte.unusualBlanks.first(where: { text.starts(with: $0) }) {
        text.removeFirst(blank.count)
      } else {
        break
      }
    }
    return text
  }
}

extension String {
  /// Compared as bytes, as casbin does. Swift's `==` takes canonically equivalent texts for one, and a certificate for
  /// a name of the other form would pass.
  func isSame(as other: String) -> Bool { utf8.elementsEqual(other.utf8) }
}
