import Testing
import Tracing

@testable import Telemetry
@testable import TraceExport

@Suite("OTLP")
struct OTLPWriterTests {
  @Test("a span as a line of JSON, names in hexadecimal and long numbers as text")
  func json() throws {
    var context = try #require(TraceContext(parent: "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"))
    context.state = "a=b"
    var span = FinishedSpan(
      context: context, parent: SpanID(15), name: "write \"x\"\n", kind: .server, start: 1,
      end: 2_000_000_000_000_000_000,
      attributes: [("n", .int64(-1)), ("d", .double(0.5)), ("b", .bool(true)), ("l", .stringArray(["x", "y"]))])
    span.status = SpanStatus(code: .error, message: "full")
    let json = String(decoding: OTLPWriter.write(.json, [span], of: [("service.name", .string("logd"))]), as: UTF8.self)
    #expect(
      json == #"{"resourceSpans":[{"resource":{"attributes":[{"key":"service.name","value":{"stringValue":"logd"}}]},"#
        + #""scopeSpans":[{"scope":{"name":"proglog","version":"\#(BuildVersion.current)"},"spans":["#
        + #"{"traceId":"4bf92f3577b34da6a3ce929d0e0e4736","spanId":"00f067aa0ba902b7","traceState":"a=b","#
        + #""parentSpanId":"000000000000000f","name":"write \"x\"\n","kind":2,"startTimeUnixNano":"1","#
        + #""endTimeUnixNano":"2000000000000000000","attributes":[{"key":"n","value":{"intValue":"-1"}},"#
        + #"{"key":"d","value":{"doubleValue":0.5}},{"key":"b","value":{"boolValue":true}},"#
        + #"{"key":"l","value":{"arrayValue":{"values":[{"stringValue":"x"},{"stringValue":"y"}]}}}],"#
        + #""status":{"message":"full","code":2},"flags":1}]}]}]}"#)
  }

  @Test("the same fields as protobuf")
  func protobuf() {
    let message = OTLPWriter.write(.protobuf) { message in
      message.text(1, "a", "hi")
      message.number(2, "b", 300)
      message.integer(3, "c", -1)
      message.fixed64(7, "d", 1)
      message.fixed32(16, "e", 1)
      message.double(4, "f", 1)
      message.messages(5, "g", [true]) { $0.bool(1, "h", $1) }
      message.text(6, "i", "")
    }
    #expect(
      message == [0x0A, 2, 0x68, 0x69, 0x10, 0xAC, 0x02, 0x18] + Array(repeating: 0xFF, count: 9)
        + [1, 0x39, 1, 0, 0, 0, 0, 0, 0, 0, 0x85, 1, 1, 0, 0, 0, 0x21, 0, 0, 0, 0, 0, 0, 0xF0, 0x3F, 0x2A, 2, 8, 1])
  }

  @Test("a collector that takes only some says which, in either encoding")
  func rejections() {
    let rejection = SpanRejection(protobuf: [0x0A, 6, 8, 3, 0x12, 2, 0x6E, 0x6F])
    #expect(rejection?.description == "the collector rejected 3 spans: no")
    #expect(SpanRejection(protobuf: []) == nil)
    // A warning beside spans that were all taken.
    #expect(SpanRejection(protobuf: [0x0A, 4, 0x12, 2, 0x6E, 0x6F]) == nil)
    #expect(SpanRejection(protobuf: [0x0A, 0xFF]) == nil)
    #expect(
      SpanRejection(json: Array(#"{"partialSuccess":{"rejectedSpans":"3","errorMessage":"no"}}"#.utf8)) == rejection)
    #expect(
      SpanRejection(json: Array(#"{"partialSuccess":{"rejectedSpans":3,"errorMessage":"no"}}"#.utf8)) == rejection)
    #expect(SpanRejection(json: Array("{}".utf8)) == nil)
    #expect(SpanRejection(json: Array("<html>".utf8)) == nil)
  }

  @Test(
    "Retry-After is seconds or a date",
    arguments: [
      ("7", 7), ("-1", 0), ("Sun, 06 Nov 1994 08:49:37 GMT", 20), ("Sat, 05 Nov 1994 08:49:37 GMT", 0), ("soon", nil),
      ("Sun, 06 Nov 99999999999 08:49:37 GMT", nil),
    ] as [(String, Int?)])
  func retryAfter(text: String, seconds: Int?) {
    #expect(Duration(retryAfter: text, now: 784_111_757) == seconds.map { .seconds($0) })
  }

  @Test("what may pass is tried again, later and later, in the time that is left")
  func attempts() {
    let busy = ExportFailure(description: "busy", mayPass: true)
    var attempts = ExportAttempts()
    #expect(attempts.pause(after: busy, left: .seconds(30), random: 0) == .milliseconds(500))
    #expect(attempts.pause(after: busy, left: .seconds(30), random: 1) == .seconds(2))
    #expect(attempts.pause(after: busy, left: .seconds(30), random: 1) == .seconds(4))
    #expect(attempts.pause(after: busy, left: .seconds(30), random: 1) == .seconds(5))
    #expect(attempts.pause(after: busy, left: .seconds(4), random: 1) == nil)
    let named = ExportFailure(description: "busy", mayPass: true, retryAfter: .seconds(7))
    #expect(attempts.pause(after: named, left: .seconds(8), random: 1) == .seconds(7))
    let atOnce = ExportFailure(description: "busy", mayPass: true, retryAfter: .zero)
    #expect(attempts.pause(after: atOnce, left: .seconds(8), random: 1) == .seconds(5))
    #expect(attempts.pause(after: .init(description: "no", mayPass: false), left: .seconds(9), random: 0) == nil)
  }
}
