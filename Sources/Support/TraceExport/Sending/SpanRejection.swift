import Basics
import FoundationEssentials

/// Spans that the collector rejected although the request succeeded: `ExportTraceServiceResponse.partial_success`.
struct SpanRejection: Hashable, CustomStringConvertible {
  var spans: Int
  var reason: String

  var description: String { "the collector rejected \(spans) spans: \(reason)" }

  /// - Returns: nil if all were accepted, or if the response cannot be decoded.
  init?(protobuf bytes: [UInt8]) {
    guard let partial = Self.fields(bytes[...])?.first(where: { $0.number == 1 })?.bytes,
      let fields = Self.fields(partial)
    else { return nil }
    spans = Int(truncatingIfNeeded: fields.last { $0.number == 1 }?.integer ?? 0)
    reason = String(decoding: fields.last { $0.number == 2 }?.bytes ?? [], as: UTF8.self)
    if spans == 0 { return nil }
  }

  init?(json bytes: [UInt8]) {
    struct Answer: Decodable {
      struct Partial: Decodable {
        /// A 64-bit number, so a string in protobuf's JSON; some collectors send a number all the same.
        var rejectedSpans: Count?
        var errorMessage: String?
      }
      var partialSuccess: Partial?
    }
    struct Count: Decodable {
      var value: Int

      init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        let text = try? container.decode(String.self)
        value = try text.map { Int($0) ?? 0 } ?? container.decode(Int.self)
      }
    }
    guard let answer = try? CheckedJSON.decode(Answer.self, from: Data(bytes)),
      let count = answer.partialSuccess?.rejectedSpans?.value, count != 0
    else { return nil }
    spans = count
    reason = answer.partialSuccess?.errorMessage ?? ""
  }

  private struct Field {
    var number: UInt64
    var integer: UInt64?
    var bytes: ArraySlice<UInt8>?
  }

  /// Only varints and length-delimited fields; the message has no others.
  private static func fields(_ bytes: ArraySlice<UInt8>) -> [Field]? {
    var rest = bytes
    var fields: [Field] = []
    while !rest.isEmpty {
      guard let key = varint(&rest), let value = varint(&rest) else { return nil }
      switch key & 7 {
      case 0: fields.append(Field(number: key >> 3, integer: value))
      case 2 where value <= rest.count:
        fields.append(Field(number: key >> 3, bytes: rest.prefix(Int(value))))
        rest = rest.dropFirst(Int(value))
      default: return nil
      }
    }
    return fields
  }

  private static func varint(_ bytes: inout ArraySlice<UInt8>) -> UInt64? {
    var value: UInt64 = 0
    for shift in stride(from: UInt64(0), to: 64, by: 7) {
      guard let byte = bytes.popFirst() else { return nil }
      value |= UInt64(byte & 0x7F) << shift
      if byte < 0x80 { return value }
    }
    return nil
  }
}
