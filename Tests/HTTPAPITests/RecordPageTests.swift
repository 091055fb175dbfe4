import Broker
import FoundationEssentials
import LogFormat
import NIOCore
import ReplicaInterface
import Testing

@testable import HTTPAPI

@Suite("HTTP: answers that are written straight from batches")
struct RecordPageTests {
  private func page(
    _ records: [TopicRecord], as form: RecordPage.Form, from offset: UInt64 = 7, maximumRecords: UInt32 = 0
  ) throws -> String {
    var builder = TopicBatch.Builder()
    for record in records { builder.append(record) }
    var batch = builder.finish()
    batch.stamp(baseOffset: Offset(7), term: Term(1))
    let page = try RecordPage(
      [.topic(batch)], from: Offset(offset), end: Offset(.max), ConsumeLimits(records: maximumRecords, bytes: 0),
      as: form
    ) { batch, _ in RecordWindow(try batch.open()) }
    return String(buffer: page.json)
  }

  private static let head = #"{"end_offset":18446744073709551615,"next_offset":"#
  private static let binary = ByteBuffer(bytes: [0xFF])
  private static let records = [
    TopicRecord(
      key: binary, value: ByteBuffer(string: "[1,\n2]"),
      headers: [
        .init(name: "a\t", value: ByteBuffer(string: "x")), .init(name: "", value: nil),
        .init(name: "c", value: binary),
      ], timestamp: .init(milliseconds: -5)),
    TopicRecord(key: ByteBuffer(string: "k"), value: nil, timestamp: .init(milliseconds: 10)),
  ]

  @Test func `Each form has its members in its order`() throws {
    #expect(
      try page(Self.records, as: .json) == Self.head
        + #"9,"records":[{"offset":7,"timestamp":-5,"key_base64":"/w==","headers":[{"name":"a\u0009","value":"x"},"#
        + #"{"name":""},{"name":"c","value_base64":"/w=="}],"value":[1, 2]},"#
        + #"{"offset":8,"timestamp":10,"key":"k","value":null}]}\#n"#)
    #expect(
      try page(Self.records, as: .encoded(.text), maximumRecords: 1) == Self.head
        + #"8,"records":[{"headers":[{"name":"a\t","value":"x"},{"name":""},{"name":"c","value_base64":"/w=="}],"#
        + #""key_base64":"/w==","offset":7,"timestamp":-5,"value":"[1,\n2]"}]}\#n"#)
    #expect(
      try page(Self.records, as: .encoded(.base64), from: 8) == Self.head
        + #"9,"records":[{"key":"aw==","offset":8,"timestamp":10,"value":null}]}\#n"#)
  }

  @Test func `A single record of proglog's API may come without offsets, or be missing`() throws {
    let plain = try page(Self.records, as: .log(.base64, isSingle: true, hasOffsets: false), from: 8)
    #expect(plain == #"{"record":{"offset":8,"value":""}}\#n"#)
    let empty = try page(Self.records, as: .log(.base64, isSingle: true, hasOffsets: true), from: 9)
    #expect(empty == Self.head + "9}\n")
  }

  @Test func `A job of a queue is written like a stored record`() throws {
    var buffer = ByteBuffer()
    Self.records[0].withView(at: Offset(7)) { JSONRecords.finishObject(with: $0, in: &buffer) }
    #expect(try page(Self.records, as: .json).contains(String(buffer: buffer)))
  }

  /// Each character is at each place of the eight bytes that are searched at once.
  @Test(arguments: 0..<10)
  func `Strings and base64 are those of Foundation`(indent: Int) throws {
    let encoder = JSONEncoder()
    encoder.outputFormatting = .withoutEscapingSlashes
    for code in UInt8.min...UInt8.max {
      let text = String(repeating: "x", count: indent) + String(Unicode.Scalar(code)) + "1234567"
      var buffer = ByteBuffer()
      buffer.write(text: text, .all)
      #expect(try Data(buffer.readableBytesView) == encoder.encode(text))
      let bytes = [UInt8](repeating: code, count: indent)
      buffer.clear()
      bytes.withUnsafeBytes { buffer.write(base64: $0) }
      #expect(String(buffer: buffer) == "\"\(Data(bytes).base64EncodedString())\"")
    }
  }
}
