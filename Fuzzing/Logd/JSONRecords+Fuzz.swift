import Broker
import Foundation
import FuzzSupport
import LogFormat
import NIOCore
import ReplicatedState

@testable import HTTPAPI

extension FuzzTarget {
  /// Each input is read as the body of `POST /topics/NAME/records`, and written as the key, header and value of a stored record.
  static let jsonRecords = FuzzTarget(
    "json-records", maximumBytes: 512,
    seeds: {
      [
        #"{"record": {"key": "k\u00e9\ud83d\ude00\n", "value": {"b": [1.50, -0e+3, true], "a": "\\"}}}"#,
        #"{"partition":1,"records":[{"key":null,"value":null},{"key_base64":"/w==","value_base64":"AAE="}]}"#,
        #"{"record":{"value_text":"null","timestamp":-5,"offset":7,"headers":[{"name":"h","value":"v"},{"name":""}]}}"#,
        "{\"record\":{\"value\":[\r\n1,\n2]}}",
      ].map { Array($0.utf8) }
    },
    dictionary: [
      #""record""#, #""records""#, #""value""#, #""value_text""#, #""key_base64""#, #""headers""#, "null", "false",
      "1e3", #"\u0000"#, #"\ud800"#, #"\udc00"#, "[[[[[[[[",
    ],
    run: { input in
      let bytes = ByteBuffer(bytes: input)
      let name = String(decoding: input, as: UTF8.self)
      try requireRoundTrip(
        of: TopicRecord(key: bytes, value: bytes, headers: [.init(name: name, value: bytes)], timestamp: epoch))
      do {
        let request = try JSONRecords.produceRequest(bytes, now: epoch)
        try require(isJSON(input), "a body that is no JSON was accepted")
        for record in request.records { try requireRoundTrip(of: record) }
        return true
      } catch let error as RecordMessages.BadBody {
        try require(!error.description.isEmpty, "an error without a text")
        return false
      }
    })

  /// The body of `POST /append`.
  static let jsonAppend = FuzzTarget(
    "json-append", maximumBytes: 512,
    seeds: {
      [
        #"{"partitions":[{"topic":"a","partition":0,"expected_end_offset":7,"records":[{"key":"k","value":[1]}]}]}"#,
        #"{"partitions":[{"topic":"a","partition":1,"expected_end_offset":0},{"topic":"b","partition":0,"records":[]}]}"#,
        #"{"partitions":[],"commit":{"group":"g","offsets":[{"topic":"in","partition":2,"offset":3.0}]}}"#,
      ].map { Array($0.utf8) }
    },
    dictionary: [
      #""partitions""#, #""expected_end_offset""#, #""records""#, #""commit""#, #""offsets""#, "null", "1e3",
    ],
    run: { input in
      struct Conditions: Decodable {
        struct Part: Decodable {
          var expectedEndOffset: UInt64?
        }
        var partitions: [Part]
      }
      do {
        let request = try JSONAppend.request(ByteBuffer(bytes: input), now: epoch)
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let ends = try decoder.decode(Conditions.self, from: Data(input)).partitions.map(\.expectedEndOffset)
        try require(request.parts.map(\.expectedEnd?.rawValue) == ends, "Foundation reads the conditions as \(ends)")
        try require(request.problem != "", "a problem without a text")
        return true
      } catch let error as RecordMessages.BadBody {
        try require(!error.description.isEmpty, "an error without a text")
        return false
      }
    })

  /// The ID of a server-sent event.
  static let eventID = FuzzTarget(
    "event-id", maximumBytes: 128,
    seeds: { ["5f3a9c01/0:12,1:7", "0/4294967295:18446744073709551615"].map { Array($0.utf8) } },
    run: { input in
      guard let position = StreamPosition(String(decoding: input, as: UTF8.self)) else { return false }
      try require(StreamPosition("\(position)") == position, "\(position) does not round-trip")
      let indices = position.partitions.map(\.index)
      try require(!indices.isEmpty && indices == Set(indices).sorted(), "\(position) has no partition, or one twice")
      return true
    })

  private static let epoch = Timestamp(milliseconds: 0)

  /// By Foundation's parser. This one leaves numbers alone until they are asked for, so `1e999` passes.
  private static func isJSON(_ bytes: [UInt8]) -> Bool {
    struct Anything: Decodable {
      init(from decoder: any Decoder) {}
    }
    return (try? JSONDecoder().decode(Anything.self, from: Data(bytes))) != nil
  }

  private static func requireRoundTrip(of record: TopicRecord) throws {
    var body = ByteBuffer(string: #"{"record":{"#)
    record.withView(at: Offset(0)) { JSONRecords.finishObject(with: $0, in: &body) }
    body.writeString("}")
    let text = String(buffer: body)
    try require(!body.readableBytesView.contains { $0 == 0x0A || $0 == 0x0D }, "\(text) has a line break")
    try require(isJSON(Array(buffer: body)), "\(text) is no JSON")
    let read = try JSONRecords.produceRequest(body, now: epoch).records
    var expected = record
    expected.timestamp = Timestamp(milliseconds: record.timestamp.milliseconds)
    if read != [expected], let value = record.value, value.withUnsafeReadableBytes(JSONReader.isValue) {
      // Only the white space of a value in JSON may change.
      let blanked = value.readableBytesView.map { $0 == 0x0A || $0 == 0x0D ? 0x20 : $0 }
      expected.value = ByteBuffer(bytes: blanked.drop { $0 <= 0x20 }.reversed().drop { $0 <= 0x20 }.reversed())
    }
    try require(read == [expected], "\(text) does not round-trip")
  }
}
