import ArgumentParser
import FoundationEssentials
import ProgLogClient
import Testing

@testable import Logctl

@Suite("logctl's output of topics")
struct TopicFormatTests {
  private static let time = Date(timeIntervalSince1970: 1_795_273_445.123)

  private static func consumed(_ record: TopicRecord) -> ConsumedRecord {
    ConsumedRecord(topic: "orders", partition: 3, offset: 7, record: record)
  }

  private static let full = TopicRecord(
    key: Array("k".utf8), value: Array("a\"b/c".utf8),
    headers: [.init(name: "n", value: Array("v".utf8)), .init(name: "m", value: nil)], timestamp: time)

  @Test(
    "a record is printed as asked",
    arguments: [
      (.text, [], "a\"b/c\n"), (.text, [.key], "k\ta\"b/c\n"),
      (.text, [.partition, .offset, .timestamp, .headers], "3\t7\t2026-11-21T15:04:05.123Z\tn=v,m=\ta\"b/c\n"),
      (.raw, [], "a\"b/c"), (.base64, [], "YSJiL2M=\n"), (.offsetValue, [], "7\ta\"b/c\n"),
      (
        .json, [],
        #"{"headers":[{"name":"n","value":"v"},{"name":"m","value":null}],"key":"k","offset":7,"partition":3,"#
          + #""timestamp_milliseconds":1795273445123,"topic":"orders","value":"a\"b/c"}"# + "\n"
      ),
    ] as [(RecordFormat, [TopicPrintOptions.Column], String)])
  func records(format: RecordFormat, columns: [TopicPrintOptions.Column], expected: String) {
    let bytes = TopicRecordFormat(format: format, columns: columns).bytes(of: Self.consumed(Self.full))
    #expect(String(decoding: bytes, as: UTF8.self) == expected)
  }

  @Test(
    "what is printed as JSON can be read again",
    arguments: [
      full, TopicRecord(value: nil), TopicRecord(value: []), TopicRecord(key: [], value: [0xFF, 0]),
      TopicRecord(key: [0xFE], value: [10], headers: [.init(name: "", value: [0x80])]),
      TopicRecord(value: [1], timestamp: Date(timeIntervalSince1970: -0.001)),
    ])
  func roundTrip(record: TopicRecord) throws {
    var line = TopicRecordFormat(format: .json).bytes(of: Self.consumed(record))
    #expect(line.removeLast() == UInt8(ascii: "\n") && !line.contains(UInt8(ascii: "\n")))
    #expect(try JSONTopicRecord(line: line, number: 1).record == record)
  }

