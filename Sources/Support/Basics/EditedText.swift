/// The text of a file that people edit, in whichever encoding their editor saved it.
///
/// Windows' editors write UTF-8 with a byte order mark, or UTF-16 ("Unicode"); both are read. What is in no encoding that can be told
/// for certain is refused by its cause, never guessed: a wrong guess would change names in silence.
package struct EditedText: Hashable, Sendable {
  package enum Encoding: Hashable, Sendable {
    case utf8
    case utf8WithMark
    case utf16LittleEndian
    case utf16BigEndian
  }

  /// Without a byte order mark. Line ends are as they were found.
  package var text: String
  package let encoding: Encoding

  package init(decoding bytes: [UInt8]) throws(EditedTextError) {
    if bytes.starts(with: [0xFF, 0xFE, 0, 0]) || bytes.starts(with: [0, 0, 0xFE, 0xFF]) { throw .utf32 }
    if bytes.starts(with: [0xEF, 0xBB, 0xBF]) {
      (text, encoding) = (try Self.utf8(bytes.dropFirst(3)), .utf8WithMark)
    } else if bytes.starts(with: [0xFF, 0xFE]) {
      (text, encoding) = (try Self.utf16(bytes.dropFirst(2), isLittleEndian: true), .utf16LittleEndian)
    } else if bytes.starts(with: [0xFE, 0xFF]) {
      (text, encoding) = (try Self.utf16(bytes.dropFirst(2), isLittleEndian: false), .utf16BigEndian)
    } else {
      // No text has a NUL; in UTF-16 every other byte of plain English is one.
      guard !bytes.contains(0) else { throw .noText }
      (text, encoding) = (try Self.utf8(bytes[...]), .utf8)
    }
  }

  /// The text as its editor saves it.
  package var encoded: [UInt8] {
    switch encoding {
    case .utf8: Array(text.utf8)
    case .utf8WithMark: [0xEF, 0xBB, 0xBF] + text.utf8
    case .utf16LittleEndian: [0xFF, 0xFE] + text.utf16.flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] }
    case .utf16BigEndian: [0xFE, 0xFF] + text.utf16.flatMap { [UInt8($0 >> 8), UInt8(truncatingIfNeeded: $0)] }
    }
  }

  private static func utf8(_ bytes: ArraySlice<UInt8>) throws(EditedTextError) -> String {
    if let text = String(validating: bytes, as: UTF8.self) { return text }
    let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    // A line end is never within a character, so that one of the lines is to blame.
    let line = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
    throw .notUTF8(line: line + 1)
  }

  private static func utf16(_ bytes: ArraySlice<UInt8>, isLittleEndian: Bool) throws(EditedTextError) -> String {
    guard bytes.count.isMultiple(of: 2) else { throw .brokenUTF16 }
    let units = stride(from: bytes.startIndex, to: bytes.endIndex, by: 2).map { place in
      let (first, second) = (UInt16(bytes[place]), UInt16(bytes[place + 1]))
      return isLittleEndian ? second << 8 | first : first << 8 | second
    }
    guard let text = String(validating: units, as: UTF16.self) else { throw .brokenUTF16 }
    return text
  }
}

/// Why bytes are no text, worded to follow a file's name and a colon.
package enum EditedTextError: Error, Hashable, Sendable, CustomStringConvertible {
  /// - Parameter line: the first that is not, counted from 1.
  case notUTF8(line: Int)
  case brokenUTF16
  case utf32
  /// It has NUL bytes, and nothing says that it is UTF-16.
  case noText

  package var description: String { "\(problem): save the file as UTF-8" }

  /// Without what to do about it, for errors that say that on their own.
  package var problem: String {
    switch self {
    case .notUTF8(let line): "line \(line) is not UTF-8"
    case .brokenUTF16: "it begins as UTF-16, but is not valid UTF-16"
    case .utf32: "it is UTF-32"
    case .noText: "it has NUL bytes, so it is not text, or UTF-16 without a byte order mark"
    }
  }
}
