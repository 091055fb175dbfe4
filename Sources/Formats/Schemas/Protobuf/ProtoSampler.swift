import SwiftProtobuf

/// Makes a value that shows every field of a message, and the first of each oneof.
struct ProtoSampler {
  private let schema: ProtoSchema
  private var steps = Steps.sampling
  /// A message has its optional fields only the first time, so that recursion ends.
  private var shown: Set<Int> = []

  static func sample(of message: Int, in schema: ProtoSchema) throws -> ExactJSON {
    var sampler = ProtoSampler(schema: schema)
    return try sampler.value(ofMessage: message, depth: 0)
  }

  private mutating func value(ofMessage index: Int, depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth)
    let message = schema.messages[index]
    try steps.spend(1 + message.fields.count)
    if message.wellKnown != nil { return try ProtoDecoder.decode([], message: index, by: schema) }
    let showsAll = shown.insert(index).inserted && depth < Limits.sampleDepth
    var oneofs: Set<Int32> = []
    var members: [ExactJSON.Member] = []
    for field in message.fields where field.isRequired || showsAll {
      if let oneof = field.oneof, !oneofs.insert(oneof).inserted { continue }
      try steps.spend(bytes: field.name.utf8.count)
      let value = try element(of: field, depth: depth + 1)
      members.append(.init(field.name, field.isRepeated && !field.isMap ? .array([value]) : value))
    }
    return .object(members)
  }

  private mutating func element(of field: ProtoField, depth: Int) throws -> ExactJSON {
    switch field.type {
    case .message where field.isMap:
      let entry = try schema.messages[field.target].fields.map { try element(of: $0, depth: depth + 1) }
      return .object([.init(entry[0] == .string("") ? "key" : entry[0].scalarText ?? "", entry[1])])
    case .message, .group: return try value(ofMessage: field.target, depth: depth)
    case .string, .bytes: return .string("")
    case .bool: return .bool(false)
    case .int64, .uint64, .sint64, .fixed64, .sfixed64: return .string("0")
    case .enum:
      let type = schema.enums[field.target]
      return type.isNullValue ? .null : type.names[type.first].map(ExactJSON.string) ?? .number("0")
    default: return .number("0")
    }
  }
}
