import ArgumentParser
import Basics

/// The separator between the key and the value in a line.
struct KeySeparator: Equatable, Sendable {
  /// A line that cannot be split.
  struct Missing: Error, CustomStringConvertible {
    let separator: String
    /// From 1.
    let line: Int

    var description: String {
      "line \(self.line) has no '\(self.separator)' after its key: correct the line, or --key-separator"
    }
  }

  let bytes: [UInt8]
  private let argument: String

  /// It has kcat's escapes: `\t`, `\r`, `\n` and `\xNN`.
  init(argument: String) throws(ValidationError) {
    self.argument = argument
    let escapes: [Substring: UInt8] = [#"\t"#: 9, #"\n"#: 10, #"\r"#: 13]
    self.bytes = argument.matches(of: /(?s)\\[tnr]|\\x([0-9A-Fa-f]{1,2})|./).flatMap { match in
      (escapes[match.0] ?? match.1.flatMap { UInt8($0, radix: 16) }).map { [$0] } ?? Array(match.0.utf8)
    }
    guard !self.bytes.isEmpty, !self.bytes.contains(UInt8(ascii: "\n")) else {
      throw ValidationError(#"a separator needs at least one character, and no newline: for example : or '\t'"#)
    }
  }

  /// At the first separator, so a value may have more of them.
  func split(_ line: [UInt8], number: Int) throws(Missing) -> (key: [UInt8], value: [UInt8]) {
    let found = line.withUnsafeBytes { line in self.bytes.withUnsafeBytes { line.range(ofBytes: $0) } }
    guard let found else { throw Missing(separator: self.argument, line: number) }
    return (Array(line[..<found.lowerBound]), Array(line[found.upperBound...]))
  }
}
