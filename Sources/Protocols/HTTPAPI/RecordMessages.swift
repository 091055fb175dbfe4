import Basics
import Broker
import FoundationEssentials
import LogFormat
import NIOCore

/// The bodies of the HTTP API, with errors that tell a caller what was wrong with theirs.
enum RecordMessages {
  struct ProduceResponse: Codable, Equatable {
    var offset: UInt64
    /// The number of records, if several were sent.
    var count: UInt32?
  }

  struct OffsetsResponse: Codable, Equatable {
    var offset: UInt64
    var startOffset: UInt64
    var endOffset: UInt64

    private enum CodingKeys: String, CodingKey {
      case offset
      case startOffset = "start_offset"
      case endOffset = "end_offset"
    }
  }

  struct ErrorResponse: Codable, Equatable {
    /// Where to go instead.
    struct Leader: Codable, Equatable {
      var id: String
      var rpcAddress: String?

      enum CodingKeys: String, CodingKey {
        case id
        case rpcAddress = "rpc_addr"
      }
    }

    var error: String
    var leader: Leader?
  }

  /// A body that is not what the method takes; the text says what was wrong.
  struct BadBody: Error, Equatable, CustomStringConvertible {
    var description: String
  }

  static let notText = BadBody(description: "the body is neither UTF-8, which JSON requires, nor gzip")

  /// A record in a request. Either field is accepted however values are written, so a record that was read can be sent.
  private struct Value: Decodable {
    var value: String?
    var base64: String?

    init(from decoder: any Decoder) throws {
      let fields = try decoder.container(allowing: ["value", "value_base64", "offset"])
      value = try fields.decodeIfPresent(String.self, forKey: "value")
      base64 = try fields.decodeIfPresent(String.self, forKey: "value_base64")
    }

    func bytes(_ values: HTTPValues, of field: String) throws(BadBody) -> [UInt8] {
      switch (value, base64) {
      case (nil, nil): throw BadBody(description: "\(field).value is missing")
      case (nil, let text?): return try decodeBase64(text, of: "\(field).value_base64")
      case (let text?, nil) where values == .text: return Array(text.utf8)
      case (let text?, nil):
        do throws(BadBody) {
          return try decodeBase64(text, of: "\(field).value")
        } catch {
          throw BadBody(
            description: "\(error); encode it, or start logd with --http-values text, which takes values as they are")
        }
      case (_?, _?):
        throw BadBody(description: "\(field).value and \(field).value_base64 are both set; send one of them")
      }
    }
  }

