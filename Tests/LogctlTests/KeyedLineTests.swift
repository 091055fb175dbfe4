import Testing

@testable import Logctl

@Suite("Lines with keys, as editors save them")
struct KeyedLineTests {
  private static let text = "kü:1\nkü:😀\n"
  private static let littleEndian = text.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
  private static let bigEndian = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] }

  private func lines(_ bytes: [UInt8], chunkBytes: Int = 1 << 16) throws -> [[UInt8]] {
    var (splitter, records) = (KeyedLineSplitter(limit: 100), [InputRecord]())
    for start in stride(from: 0, to: bytes.count, by: chunkBytes) {
      try splitter.split(Array(bytes[start...].prefix(chunkBytes)), into: &records)
    }
    try splitter.split(nil, into: &records)
    return records.map(\.bytes)
  }

  @Test(
    "a key has the same bytes in every line and encoding",
    arguments: [
      Array(text.utf8), Array("\u{FEFF}\(text)".utf8), Array("\u{FEFF}kü:1\n\u{FEFF}kü:😀".utf8),
      [0xFF, 0xFE] + littleEndian, [0xFE, 0xFF] + bigEndian,
    ], [1, 3, 1000])
  func encodings(bytes: [UInt8], chunkBytes: Int) throws {
    #expect(try self.lines(bytes, chunkBytes: chunkBytes) == [Array("kü:1".utf8), Array("kü:😀".utf8)])
  }

  @Test(
    "binary keys and values pass as they are", arguments: [[0, 0, 0, 7, 58, 0xFF], [0x1F, 0x8B, 58], [7, 0, 58, 0]])
  func binary(line: [UInt8]) throws {
    #expect(try self.lines(line + [10], chunkBytes: 1) == [line])
  }

  @Test(
    "a value may have a CR",
    arguments: [(Array("a:1\r2\n".utf8), 1), (Array("a:1\nb:2\r3".utf8), 2), ([58, 13, 0xFF], 1)] as [([UInt8], Int)])
  func carriageReturns(bytes: [UInt8], count: Int) throws {
    #expect(try self.lines(bytes).count == count)
  }

  @Test("a short line is not held back until more is typed")
  func shortLine() throws {
    var (splitter, records) = (KeyedLineSplitter(limit: 100), [InputRecord]())
    try splitter.split(Array("k:\n".utf8), into: &records)
    #expect(records.count == 1)
  }

  @Test(
    "other encodings are refused by their cause",
    arguments: [
      ([107, 0, 58, 0, 49, 0, 10, 0], "line 1: the input is UTF-16 without a byte order mark"),
      ([0xFF, 0xFE, 0, 0, 107, 0, 0, 0], "line 1: the input is UTF-32"),
      ([0xFF, 0xFE, 58, 0, 10, 0, 107], "line 2: the input begins as UTF-16, but is not valid"),
      (Array("a:1\rb:2\r".utf8), "line 1: the input's lines end with CR alone"),
      (Array("a:1\rb:2".utf8), "line 1: the input's lines end with CR alone"),
    ] as [([UInt8], String)])
  func refusals(bytes: [UInt8], message: String) {
    let error = #expect(throws: KeyedLineSplitter.InvalidLine.self) { try self.lines(bytes) }
    #expect(error?.description.hasPrefix(message) == true)
  }
}
