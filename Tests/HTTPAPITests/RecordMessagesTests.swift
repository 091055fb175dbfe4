import LogFormat
import NIOCore
import Testing

@testable import Broker
@testable import HTTPAPI

@Suite("HTTP: what requests say")
struct RecordMessagesTests {
  @Test(
    "numbers may be text, as in protobuf's JSON; what is left out is 0",
    arguments: [
      ("{}", 0, 0), (#"{"offset":3}"#, 3, 0), (#"{"offset":"3"}"#, 3, 0), (#"{"offset":3.0}"#, 3, 0),
      (#"{"offset":null}"#, 0, 0), (#"{"max_records":"7"}"#, 0, 7),
      (#"{"offset":18446744073709551615,"max_records":4294967295}"#, .max, .max),
    ] as [(String, UInt64, UInt32)])
  func reads(body: String, offset: UInt64, maximumRecords: UInt32) throws {
    var expected = ConsumeRequest(offset: Offset(offset))
    expected.maximumRecords = maximumRecords
    #expect(try RecordMessages.consumeRequest(ByteBuffer(string: body)) == expected)
  }

  @Test(
    "what cannot be read is named",
    arguments: [
      (#"{"offset":-1}"#, "offset is not a whole number from 0 to 18446744073709551615: -1"),
      (#"{"offset":"-1"}"#, "offset is not a whole number from 0 to 18446744073709551615: -1"),
      (#"{"offset":1.5}"#, "offset is not a whole number from 0 to 18446744073709551615: 1.5"),
      (
        #"{"offset":true}"#,
        "offset is not a whole number from 0 to 18446744073709551615: it is neither a number nor text"
      ),
      (
        #"{"offset":18446744073709551616}"#,
        "offset is not a whole number from 0 to 18446744073709551615: 18446744073709551616"
      ),
      (#"{"max_records":4294967296}"#, "max_records is not a whole number from 0 to 4294967295: 4294967296"),
      // Else it would be record 0.
      (#"{"ofset":3}"#, "ofset is not one of offset, max_records, max_bytes, wait_milliseconds"),
      ("", #"the body is empty; ask for /?offset=0, or send {"offset": 0}"#),
      ("'{offset:0}'", #"the body is not JSON: '{offset:0}'; send {"offset": 0}"#),
      ("[]", #"the body is not an object; send {"offset": 0}"#),
    ])
  func refusedReads(body: String, problem: String) {
    #expect(throws: RecordMessages.BadBody(description: problem)) {
      try RecordMessages.consumeRequest(ByteBuffer(string: body))
    }
  }

  @Test(
    "a value is base64, or text where the server is told so",
    arguments: [
      (.base64, #"{"value":"YQ=="}"#, "a"), (.text, #"{"value":"YQ=="}"#, "YQ=="), (.text, #"{"value":"AA"}"#, "AA"),
      (.text, #"{"value":"\u00e9\n\u0000"}"#, "é\n\0"), (.text, #"{"value":""}"#, ""),
      (.text, #"{"value_base64":"YQ=="}"#, "a"), (.base64, #"{"value_base64":"YQ=="}"#, "a"),
    ] as [(HTTPValues, String, String)])
  func values(values: HTTPValues, record: String, value: String) throws {
    let value = ByteBuffer(string: value)
    #expect(try Self.produce(#"{"record":\#(record)}"#, values) == .record(value))
    #expect(try Self.produce(#"{"records":[\#(record),\#(record)]}"#, values) == .records([value, value]))
  }

  private static func produce(_ body: String, _ values: HTTPValues) throws -> ProduceContents {
    try RecordMessages.produceContents(ByteBuffer(string: body), values)
  }

  @Test("text where base64 is due names the setting that takes it")
  func textForBase64() {
    let problem = #expect(throws: RecordMessages.BadBody.self) {
      try Self.produce(#"{"record": {"value": "AA"}}"#, .base64)
    }
    #expect(problem?.description.contains("--http-values text") == true)
  }

  @Test("bytes that are no UTF-8 are told to be that")
  func latin1() {
    var body = ByteBuffer(string: #"{"record":{"value":""#)
    body.writeBytes([0xE9])
    body.writeString(#""}}"#)
    let problem = #expect(throws: RecordMessages.BadBody.self) { try RecordMessages.produceContents(body, .text) }
    #expect(problem?.description.hasPrefix("the body is neither UTF-8") == true)
  }

  @Test("a record that is no text comes as base64, under another name")
  func binaryAmongText() throws {
    let record = TopicRecord(value: ByteBuffer(bytes: [0xFF, 0xFE]), timestamp: .now)
    for (values, name) in [(HTTPValues.text, "value_base64"), (.base64, "value")] {
      var buffer = ByteBuffer()
      record.withView(at: Offset(0)) { EncodedRecords.write(valueOf: $0, values, to: &buffer) }
      #expect(String(buffer: buffer) == #"{"offset":0,"\#(name)":"//4="}"#)
    }
  }

  /// Seconds since 1970 by `date -d TEXT +%s`.
  @Test(
    "times are RFC 3339's, in either case",
    arguments: [
      ("2026-11-21T15:04:05Z", 1_795_273_445_000_000), ("2026-11-21t15:04:05z", 1_795_273_445_000_000),
      ("2026-11-21 15:04:05+00:00", 1_795_273_445_000_000), ("2026-11-21+15:04:05Z", 1_795_273_445_000_000),
      ("2026-11-21T15:04:05.1234567Z", 1_795_273_445_123_456), ("2026-11-21T15:04:05.5-00:30", 1_795_275_245_500_000),
      ("2026-11-21T15:04:05+02:00", 1_795_266_245_000_000), ("2026-11-21T15:04:05+0200", 1_795_266_245_000_000),
      ("2024-02-29T00:00:00Z", 1_709_164_800_000_000), ("2016-12-31T23:59:60Z", 1_483_228_800_000_000),
      ("1969-12-31T23:59:59.999999Z", -1), ("0000-01-01T00:00:00Z", -62_167_219_200_000_000),
      ("9999-12-31T23:59:59Z", 253_402_300_799_000_000), ("-5", -5), ("1795273445000000", 1_795_273_445_000_000),
    ] as [(String, Int64)])
  func times(text: String, microseconds: Int64) throws {
    #expect(try RecordMessages.time(text).microseconds == microseconds)
  }

  @Test(
    "what is no time is refused, and not read in part",
    arguments: [
      "2026-11-21T15:04:05Zabc", "2026-11-21T15:04:05Z ", "2026-11-21T15:04:05", "2026-11-21", "2026-02-30T15:04:05Z",
      "2025-02-29T00:00:00Z", "2026-13-01T00:00:00Z", "2026-00-01T00:00:00Z", "2026-11-21T24:00:00Z",
      "2026-11-21T15:04:05.Z", "2026-11-21T15:04:05+24:00", "2026-11-21T15:04:05+", "2026-1-2T3:4:5Z", "now", "",
    ])
  func refusedTimes(text: String) {
    #expect(throws: RecordMessages.BadBody.self) { try RecordMessages.time(text) }
  }
}
