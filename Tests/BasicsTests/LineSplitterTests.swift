import Basics
import Testing

@Suite("Lines of a stream")
struct LineSplitterTests {
  private static let text = "{\"a\":1}\n\n{\"büffel\":\"€\"}\nx\n"
  private static let lines = ["{\"a\":1}", "", "{\"büffel\":\"€\"}", "x"]

  @Test("lines come out whole wherever the stream is cut once", arguments: 0...text.utf8.count)
  func oneCut(position: Int) throws {
    let bytes = Array(Self.text.utf8)
    #expect(try split([Array(bytes[..<position]), Array(bytes[position...])]) == Self.lines)
  }

  @Test("lines come out whole from chunks of any size", arguments: 1...7)
  func chunks(size: Int) throws {
    let bytes = Array(Self.text.utf8)
    let chunks = stride(from: 0, to: bytes.count, by: size).map { Array(bytes[$0..<min($0 + size, bytes.count)]) }
    #expect(try split(chunks) == Self.lines)
  }

  @Test("a line without its end is left over")
  func leftOver() throws {
    var splitter = LineSplitter(limit: 100)
    splitter.append(Array("a\nb".utf8))
    #expect(try splitter.next() == Array("a".utf8))
    #expect(try splitter.next() == nil)
    #expect(splitter.finish() == Array("b".utf8))
  }

  @Test("a line may have the maximum length and no more", arguments: ["12345678\n", "12345678"])
  func bound(text: String) throws {
    var splitter = LineSplitter(limit: 8)
    splitter.append(Array(text.utf8))
    _ = try splitter.next()
    var tooLong = LineSplitter(limit: 7)
    tooLong.append(Array(text.utf8))
    #expect(throws: LineSplitter.TooLong.self) { try tooLong.next() }
  }

  private func split(_ chunks: [[UInt8]]) throws -> [String] {
    var splitter = LineSplitter(limit: 100)
    var lines: [String] = []
    for chunk in chunks {
      splitter.append(chunk)
      while let line = try splitter.next() { lines.append(String(decoding: line, as: UTF8.self)) }
    }
    #expect(splitter.finish() == nil)
    return lines
  }
}