  /// The contents of `{"record": {"value": …}}` or `{"records": [{"value": …}, …]}`.
  static func produceContents(_ body: ByteBuffer, _ values: HTTPValues = .base64) throws(BadBody) -> ProduceContents {
    struct Body: Decodable {
      var record: Value?
      var records: [Value]?

      init(from decoder: any Decoder) throws {
        let fields = try decoder.container(allowing: ["record", "records"])
        records = try fields.decodeIfPresent([Value].self, forKey: "records")
        record =
          records == nil
          ? try fields.decode(Value.self, forKey: "record") : try fields.decodeIfPresent(Value.self, forKey: "record")
      }
    }
    let example = values == .text ? "text" : "base64"
    let decoded = try decode(Body.self, body, expected: #"{"record": {"value": "\#(example)"}}"#)
    if let record = decoded.record {
      guard decoded.records == nil else {
        throw BadBody(description: "record and records are both set; send one of them")
      }
      return .record(ByteBuffer(bytes: try record.bytes(values, of: "record")))
    }
    var contents: [ByteBuffer] = []
    for (number, record) in (decoded.records ?? []).enumerated() {
      contents.append(ByteBuffer(bytes: try record.bytes(values, of: "records.\(number)")))
    }
    return .records(contents)
  }

  /// The request of `{"offset": n, "max_records": n, "max_bytes": n, "wait_milliseconds": n}`, each of which may be left out.
  static func consumeRequest(_ body: ByteBuffer, query: [(Substring, Substring)] = []) throws(BadBody) -> ConsumeRequest
  {
    guard body.readableBytes > 0 else {
      if !query.isEmpty { return try ConsumeFields(query: query).request() }
      throw BadBody(description: #"the body is empty; ask for /?offset=0, or send {"offset": 0}"#)
    }
    let fields = try decode([String: ConsumeFields.Field?].self, body, expected: #"{"offset": 0}"#)
    return try ConsumeFields(body: fields, query: query).request()
  }

  /// The moment that `time=` names: microseconds since 1970, or RFC 3339, such as 2026-11-21T15:04:05Z.
  static func time(_ text: String) throws(BadBody) -> Timestamp {
    if let microseconds = Int64(text) { return Timestamp(microseconds: microseconds) }
    if let time = Timestamp(rfc3339: text) { return time }
    throw BadBody(
      description: "time is not valid: \(text); write RFC 3339 (2026-11-21T15:04:05Z), microseconds since 1970, "
        + "earliest or latest")
  }

  /// Standard base64 (RFC 4648 §4) with padding; line ends are passed over, as Go's decoder does.
  static func decodeBase64(_ text: String, of field: String) throws(BadBody) -> [UInt8] {
    let bytes = text.utf8.filter { $0 != UInt8(ascii: "\r") && $0 != UInt8(ascii: "\n") }
    if let wrong = bytes.firstIndex(where: { !isBase64($0) }) {
      throw BadBody(description: "\(field) is not base64: character \(wrong + 1) is not one of A–Z a–z 0–9 + / =")
    }
    guard let data = Data(base64Encoded: Data(bytes)) else {
      throw BadBody(
        description: "\(field) is not base64: \(bytes.count) characters, "
          + "but it needs groups of four, the last padded with =")
    }
    return [UInt8](data)
  }

  private static func isBase64(_ byte: UInt8) -> Bool {
    switch byte {
    case UInt8(ascii: "A")...UInt8(ascii: "Z"), UInt8(ascii: "a")...UInt8(ascii: "z"),
      UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "+"), UInt8(ascii: "/"), UInt8(ascii: "="):
      true
    default: false
    }
  }

  static func decode<Body: Decodable>(
    _ type: Body.Type, _ body: ByteBuffer, expected: String
  ) throws(BadBody) -> Body {
    guard body.readableBytes > 0 else { throw BadBody(description: "the body is empty; send \(expected)") }
    do {
      return try CheckedJSON.decode(type, from: Data(body.readableBytesView))
    } catch let error as DecodingError {
      throw BadBody(description: "\(describe(error, in: body)); send \(expected)")
    } catch {
      throw BadBody(description: "the body is not JSON: \(error); send \(expected)")
    }
  }

  private static func describe(_ error: DecodingError, in body: ByteBuffer) -> String {
    func name(_ path: [any CodingKey]) -> String {
      path.isEmpty ? "the body" : path.map(\.stringValue).joined(separator: ".")
    }
    switch error {
    case .keyNotFound(let key, let context): return "\(name(context.codingPath + [key])) is missing"
    case .typeMismatch(let type, let context): return "\(name(context.codingPath)) is not \(noun(for: type))"
    case .valueNotFound(let type, let context):
      return "\(name(context.codingPath)) is null, not \(noun(for: type))"
    case .dataCorrupted(let context) where context.codingPath.isEmpty: return describe(noJSON: body)
    case .dataCorrupted(let context): return "\(name(context.codingPath)): \(context.debugDescription)"
    @unknown default: return "the body could not be read"
    }
  }

  /// With its beginning: a shell may have taken the quotation marks.
  private static func describe(noJSON body: ByteBuffer) -> String {
    guard let text = String(validating: body.readableBytesView, as: UTF8.self) else {
      return notText.description
    }
    return "the body is not JSON: \(text.prefix(40))\(text.count > 40 ? "…" : "")"
  }

  private static func noun(for type: any Any.Type) -> String {
    switch type {
    case is String.Type: "a string"
    case is [Any].Type: "a list"
    default: "an object"
    }
  }
}

private struct FieldName: CodingKey, ExpressibleByStringLiteral {
  let stringValue: String
  var intValue: Int? { nil }

  init(stringValue: String) { self.stringValue = stringValue }
  init(stringLiteral: String) { stringValue = stringLiteral }
  init?(intValue: Int) { nil }
}

extension Decoder {
  /// Refuses the other names, which `Decodable` would ignore.
  fileprivate func container(allowing names: [String]) throws -> KeyedDecodingContainer<FieldName> {
    let fields = try container(keyedBy: FieldName.self)
    guard let unknown = fields.allKeys.map(\.stringValue).filter({ !names.contains($0) }).min() else { return fields }
    throw DecodingError.dataCorruptedError(
      forKey: FieldName(stringValue: unknown), in: fields,
      debugDescription: "this name is not one of \(names.joined(separator: ", "))")
  }
}

/// How the HTTP API writes the values of records.
package enum HTTPValues: String, CaseIterable, Sendable {
  /// As protobuf's JSON does, and proglog.
  case base64
  /// As they are, for logs of text. A value that is no UTF-8 comes as base64, under another name.
  case text
}
