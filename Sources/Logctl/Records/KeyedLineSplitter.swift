import Basics

/// Cuts the input of `--key-separator` into lines, in whichever encoding an editor has saved it.
///
/// A key decides the partition, so the same key must have the same bytes in every line and every file.
struct KeyedLineSplitter {
  struct InvalidLine: Error, Equatable, CustomStringConvertible {
    /// From 1.
    let line: Int
    let problem: String

    var description: String { "line \(self.line): \(self.problem)" }
  }

  private static let mark = Array("\u{FEFF}".utf8)

  private var transcoder = TextTranscoder(isJSON: false)
  private var splitter: LineSplitter
  private var count = 0

  init(limit: Int) { self.splitter = LineSplitter(limit: limit) }

  /// Appends the lines that end in `chunk`; after a failure, those before it.
  ///
  /// - Parameter chunk: `nil` at the end of the input.
  mutating func split(_ chunk: [UInt8]?, into records: inout [InputRecord]) throws {
    var text: [UInt8] = []
    var failure: TextTranscoder.Failure?
    do { try self.transcoder.transcode(chunk, into: &text) } catch { failure = error }
    var lines = try self.splitter.lines(in: text)
    if chunk == nil, failure == nil, let last = self.splitter.finish(), last != Self.mark {
      guard self.count + lines.count > 0 || !Self.hasLinesEndingInCR(last) else {
        throw InvalidLine(line: 1, problem: "the input's lines end with CR alone: save it with LF or CRLF")
      }
      lines.append(last)
    }
    for var line in lines {
      self.count += 1
      // Files that were joined with cat have a mark at the start of later lines too.
      if line.starts(with: Self.mark) { line.removeFirst(Self.mark.count) }
      if self.count == 1, Self.looksLikeUTF16(line) {
        throw InvalidLine(line: 1, problem: "the input is UTF-16 without a byte order mark: save it as UTF-8")
      }
      records.append(InputRecord(bytes: line, place: TextPlace(line: self.count)))
    }
    if let failure { throw InvalidLine(line: self.count + 1, problem: failure.description) }
  }

  /// Such a file would become one record. Binary values may have this byte anywhere, so only text counts.
  private static func hasLinesEndingInCR(_ input: [UInt8]) -> Bool {
    input.dropLast().contains(UInt8(ascii: "\r")) && String(validating: input, as: UTF8.self) != nil
  }

  /// Printable ASCII alternates with NUL, which a binary key hardly does for long.
  private static func looksLikeUTF16(_ line: [UInt8]) -> Bool {
    let start = Array(line.prefix(6))
    guard start.count == 6 else { return false }
    return (0...1).contains { parity in
      start.indices.allSatisfy {
        $0 % 2 == parity ? start[$0] == 0 : (0x20...0x7E).contains(start[$0]) || start[$0] == 9
      }
    }
  }
}
