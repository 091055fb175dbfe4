import Basics
import FuzzSupport
import ProgLogClient

@testable import Logctl

extension FuzzTarget {
  /// Records from a file or a pipe, one a line. The first bytes cut the input into reads.
  static let inputLines = FuzzTarget(
    "input-lines", maximumBytes: 512,
    seeds: { ["one\ntwo\n\nthree", "\n", "", "last\n"].map { [2, 3, 4, 5] + Array($0.utf8) } },
    run: { input in
      var choices = FuzzInput(input)
      var cuts = FuzzInput(choices.take(4))
      let body = choices.rest()
      let whole = lines(of: [body])
      let pieces = cuts.pieces(of: body, cuts: 4)
      try require(lines(of: pieces) == whole, "read in \(pieces.map(\.count)), the input has other lines")
      guard let lines = whole else { return false }
      let ends = body.last == UInt8(ascii: "\n") || body.isEmpty
      let joined =
        Array(lines.joined(separator: [UInt8(ascii: "\n")])) + (ends && !lines.isEmpty ? [UInt8(ascii: "\n")] : [])
      try require(joined == body, "the lines are not what was read")
      return true
    })

  /// A record of a topic in JSON, as `logctl produce --input json` finds and reads it.
  static let recordLine = FuzzTarget(
    "record-line", maximumBytes: 256,
    seeds: {
      [
        #"{"value":"v"}"#, #"{"key":"k","value":null,"timestamp_milliseconds":-1}"#,
        #"{"topic":"t","partition":1,"offset":2,"key_base64":"/w==","value_base64":"AA==","headers":[]}"#,
        #"{"value":"","headers":[{"name":"n","value":"v"},{"name":"n","value":null}]}"#,
      ].map { Array($0.utf8) }
    },
    dictionary: [
      "value", "value_base64", "key", "key_base64", "headers", "name", "timestamp_milliseconds", "topic", "partition",
      "offset", "null", "\\u0000", "```json\n", "\r\n", "\u{FEFF}", "\u{A0}",
    ],
    run: { input in
      let whole = objects(in: [input])
      try require(objects(in: input.map { [$0] }) == whole, "read byte by byte, the input has other records")
      let record: TopicRecord
      do {
        record = try JSONTopicRecord(line: input, number: 3).record
      } catch {
        try require("\(error)".hasPrefix("line 3 "), "an error does not name the line: \(error)")
        return false
      }
      let consumed = ConsumedRecord(topic: "t", partition: 1, offset: 2, record: record)
      let line = TopicRecordFormat(format: .json).bytes(of: consumed)
      try require(line.firstIndex(of: UInt8(ascii: "\n")) == line.count - 1, "a record takes more than one line")
      try require(
        try JSONTopicRecord(line: Array(line.dropLast()), number: 1).record == record, "a record does not read back")
      let printed = objects(in: [line], limit: line.count)
      try require(
        printed.0.map(\.bytes) == [Array(line.dropLast())] && printed.1 == nil, "a printed record is not found again")
      return true
    })

  private static func objects(in pieces: [[UInt8]], limit: Int = 200) -> ([InputRecord], InvalidJSONInput?) {
    var splitter = JSONSplitter(limit: limit)
    var records: [InputRecord] = []
    do throws(InvalidJSONInput) {
      for piece in pieces { try splitter.split(piece, into: &records) }
      try splitter.split(nil, into: &records)
      return (records, nil)
    } catch {
      return (records, error)
    }
  }

  private static func lines(of pieces: [[UInt8]]) -> [[UInt8]]? {
    var splitter = LineSplitter(limit: 100)
    var lines: [[UInt8]] = []
    for piece in pieces {
      guard let complete = try? splitter.lines(in: piece) else { return nil }
      lines += complete
    }
    return lines + (splitter.finish().map { [$0] } ?? [])
  }
}
