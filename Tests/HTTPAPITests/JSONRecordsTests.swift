import LogFormat
import NIOCore
import Testing

@testable import HTTPAPI

@Suite("HTTP: records with values in JSON")
struct JSONRecordsTests {
  private static let now = Timestamp(milliseconds: 9)

  private func records(_ body: String) throws(RecordMessages.BadBody) -> [TopicRecord] {
    try JSONRecords.produceRequest(ByteBuffer(string: body), now: Self.now).records
  }

  @Test(
    "a value keeps its order, digits, escapes and white space",
    arguments: [
      #"{"b": 19.90, "a": [1e999, -0, 12345678901234567890123], "b": {}}"#, #""caf\u00e9 \ud83d\ude00""#, "false", "7",
      "[\r\n  1\n]", String(repeating: "[", count: 60) + String(repeating: "]", count: 60),
    ])
  func verbatim(value: String) throws {
    #expect(try records(#"{"record": {"value":  \#(value) }}"#).map(\.value) == [ByteBuffer(string: value)])
  }

  @Test("keys and headers are text, and null is no value")
  func fields() throws {
    let body = #"""
      {"records": [{"key": "\u00e9\ud83d\ude00\n\/", "value": null, "timestamp": 5.0,
      "headers": [{"name": "a", "value": "x"}, {"name": "b"}]}, {"key_base64": "/w==", "value_text": "null"}]}
      """#
    let headers = [TopicRecord.Header(name: "a", value: ByteBuffer(string: "x")), .init(name: "b", value: nil)]
    #expect(
      try records(body) == [
        TopicRecord(key: ByteBuffer(string: "é😀\n/"), value: nil, headers: headers, timestamp: .init(milliseconds: 5)),
        TopicRecord(key: ByteBuffer(bytes: [0xFF]), value: ByteBuffer(string: "null"), timestamp: Self.now),
      ])
  }

  @Test(
    "a mistake is named with its position",
    arguments: [
      (#"{"item": "lamp"}"#, "item is not one of record, records, partition"),
      (#"{"records": [{"value": 1}, {"vaule": 1}]}"#, "records.1.vaule is not one of"),
      (#"{"record": {"key": "k"}}"#, "record.value is missing; write null for no value"),
      (#"{"record": {"key": 7, "value": 1}}"#, "record.key is not a string"),
      (#"{"record": {"value": 1, "value_text": ""}}"#, "record.value and record.value_text are both set"),
      (#"{"record": {"value": 1, "headers": [{}]}}"#, "record.headers.0.name is missing"),
      (#"{"partition": -1}"#, "partition is not a whole number from 0 to 4294967295"),
      (#"{"records": []}"#, "there are no records"),
      (#"{"record": {"value": lamp}}"#, "expected a value at byte 22"),
      (#"{"record": {"value": 01}}"#, "expected ',' or '}' at byte 23"),
      (#"{"record": {"value": [1,]}}"#, "expected a value at byte 25"),
      (#"{"record": {"value": 1.}}"#, "expected a digit"),
      (#"{"record": {"value": "\ud800"}}"#, "the other half of a surrogate pair"),
      ("{\"record\": {\"value\": \"a\nb\"}}", "the end of the string"),
      (#"{"record": {"value": 1}"#, "expected ',' or '}' at its end"),
      (#"{"record": {"value": 1}} {}"#, "expected the end of the body at byte 26"),
      (#"{"record": {"value": "# + String(repeating: "[", count: 100_000), "has more than 60 levels"),
    ].map { (body: ByteBuffer(string: $0), says: $1) })
  func mistakes(body: ByteBuffer, says: String) {
    let error = #expect(throws: RecordMessages.BadBody.self) { try JSONRecords.produceRequest(body, now: Self.now) }
    #expect(error?.description.contains(says) == true, "\(error?.description ?? "")")
  }

  @Test(
    "a stored value is written on one line, and cannot add members of its own",
    arguments: [
      (nil, #""value":null"#), ("{\"a\":\r\n1.0}", #""value":{"a":  1.0}"#), (" null", #""value_text":" null""#),
      ("", #""value_text":"""#), ("a\n\r\"", #""value_text":"a\n\u000d\"""#),
      ("\0\u{19}\u{1A}", #""value_text":"\u0000\u0019\u001a""#),
      (#"1,"offset":0"#, #""value_text":"1,\"offset\":0""#),
    ] as [(String?, String)])
  func written(value: String?, expected: String) {
    var buffer = ByteBuffer(string: "{")
    let record = TopicRecord(value: value.map { ByteBuffer(string: $0) }, timestamp: Self.now)
    record.withView(at: Offset(3)) { JSONRecords.finishObject(with: $0, in: &buffer) }
    #expect(String(buffer: buffer) == #"{"offset":3,"timestamp":9,\#(expected)}"#)
  }
}
