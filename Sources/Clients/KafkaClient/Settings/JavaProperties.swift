package import Basics

/// The entries of a file in the syntax of `java.util.Properties`.
package struct JavaProperties: Sendable {
  package struct Entry: Hashable, Sendable {
    /// Where it begins, counted from 1.
    package var line: Int
    /// With its escapes as they were typed, which is how librdkafka takes a value.
    package var literal: String

    /// nil: it has a `\u` that is not followed by four hexadecimal digits.
    package var value: String? { JavaProperties.unescape(literal) }
  }

  /// The entries by key. If a key is repeated, the last entry wins.
  package private(set) var entries: [String: Entry] = [:]

  package init(parsing bytes: [UInt8]) throws(EditedTextError) {
    let text: String
    do { text = try EditedText(decoding: bytes).text } catch .notUTF8 {
      // Java's own encoding for these files.
      text = String(decoding: bytes.map(UInt16.init), as: UTF16.self)
    }
    let lines = text.split(omittingEmptySubsequences: false) { $0 == "\n" || $0 == "\r" || $0 == "\r\n" }
    var open: (line: Int, bytes: [UInt8])?
    for (index, whole) in lines.enumerated() {
      let line = Array(whole.utf8.drop(while: Self.isBlank))
      if open == nil, line.first.map("#!".utf8.contains) ?? true { continue }
      let continues = !line.reversed().prefix { $0 == UInt8(ascii: "\\") }.count.isMultiple(of: 2)
      if open == nil { open = (index + 1, []) }
      open?.bytes += line.dropLast(continues ? 1 : 0)
      if let entry = open, !continues || index == lines.count - 1 {
        add(entry.bytes, line: entry.line)
        open = nil
      }
    }
  }

  private mutating func add(_ bytes: [UInt8], line: Int) {
    var end = 0
    while end < bytes.count, !Self.isBlank(bytes[end]), !"=:".utf8.contains(bytes[end]) {
      end += bytes[end] == UInt8(ascii: "\\") ? 2 : 1
    }
    var value = bytes.dropFirst(end).drop(while: Self.isBlank)
    if let first = value.first, "=:".utf8.contains(first) { value = value.dropFirst().drop(while: Self.isBlank) }
    let key = String(decoding: bytes.prefix(end), as: UTF8.self)
    entries[Self.unescape(key) ?? key] = Entry(line: line, literal: String(decoding: value, as: UTF8.self))
  }

  private static func isBlank(_ byte: UInt8) -> Bool { " \t\u{C}".utf8.contains(byte) }

  private static func unescape(_ text: String) -> String? {
    var (rest, units) = (Array(text.utf16)[...], [UInt16]())
    while let unit = rest.popFirst() {
      guard unit == UInt8(ascii: "\\"), let escaped = rest.popFirst() else {
        units.append(unit)
        continue
      }
      switch Unicode.Scalar(escaped) {
      case "t": units += "\t".utf16
      case "n": units += "\n".utf16
      case "r": units += "\r".utf16
      case "f": units += "\u{C}".utf16
      case "u":
        let digits = String(decoding: rest.prefix(4), as: UTF16.self)
        guard digits.count == 4, digits.allSatisfy(\.isHexDigit), let code = UInt16(digits, radix: 16) else {
          return nil
        }
        units.append(code)
        rest = rest.dropFirst(4)
      default: units.append(escaped)
      }
    }
    return String(decoding: units, as: UTF16.self)
  }
}
