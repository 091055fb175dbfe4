#if canImport(FoundationEssentials)
import FoundationEssentials
#else
import Foundation
#endif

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
  /// Foundation does not say which mark it found, and a file that is changed must keep its encoding.
  package let encoding: Encoding

  package init(decoding bytes: [UInt8]) throws(EditedTextError) {
    if bytes.starts(with: [0xFF, 0xFE, 0, 0]) || bytes.starts(with: [0, 0, 0xFE, 0xFF]) { throw .utf32 }
    switch bytes.prefix(2) {
    case [0xFF, 0xFE]: encoding = .utf16LittleEndian
    case [0xFE, 0xFF]: encoding = .utf16BigEndian
    default: encoding = bytes.starts(with: "\u{FEFF}".utf8) ? .utf8WithMark : .utf8
    }
    let isUTF16 = encoding == .utf16LittleEndian || encoding == .utf16BigEndian
    // Foundation would drop an odd last byte in silence.
    if isUTF16, !bytes.count.isMultiple(of: 2) { throw .brokenUTF16 }
    // No text has a NUL; in UTF-16 every other byte of plain English is one.
    if encoding == .utf8, bytes.contains(0) { throw .noText }
    guard let text = String(bytes: bytes, encoding: isUTF16 ? .utf16 : .utf8) else {
      if isUTF16 { throw .brokenUTF16 }
      // A line end is never within a character, so one of the lines is to blame.
      let lines = bytes.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      throw .notUTF8(line: (lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0) + 1)
    }
    self.text = text
  }

  /// The text as its editor saves it.
  package var encoded: [UInt8] {
    let marked = "\u{FEFF}" + text
    return switch encoding {
    case .utf8: Array(text.utf8)
    case .utf8WithMark: Array(marked.utf8)
    case .utf16LittleEndian: Array(marked.data(using: .utf16LittleEndian) ?? Data())
    case .utf16BigEndian: Array(marked.data(using: .utf16BigEndian) ?? Data())
    }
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
