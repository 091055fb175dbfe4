import SwiftProtobuf

enum WireType: UInt64 {
  case varint, fixed64, counted, startGroup, endGroup, fixed32
}

/// A message whose fields' types are resolved.
struct ProtoMessage: Sendable {
  /// The member of the JSON that holds, in base64, the fields that the schema lacks. They survive an edit that way.
  static let unknownFieldsName = "@unknown"

  let name: String
  let isMapEntry: Bool
  /// Indexes into ``ProtoSchema/messages``.
  var nested: [Int] = []
  var fields: [ProtoField] = []
  var fieldsByNumber: [UInt64: Int] = [:]
  var fieldsByName: [String: Int] = [:]
  var wellKnown: WellKnownType?
}

struct ProtoField: Sendable {
  static let numbers: ClosedRange<UInt64> = 1...(1 << 29 - 1)

  var name: String
  let number: UInt64
  var type: FieldDescriptor.TypeEnum
  /// The index of the field's message or enum in the schema.
  var target = 0
  var oneof: Int32?
  var isRepeated = false
  var isRequired = false
  var isPacked = false
  var isMap = false
  /// The strings of proto2 may hold any bytes.
  var verifiesUTF8 = false
  /// Whether a default value differs from no value.
  var hasPresence = true

  var isMessage: Bool { type == .message || type == .group }
  var isPackable: Bool { isRepeated && wireType != .counted && wireType != .startGroup }

  var wireType: WireType {
    switch type {
    case .double, .fixed64, .sfixed64: .fixed64
    case .float, .fixed32, .sfixed32: .fixed32
    case .string, .bytes, .message: .counted
    case .group: .startGroup
    case .int32, .int64, .uint32, .uint64, .sint32, .sint64, .bool, .enum: .varint
    }
  }
}

struct ProtoEnum: Sendable {
  let isNullValue: Bool
  /// The number of the default value.
  let first: Int32
  let names: [Int32: String]
  let numbers: [String: Int32]
}