  @Test(
    "a line that is no record is named, with what is wrong",
    arguments: [
      ("", "it is not valid JSON"), ("{\"value\":", "it is not valid JSON"),
      ("{}", "it has neither value nor value_base64"),
      (#"{"value":"a","value_base64":"YQ=="}"#, "it has both value and value_base64"),
      (#"{"value_base64":"?"}"#, "value_base64 is not base64"), (#"{"value":1}"#, "value has the wrong type"),
      (#"{"vaule":"a"}"#, "there is no field 'vaule'; known ones are topic, partition,"),
      (#"{"value":"a","headers":[{"name":"n"}]}"#, "it has neither value nor value_base64"),
      (#"{"value":"a","headers":[{"value":"n"}]}"#, "name is missing"), ("[]", "wrong type"),
      (#"{"value":{"id":1}}"#, "it must be a string"), (#"{"value":"a","headers":{}}"#, "headers are written as"),
      (#"{"value":"a","partition":-1}"#, "partition must be a whole number from 0, without quotes"),
      (#"{"value":"a","headers":[{"name":1,"value":null}]}"#, "headers.[0].name has the wrong type"),
      (#"{"value":"a","headers":[{"key":"n"}]}"#, "no field 'key'; known ones are name, value, value_base64"),
      (#"{"value":"a","timestamp_milliseconds":"1"}"#, "must be a whole number"),
      (#"{"value":"a","timestamp_milliseconds":1.5}"#, "must be a whole number"),
      (#"{"z":1,"\u0062":2}"#, "there is no field 'b'"), (#"{"vaule":"a",}"#, "it is not valid JSON"),
      (#"{"value":"a"} 1"#, "it is not valid JSON"), (#"{"value":"\ud83d"}"#, "it is not valid JSON"),
      (#"{"value":"a","headers":[{"name":"n","value":null},1]}"#, "headers.[1] has the wrong type"),
    ])
  func invalidLines(line: String, reason: String) {
    let error = #expect(throws: InvalidRecordLine.self) {
      try JSONTopicRecord(line: Array(line.utf8), number: 3).record
    }
    #expect(error?.description.hasPrefix("line 3 is not a record in JSON: ") == true)
    #expect(error?.reason.contains(reason) == true, "\(error?.reason ?? "")")
  }

  @Test(
    "names may have escapes, the first of two values counts, and unused fields may hold anything",
    arguments: [
      #"{"val\u0075e":"a"}"#, #"{"value":"\u0061"}"#, #"{"value":"a","value":"b"}"#, #"{"value_base64":"YQ\u003d="}"#,
      #" { "value" : "a" , "headers" : [ ] } "#, #"{"term":{"value":["b"]},"topic":7,"offset":"1","value":"a"}"#,
    ])
  func spellings(line: String) throws {
    let read = try JSONTopicRecord(line: Array(line.utf8), number: 1)
    #expect(read.record == TopicRecord(value: [0x61]) && read.topic == nil && read.offset == nil)
  }

  @Test("a record of the topic log, as consume prints it without --topic, can be read")
  func recordOfLog() throws {
    let line = Array(#"{"offset":1,"term":1,"value":"a"}"#.utf8)
    #expect(try JSONTopicRecord(line: line, number: 1).record == TopicRecord(value: [0x61]))
  }

  @Test("whole numbers may have any spelling, and null is none")
  func numbers() throws {
    let line = #"{"value":"a","timestamp_milliseconds":1e3,"partition":2.0,"offset":null,"headers":null}"#
    let read = try JSONTopicRecord(line: Array(line.utf8), number: 1)
    #expect(read.record.timestampMilliseconds == 1_000 && read.partition == 2 && read.offset == nil)
  }

  @Test("text in another encoding is named as such")
  func latin1() {
    let error = #expect(throws: InvalidRecordLine.self) {
      try JSONTopicRecord(line: Array(#"{"value":""#.utf8) + [0xE9] + #""}"#.utf8, number: 1).record
    }
    #expect(error?.reason == "it is not UTF-8")
  }

  @Test("an offset is printed with its partition")
  func offsets() {
    let partitions = [
      OffsetsCommand.PartitionOffsets(partition: 0, range: 3..<12),
      OffsetsCommand.PartitionOffsets(partition: 1, range: 0..<0),
    ]
    #expect(
      OffsetsCommand.table(partitions)
        == "PARTITION  EARLIEST  LATEST\n0          3         12\n1          0         0\n")
    var found = partitions
    (found[0].found, found[1].found) = (7, 0)
    #expect(OffsetsCommand.table(found) == "PARTITION  OFFSET\n0          7\n1          0\n")
  }

  private let topic = TopicDescription(
    name: "orders", id: "0f",
    partitions: [.init(offsets: 2..<5, appendedBytes: 2_000), .init(offsets: 0..<0, appendedBytes: 0)],
    retention: TopicRetention(age: .seconds(7 * 86_400), bytes: 10 << 30))

  @Test("topics stand in columns")
  func topics() {
    let other = TopicDescription(name: "a", id: "1", partitions: [], retention: TopicRetention())
    #expect(
      TopicsListCommand.table([other, self.topic]) == """
        NAME    PARTITIONS  RECORDS  WRITTEN  RETENTION
        a       0           0        0 B      as the cluster
        orders  2           3        2.0 kB   7d, 10GiB per partition

        """)
    #expect(
      TopicsDescribeCommand.text(self.topic) == """
        name       orders
        id         0f
        retention  7d, 10GiB per partition

        PARTITION  EARLIEST  LATEST  WRITTEN
        0          2         5       2.0 kB
        1          0         0       0 B

        """)
    #expect(TopicsDeleteCommand.loss(of: self.topic) == "topic orders with 2 partitions and 3 records")
  }

  @Test("a topic is an object in JSON")
  func json() throws {
    #expect(
      String(decoding: try JSONText.line(JSONTopic(self.topic)), as: UTF8.self)
        == #"{"id":"0f","name":"orders","partitions":[{"appended_bytes":2000,"earliest":2,"latest":5,"partition":0},"#
        + #"{"appended_bytes":0,"earliest":0,"latest":0,"partition":1}],"retention_bytes":10737418240,"#
        + #""retention_milliseconds":604800000}"# + "\n")
  }

  @Test(
    "times and sizes have the largest unit that fits",
    arguments: [
      ("1d", 86_400_000), ("36h", 129_600_000), ("90s", 90_000), ("1ms", 1),
    ])
  func durations(text: String, milliseconds: Int) {
    #expect(DurationText.text(.milliseconds(milliseconds)) == text)
  }

  @Test(
    "a size reads back", arguments: [("3TiB", 3 << 40), ("1025KiB", 1_025 << 10), ("7", 7)] as [(String, UInt64)])
  func sizes(text: String, bytes: UInt64) throws {
    #expect(try ByteCount.bytes(argument: text) == bytes)
    #expect(ByteCount.text(bytes).hasPrefix(text))
  }

  @Test(
    "a line is split at its first separator, and printed as it was read",
    arguments: [(":", "k:a:b", "k"), (#"\t"#, "k\t", "k"), ("->", "a-b->c", "a-b"), (":", ":v", "")])
  func keySeparator(separator: String, line: String, key: String) async throws {
    let arguments = ["--topic", "orders", "--key-separator", separator]
    let parser = RecordParser(try await ProduceCommand.asyncParse(arguments).topic)
    let record = try parser.record(InputRecord(bytes: Array(line.utf8))).record
    #expect(record.key == Array(key.utf8))
    let format = TopicRecordFormat(
      format: .text, columns: try await ConsumeCommand.asyncParse(arguments).printing.columns)
    #expect(format.bytes(of: Self.consumed(record)) == Array("\(line)\n".utf8))
  }

  @Test("a line without the separator is named by its number")
  func missingSeparator() async throws {
    let options = try await ProduceCommand.asyncParse(["--topic", "orders", "--key-separator", ":"]).topic
    let error = await #expect(throws: KeySeparator.Missing.self) {
      for try await input in RecordInput.values(["a:1", "b:2", "c"]) { _ = try RecordParser(options).record(input) }
    }
    #expect(error?.description.hasPrefix("line 3 has no ':'") == true)
  }

  @Test(
    "scripts get the topic log and the bytes kept only if they ask",
    arguments: [
      ([], true, true), ([], false, false), (["--format", "json"], true, false), (["--all"], false, true),
      (["--no-all"], true, false),
    ] as [([String], Bool, Bool)])
  func showsAll(arguments: [String], onTerminal: Bool, expected: Bool) async throws {
    #expect(try await TopicsListCommand.asyncParse(arguments).showsAll(onTerminal: onTerminal) == expected)
  }

  @Test("a size that the server does not have is missing, and not 0")
  func sizes() throws {
    let log = TopicDescription(
      name: "log", id: "1", partitions: [.init(offsets: 0..<4, appendedBytes: 0, keptBytes: 300)], retention: .init())
    #expect(
      TopicsListCommand.table([log, self.topic], withKept: true) == """
        NAME    PARTITIONS  RECORDS  KEPT   WRITTEN  RETENTION
        log     1           4        300 B  -        as the cluster
        orders  2           3        -      2.0 kB   7d, 10GiB per partition

        """)
    #expect(
      String(decoding: try JSONText.line(JSONTopic(log)), as: UTF8.self)
        == #"{"id":"1","kept_bytes":300,"name":"log","partitions":[{"earliest":0,"kept_bytes":300,"latest":4,"partition":0}]}"#
        + "\n")
  }
}
