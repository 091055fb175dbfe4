import SwiftProtobuf

/// Writes Protobuf's binary encoding from its JSON mapping.
struct ProtoEncoder {
  let schema: ProtoSchema

  func encode(_ json: ExactJSON, as message: ProtoMessage, depth: Int = 0) throws -> [UInt8] {
    try Limits.check(depth: depth)
    let json = message.wellKnown == .any ? try packed(json, depth: depth) : json
    var values: [Int: ExactJSON] = [:]
    var chosen: [Int32: String] = [:]
    var unknown: [UInt8] = []
    for member in try message.wellKnown?.fields(of: json) ?? json.asObject() {
      if member.name == ProtoMessage.unknownFieldsName {
        unknown += try within(".\(member.name)") { try member.value.asBytes() }
        continue
      }
      guard let index = message.fieldsByName[member.name] else {
        throw SchemaError(unknownField: member.name, among: message.fields.map(\.name))
      }
      let field = message.fields[index]
      if member.value == .null, !holdsNull(field), !message.isMapEntry { continue }
      guard values.updateValue(member.value, forKey: index) == nil else {
        throw SchemaError("the field '\(field.name)' is given twice")
      }
      if let oneof = field.oneof, let other = chosen.updateValue(field.name, forKey: oneof) {
        throw SchemaError("'\(other)' and '\(field.name)' are in the same oneof; give one of them")
      }
    }
    for (index, field) in message.fields.enumerated() where field.isRequired && values[index] == nil {
      throw SchemaError("the required field '\(field.name)' is missing")
    }
    var output: [UInt8] = []
    // Google's libraries write by number, and equal keys must be equal bytes to reach the same partition.
    for (index, value) in values.sorted(by: { message.fields[$0.key].number < message.fields[$1.key].number }) {
      let field = message.fields[index]
      try within(".\(field.name)") { try write(value, as: field, to: &output, depth: depth) }
    }
    return output + unknown
  }

  private func holdsNull(_ field: ProtoField) -> Bool {
    if field.isRepeated { return false }
    if field.isMessage { return schema.messages[field.target].wellKnown == .value }
    return field.type == .enum && schema.enums[field.target].isNullValue
  }

  private func write(_ json: ExactJSON, as field: ProtoField, to output: inout [UInt8], depth: Int) throws {
    func append(_ bytes: [UInt8], _ wireType: WireType) {
      output.append(varint: field.number << 3 | wireType.rawValue)
      if wireType == .counted { output.append(varint: UInt64(bytes.count)) }
      output += bytes
      if wireType == .startGroup { output.append(varint: field.number << 3 | WireType.endGroup.rawValue) }
    }
    guard field.isRepeated else {
      let bytes = try content(json, of: field, depth: depth)
      let isDefault = field.wireType == .counted ? bytes.isEmpty : bytes.allSatisfy { $0 == 0 }
      if field.hasPresence || !isDefault { append(bytes, field.wireType) }
      return
    }
    var packed: [UInt8] = []
    for (index, element) in try (field.isMap ? entries(json, of: field) : json.asArray()).enumerated() {
      let bytes = try within("[\(index)]") { try content(element, of: field, depth: depth) }
      if field.isPacked { packed += bytes } else { append(bytes, field.wireType) }
    }
    if !packed.isEmpty { append(packed, .counted) }
  }

  private func entries(_ json: ExactJSON, of map: ProtoField) throws -> [ExactJSON] {
    let fields = schema.messages[map.target].fields
    return try json.asObject().map { member in
      let truth = fields[0].type == .bool ? Bool(member.name) : nil
      let key = truth.map(ExactJSON.bool) ?? .string(member.name)
      return .object([.init(fields[0].name, key), .init(fields[1].name, member.value)])
    }
  }

  private func content(_ json: ExactJSON, of field: ProtoField, depth: Int) throws -> [UInt8] {
    var bytes: [UInt8] = []
    switch field.type {
    case .message, .group: return try encode(json, as: schema.messages[field.target], depth: depth + 1)
    case .string: return Array(try json.asString().utf8)
    case .bytes: return try json.asBytes()
    case .bool: return [try json.asBool() ? 1 : 0]
    case .double: bytes.append(littleEndian: try json.asReal(Double.self).bitPattern)
    case .float: bytes.append(littleEndian: try json.asReal(Float.self).bitPattern)
    case .int32: bytes.append(varint: UInt64(truncatingIfNeeded: try json.asInteger(Int32.self)))
    case .int64: bytes.append(varint: UInt64(bitPattern: try json.asInteger(Int64.self)))
    case .uint32: bytes.append(varint: UInt64(try json.asInteger(UInt32.self)))
    case .uint64: bytes.append(varint: try json.asInteger(UInt64.self))
    case .sint32: bytes.append(zigzag: try json.asInteger(Int32.self))
    case .sint64: bytes.append(zigzag: try json.asInteger(Int64.self))
    case .fixed32: bytes.append(littleEndian: try json.asInteger(UInt32.self))
    case .fixed64: bytes.append(littleEndian: try json.asInteger(UInt64.self))
    case .sfixed32: bytes.append(littleEndian: try json.asInteger(Int32.self))
    case .sfixed64: bytes.append(littleEndian: try json.asInteger(Int64.self))
    case .enum:
      let type = schema.enums[field.target]
      if type.isNullValue, json == .null { return [0] }
      guard let number = json.string.flatMap({ type.numbers[$0] }) ?? (try? json.asInteger(Int32.self)) else {
        throw SchemaError(expected: "one of \(type.numbers.keys.sorted().joined(separator: ", "))", found: json)
      }
      bytes.append(varint: UInt64(truncatingIfNeeded: number))
    }
    return bytes
  }

  /// Turns an `Any` with "@type" into its two fields.
  private func packed(_ json: ExactJSON, depth: Int) throws -> ExactJSON {
    guard let url = try json["@type"]?.asString() else { return json }
    guard let message = schema.message(typeURL: url) else {
      throw SchemaError("the schema lacks the type '\(url)'; give \"type_url\", and \"value\" in base64")
    }
    let fields = ExactJSON.object(try json.asObject().filter { $0.name != "@type" })
    let bytes = try encode(message.wellKnown == nil ? fields : json["value"] ?? fields, as: message, depth: depth + 1)
    return .object([.init("type_url", .string(url)), .init("value", ExactJSON(bytes: bytes[...]))])
  }
}
