import Glibc

/// For looking again and again at what a running program has printed. Splitting all of it into characters each time would take the
/// processors from that program.
extension String {
  private static let lineFeed = UInt8(ascii: "\n")

  /// The last line that has its line feed; what follows it is still being written.
  package var lastWholeLine: Substring? {
    guard let end = utf8.lastIndex(of: Self.lineFeed) else { return nil }
    return self[(utf8[..<end].lastIndex(of: Self.lineFeed).map(utf8.index(after:)) ?? startIndex)..<end]
  }

  package func lines(containing text: String) -> [String] {
    precondition(!text.isEmpty)
    return withCString { first in
      var lines: [String] = []
      var rest = first
      while let match = strstr(rest, text) {
        var start = UnsafePointer(match)
        while start > rest, start[-1] != Self.lineFeed { start -= 1 }
        let count = strcspn(start, "\n")
        lines.append(String(decoding: UnsafeRawBufferPointer(start: start, count: Int(count)), as: UTF8.self))
        rest = start + Int(count)
      }
      return lines
    }
  }
}
