import SwiftProtobuf

/// Reads Protobuf's binary encoding into its JSON mapping.
struct ProtoDecoder {
  private typealias Bytes = ArraySlice<UInt8>

  private let schema: ProtoSchema
  private var budget: Budget

  static func decode(_ bytes: ArraySlice<UInt8>, message: Int, by schema: ProtoSchema) throws -> ExactJSON {
    var decoder = ProtoDecoder(schema: schema, budget: Budget(inputBytes: bytes.count))
    return try decoder.value(of: schema.messages[message], in: [bytes], depth: 0)
  }

  /// - Parameter pieces: a message may occur several times, and is then merged.
  private mutating func value(of message: ProtoMessage, in pieces: [Bytes], depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth)
    try budget.spend(Budget.bytesPerValue + message.fields.count)
    let (occurrences, unknown) = try split(pieces, of: message, depth: depth)
    var members: [ExactJSON.Member] = []
    for (field, found) in zip(message.fields, occurrences) {
      if found.isEmpty, field.hasPresence, !field.isRepeated, !message.isMapEntry { continue }
      try budget.spend(Budget.bytesPerValue + field.name.utf8.count)
      let value = try within(".\(field.name)") {
        try field.isRepeated ? repeated(field, in: found, depth: depth) : single(field, in: found, depth: depth)
      }
      members.append(.init(field.name, value))
    }
    if !unknown.isEmpty { members.append(.init(ProtoMessage.unknownFieldsName, ExactJSON(bytes: unknown[...]))) }
    if message.wellKnown == .any { return try unpacked(.object(members), depth: depth) }
    guard let short = message.wellKnown?.shortForm(of: .object(members)) else { return .object(members) }
    try budget.spend(short.scalarText?.utf8.count ?? 0)
    return short
  }

  /// Sorts the bytes by field, without tags and lengths.
  private mutating func split(_ pieces: [Bytes], of message: ProtoMessage, depth: Int) throws -> ([[Bytes]], [UInt8]) {
    var occurrences = [[Bytes]](repeating: [], count: message.fields.count)
    var unknown: [UInt8] = []
    var chosen: [Int32: Int] = [:]
    for piece in pieces {
      var reader = ByteReader(piece)
      while !reader.rest.isEmpty {
        let start = reader.rest
        let tag = try reader.varint()
        let (wireType, bytes) = try content(after: tag, from: &reader, depth: depth)
        guard let index = message.fieldsByNumber[tag >> 3],
          wireType == message.fields[index].wireType || wireType == .counted && message.fields[index].isPackable
        else {
          unknown += start.dropLast(reader.rest.count)
          continue
        }
        if let oneof = message.fields[index].oneof, let earlier = chosen.updateValue(index, forKey: oneof),
          earlier != index
        {
          occurrences[earlier] = []
        }
        occurrences[index].append(bytes)
      }
    }
    return (occurrences, unknown)
  }

  private mutating func content(
    after tag: UInt64, from reader: inout ByteReader, depth: Int
  ) throws -> (WireType, Bytes) {
    try budget.spend()
    guard ProtoField.numbers.contains(tag >> 3), let wireType = WireType(rawValue: tag & 7) else {
      throw SchemaError("\(tag) is not the tag of a field")
    }
    let start = reader.rest
    switch wireType {
    case .varint:
      _ = try reader.varint()
      return (wireType, start[..<reader.rest.startIndex])
    case .fixed32: return (wireType, try reader.take(4))
    case .fixed64: return (wireType, try reader.take(8))
    case .counted: return (wireType, try reader.take(reader.varint()))
    case .endGroup: throw SchemaError("the group \(tag >> 3) ends without a start")
    case .startGroup:
      try Limits.check(depth: depth)
      while true {
        let end = reader.rest.startIndex
        let inner = try reader.varint()
        if inner == tag & ~7 | WireType.endGroup.rawValue { return (wireType, start[..<end]) }
        _ = try content(after: inner, from: &reader, depth: depth + 1)
      }
    }
  }

  private mutating func repeated(_ field: ProtoField, in pieces: [Bytes], depth: Int) throws -> ExactJSON {
    var elements: [ExactJSON] = []
    for piece in pieces {
      guard field.isPackable else {
        elements.append(try within("[\(elements.count)]") { try single(field, in: [piece], depth: depth) })
        continue
      }
      var reader = ByteReader(piece)
      while !reader.rest.isEmpty {
        try budget.spend()
        elements.append(try scalar(field, from: &reader))
      }
    }
    guard field.isMap else { return .array(elements) }
    var members: [ExactJSON.Member] = []
    // Keys are compared as bytes: Swift's strings take two spellings of an accent for equal.
    var places: [[UInt8]: Int] = [:]
    for case .object(let entry) in elements {
      let key = entry[0].value.scalarText ?? ""
      if let place = places[Array(key.utf8)] {
        members[place].value = entry[1].value
      } else {
        places[Array(key.utf8)] = members.count
        members.append(.init(key, entry[1].value))
      }
    }
    return .object(members)
  }

  private mutating func single(_ field: ProtoField, in pieces: [Bytes], depth: Int) throws -> ExactJSON {
    if field.isMessage { return try value(of: schema.messages[field.target], in: pieces, depth: depth + 1) }
    var reader = ByteReader(pieces.last ?? (field.wireType == .counted ? [] : [0, 0, 0, 0, 0, 0, 0, 0]))
    return try scalar(field, from: &reader)
  }

  private mutating func scalar(_ field: ProtoField, from reader: inout ByteReader) throws -> ExactJSON {
    switch field.type {
    case .double: return ExactJSON(real: Double(bitPattern: try reader.littleEndian(UInt64.self)))
    case .float: return ExactJSON(real: Float(bitPattern: try reader.littleEndian(UInt32.self)))
    case .int32: return ExactJSON(integer: Int32(truncatingIfNeeded: try reader.varint()))
    case .uint32: return ExactJSON(integer: UInt32(truncatingIfNeeded: try reader.varint()))
    case .sint32: return ExactJSON(integer: Int64(zigzag: try reader.varint() & 0xFFFF_FFFF))
    case .fixed32: return ExactJSON(integer: try reader.littleEndian(UInt32.self))
    case .sfixed32: return ExactJSON(integer: try reader.littleEndian(Int32.self))
    case .int64: return .string(String(Int64(bitPattern: try reader.varint())))
    case .uint64: return .string(String(try reader.varint()))
    case .sint64: return .string(String(try reader.zigzag()))
    case .fixed64: return .string(String(try reader.littleEndian(UInt64.self)))
    case .sfixed64: return .string(String(try reader.littleEndian(Int64.self)))
    case .bool: return .bool(try reader.varint() != 0)
    case .string: return .string(try reader.string(reader.rest.count))
    case .bytes: return ExactJSON(bytes: reader.rest)
    case .enum:
      let number = Int32(truncatingIfNeeded: try reader.varint())
      if schema.enums[field.target].isNullValue { return .null }
      guard let name = schema.enums[field.target].names[number] else { return ExactJSON(integer: number) }
      try budget.spend(name.utf8.count)
      return .string(name)
    case .message, .group: preconditionFailure("\(field.name) is not a scalar")
    }
  }

  /// An `Any` whose type the schema lacks keeps its two fields.
  private mutating func unpacked(_ any: ExactJSON, depth: Int) throws -> ExactJSON {
    guard let url = any["type_url"]?.string, let bytes = try any["value"]?.asBytes() else { return any }
    guard let message = schema.message(typeURL: url) else { return url.isEmpty && bytes.isEmpty ? .object([]) : any }
    // Each level holds its bytes once as they are and once in base64.
    try budget.spend(3 * bytes.count)
    let inner = try value(of: message, in: [bytes[...]], depth: depth + 1)
    let members = message.wellKnown == nil ? try inner.asObject() : [.init("value", inner)]
    return .object([.init("@type", .string(url))] + members)
  }
}
