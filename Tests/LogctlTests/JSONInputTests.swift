import ProgLogClient
import Testing

@testable import Logctl

/// Files of records as people, editors and other programs write them.
@Suite("logctl produce --input json")
struct JSONInputTests {
  private static let first = #"{"key":"k","value":"é😀 }\"]\\"}"#
  private static let second = #"{"value":"```","headers":[{"name":"n","value":"v"},{"name":"m","value":null}]}"#
  private static let records = [
    TopicRecord(key: Array("k".utf8), value: Array(#"é😀 }"]\"#.utf8)),
    TopicRecord(value: Array("```".utf8), headers: [.init(name: "n", value: [0x76]), .init(name: "m", value: nil)]),
  ]

  private static let layouts: [String] = [
    "\(first)\n\(second)", "\(first)\n\(second)\n", "\(first)\n\(second)\n\n", "\n\(first)\n \t\n\u{A0}\n\(second)\n  ",
    "[\(first),\(second)]", "[\n  \(first),\n  \(second),\n]\n", "[\(first)]\n[]\n[\(second)]",
    "\(first),\n\(second),\n",
    "\(first)\(second)", "```json\n\(first)\n\(second)\n```\n", "~~~\n[\(first),\n\(second)]\n~~~",
    "```json \(first) \(second)```", "\(first)\n\u{FEFF}\(second)\n", "\u{1E}\(first)\n\u{1E}\(second)\n",
    "{\n  \"key\": \"k\",\n\u{A0}\u{A0}\"value\": \(#""é😀 }\"]\\""#)\n}\n\(second)\n",
  ]

  private static func utf16(_ text: String, isLittleEndian: Bool = true) -> [UInt8] {
    text.utf16.map { isLittleEndian ? $0 : $0.byteSwapped }.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
  }

  /// The same bytes in each encoding and with each line end.
  private static func saved(_ text: String) -> [[UInt8]] {
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    return ["\n", "\r\n", "\r"].map { lines.joined(separator: $0) }.flatMap { [$0, "\u{FEFF}" + $0] }
      .flatMap { [Array($0.utf8), Self.utf16($0), Self.utf16($0, isLittleEndian: false)] }
  }

  private func split(_ bytes: [UInt8], by size: Int, limit: Int = 100) throws(InvalidJSONInput) -> [InputRecord] {
    var splitter = JSONSplitter(limit: limit)
    var records: [InputRecord] = []
    for start in stride(from: 0, to: bytes.count, by: size) {
      try splitter.split(Array(bytes[start...].prefix(size)), into: &records)
    }
    try splitter.split(nil, into: &records)
    return records
  }

  @Test("every layout gives the same records, in every encoding and however it is read", arguments: layouts)
  func layout(text: String) throws {
    for bytes in Self.saved(text) {
      for size in [1, 3, 1_000] {
        let records = try self.split(bytes, by: size).map { try JSONTopicRecord(line: $0.bytes, number: 1).record }
        #expect(records == Self.records)
      }
    }
  }

  @Test("a comma after the last member is forgiven")
  func trailingComma() throws {
    let records = try self.split(Array(#"{"value":",","headers":[{"name":"n","value":null,}, ],}"#.utf8), by: 1_000)
    #expect(
      try records.map { try JSONTopicRecord(line: $0.bytes, number: 1).record }
        == [TopicRecord(value: Array(",".utf8), headers: [.init(name: "n", value: nil)])])
  }

  @Test("input without records is no error", arguments: ["", "\n", " \n\n", "[]", "```\n```\n"])
  func empty(text: String) throws {
    for bytes in Self.saved(text) { #expect(try self.split(bytes, by: 1) == []) }
  }

  @Test("a record knows where it begins")
  func places() throws {
    for bytes in Self.saved("{}\n\n[{\"é\":\n1}, {}]") {
      #expect(
        try self.split(bytes, by: 1).map { "\($0.place)" }
          == ["line 1, column 1", "line 3, column 2", "line 4, column 5"])
    }
    #expect(
      InvalidRecordLine(line: 4, column: 5, reason: "r", advice: "a").description
        == "the object in line 4, column 5 is not a record in JSON: r: a")
  }

  @Test(
    "a record has the same text and place whether one read has all of it or not",
    arguments: [
      "{\"a\":\"é😀\"} {}", "{\r\n\t\"a\":\r[1,\n{}]} {}", "\r{}\n{}", #"{"a":01} {"a":[1,]} {"a":"\ud83d"} {}"#,
    ])
  func wholeRecords(text: String) throws {
    #expect(try self.split(Array(text.utf8), by: 1_000) == self.split(Array(text.utf8), by: 1))
  }

  @Test("a record is delivered at its bracket, without waiting for more input")
  func isPrompt() throws {
    var splitter = JSONSplitter(limit: 100)
    var records: [InputRecord] = []
    try splitter.split(Array("[\(Self.first)".utf8), into: &records)
    #expect(records.map(\.bytes) == [Array(Self.first.utf8)])
  }

  @Test(
    "a mistake is named with its place",
    arguments: [
      ("Here they are:\n```\n{}\n```", "line 1, column 1: a record begins with '{', not with 'H': remove"),
      ("```\n{}\n```\nEnjoy", "line 4, column 1: a record begins with '{', not with 'E'"),
      ("[\n \"a\"]", "line 2, column 2: a record begins with '{', not with '\"'"),
      ("{}\n\u{1B}[0m", "line 2, column 1: a record begins with '{', not with U+001B"),
      ("{}\n\n# note", "line 3, column 1: JSON has no comments"),
      ("{\"value\":\"a\" // note\n}", "line 1, column 14: JSON has no comments"),
      ("{}}", "line 1, column 3: this bracket closes nothing"), ("[[{}]]", "line 1, column 2: an array is within"),
      ("`{}`", "line 1, column 1: a Markdown fence has"), ("{'value':'a'}", "line 1, column 2: a single quote is not"),
      ("{\"headers\":[,]}", "line 1, column 13: ',' is not valid JSON here"),
      ("{value:1}", "line 1, column 2: 'v' is not valid JSON here: put names"),
      ("{\"value\":“a”}", "line 1, column 10: '“' is not valid JSON here"),
      ("{}\n{\"value\":\"a}\n{}", "line 2, column 13: a string is still open"),
      ("{\"value\":\"\t\"}", #"line 1, column 11: a string has the control character U+0009: write it as \u0009"#),
      (#"{"value":"é\"😀\q"}"#, "line 1, column 16: a string has an escape"),
      (#"{"value":None}"#, "line 1, column 10: 'N' is not valid JSON here"),
      (#"{"value":"say "hi""}"#, "line 1, column 16: text follows a string"),
      ("{\"key\":\"k\"\n\"value\":null}", "line 2, column 1: text follows a string"),
      (#"{"value":"C:\dir"}"#, "line 1, column 14: a string has an escape"),
      ("{\"value\":\"a\"\n{}", "line 1, column 1: the record that begins here is still open at the '{' in line 2,"),
      ("{}\n{\"value\":", "line 2, column 1: the input ends within the record"),
      ("\n[{},\n{}", "line 2, column 1: the input ends within the array"),
    ])
  func mistake(text: String, message: String) {
    for bytes in Self.saved(text) {
      for size in [1, 1_000] {
        let error = #expect(throws: InvalidJSONInput.self) { try self.split(bytes, by: size) }
        #expect(error?.description.prefix(message.count) == message[...])
      }
    }
  }

  @Test(
    "bytes that are no text are named",
    arguments: [
      ([0xFF, 0xFE, 0, 0, 0x7B, 0, 0, 0], .encoding(.utf32)), ([0, 0, 0, 0x7B], .encoding(.utf32)),
      ([0x1F, 0x8B, 8, 0], .encoding(.gzip)), (utf16("{}") + [0x0A], .encoding(.brokenUTF16)),
      (utf16("{\"") + [0x00, 0xDC], .encoding(.brokenUTF16)),
      (utf16("{\"") + [0x00, 0xD8, 0x22, 0], .encoding(.brokenUTF16)), ([0x7B, 0x7D, 0xA0, 0x0A], .notUTF8),
      ([0x7B, 0x7D, 0xC2], .notUTF8),
    ] as [([UInt8], InvalidJSONInput.Cause)])
  func noText(bytes: [UInt8], cause: InvalidJSONInput.Cause) {
    let error = #expect(throws: InvalidJSONInput.self) { try self.split(bytes, by: 1) }
    #expect(error?.cause == cause)
  }

  @Test("a record of just the limit passes; one byte more is an error", arguments: [2, 1_000])
  func limit(size: Int) throws {
    let bytes = Array("\n{\"a\":1}".utf8)
    #expect(try self.split(bytes, by: size, limit: 7).count == 1)
    #expect(throws: InvalidJSONInput(place: TextPlace(line: 2, column: 1), cause: .tooLong(limit: 6))) {
      try self.split(bytes, by: size, limit: 6)
    }
  }
}
