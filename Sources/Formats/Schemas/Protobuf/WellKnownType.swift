import SwiftProtobuf

/// A message that JSON shows as something other than its fields.
enum WellKnownType: Equatable, Sendable {
  case timestamp, duration, fieldMask, value, decimal
  /// The decoder and the encoder convert it themselves, since it holds another message.
  case any
  /// Shown as its only field, which has this name.
  case wrapper(String)

  static let wrapped = ["Double", "Float", "Int64", "UInt64", "Int32", "UInt32", "Bool", "String", "Bytes"]
  private static let wrappers = Set(wrapped.map { "google.protobuf.\($0)Value" })

  init?(_ name: String) {
    switch name {
    case "google.protobuf.Timestamp": self = .timestamp
    case "google.protobuf.Duration": self = .duration
    case "google.protobuf.FieldMask": self = .fieldMask
    case "google.protobuf.Value": self = .value
    case "google.protobuf.Any": self = .any
    case "google.protobuf.Struct": self = .wrapper("fields")
    case "google.protobuf.ListValue": self = .wrapper("values")
    case "confluent.type.Decimal": self = .decimal
    case _ where Self.wrappers.contains(name): self = .wrapper("value")
    default: return nil
    }
  }

  /// - Returns: nil for a value without a short form, such as a time after the year 9999. Its fields are shown then.
  func shortForm(of fields: ExactJSON) -> ExactJSON? {
    switch self {
    case .any: return nil
    case .wrapper(let name): return fields[name]
    case .value: return fields.members?.first { $0.name != ProtoMessage.unknownFieldsName }?.value ?? .null
    case .timestamp, .duration:
      guard let seconds = try? fields["seconds"]?.asInteger(Int64.self),
        let nanos = try? fields["nanos"]?.asInteger(Int32.self)
      else { return nil }
      if self == .timestamp { return Moment(seconds: seconds, nanoseconds: nanos).text.map { .string($0) } }
      var duration = Google_Protobuf_Duration()
      duration.seconds = seconds
      duration.nanos = nanos
      return try? ExactJSON(parsing: duration.jsonUTF8Bytes())
    case .fieldMask:
      var mask = Google_Protobuf_FieldMask()
      mask.paths = fields["paths"]?.elements?.compactMap(\.string) ?? []
      guard let text = try? mask.jsonString(), (try? Google_Protobuf_FieldMask(jsonString: text)) == mask else {
        return nil
      }
      return try? ExactJSON(parsing: Array(text.utf8))
    case .decimal:
      guard let bytes = try? fields["value"]?.asBytes(), let scale = fields["scale"]?.int else { return nil }
      return try? .number(ExactDecimal(unscaled: bytes[...], scale: scale).text)
    }
  }

  func fields(of json: ExactJSON) throws -> [ExactJSON.Member] {
    switch (self, json) {
    case (.wrapper(let name), _): return [.init(name, json)]
    case (.value, .null): return [.init("null_value", json)]
    case (.value, .bool): return [.init("bool_value", json)]
    case (.value, .number): return [.init("number_value", json)]
    case (.value, .string): return [.init("string_value", json)]
    case (.value, .array): return [.init("list_value", json)]
    case (.value, .object): return [.init("struct_value", json)]
    case (_, .object), (.any, _): return try json.asObject()
    case (.timestamp, _):
      guard let moment = Moment(json.string ?? "") else {
        throw SchemaError(expected: "a time such as \"2026-01-31T15:04:05Z\"", found: json)
      }
      return [
        .init("seconds", ExactJSON(integer: moment.seconds)), .init("nanos", ExactJSON(integer: moment.nanoseconds)),
      ]
    case (.duration, _):
      guard let duration = try? Google_Protobuf_Duration(jsonString: json.text) else {
        throw SchemaError(expected: "a duration such as \"1.5s\"", found: json)
      }
      return [
        .init("seconds", ExactJSON(integer: duration.seconds)), .init("nanos", ExactJSON(integer: duration.nanos)),
      ]
    case (.fieldMask, _):
      guard let mask = try? Google_Protobuf_FieldMask(jsonString: json.text) else {
        throw SchemaError(expected: "paths such as \"user.displayName,photo\"", found: json)
      }
      return [.init("paths", .array(mask.paths.map { .string($0) }))]
    case (.decimal, _):
      guard let number = ExactDecimal(json.scalarText ?? "") else {
        throw SchemaError(expected: "a decimal", found: json)
      }
      return [
        .init("value", ExactJSON(bytes: number.unscaled[...])),
        .init("precision", ExactJSON(integer: number.precision)),
        .init("scale", ExactJSON(integer: number.scale)),
      ]
    }
  }
}

extension ProtoSchema {
  /// The message that an `Any` names.
  func message(typeURL: String) -> ProtoMessage? {
    typeURL.split(separator: "/").last.flatMap { messagesByName[String($0)] }.map { messages[$0] }
  }
}
