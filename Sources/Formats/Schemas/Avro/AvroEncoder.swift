/// Writes Avro's binary encoding.
struct AvroEncoder {
  private let schema: AvroSchema
  private var output: [UInt8] = []
  private var budget = Budget()
  /// A schema writes its defaults in another way: bytes are code points, and a union's branch is never named.
  private var isInDefault = false

  static func encode(_ json: ExactJSON, by schema: AvroSchema) throws -> [UInt8] {
    var encoder = AvroEncoder(schema: schema)
    try encoder.write(json, as: schema.root, depth: 0)
    return encoder.output
  }

  private mutating func write(_ json: ExactJSON, as type: AvroType, depth: Int) throws {
    try Limits.check(depth: depth)
    try budget.spend(Budget.bytesPerValue + (json.scalarText?.utf8.count ?? 0))
    switch type {
    case .null: guard json == .null else { throw SchemaError(expected: "null", found: json) }
    case .boolean: output.append(try json.asBool() ? 1 : 0)
    case .int(let time): output.append(zigzag: try time?.count(json, as: Int32.self) ?? json.asInteger(Int32.self))
    case .long(let time): output.append(zigzag: try time?.count(json, as: Int64.self) ?? json.asInteger(Int64.self))
    case .float: output.append(littleEndian: try json.asReal(Float.self).bitPattern)
    case .double: output.append(littleEndian: try json.asReal(Double.self).bitPattern)
    case .string: try write(counted: json.asString().utf8)
    case .uuid:
      if !isInDefault { _ = try AvroBytes.uuid.bytes(json, size: nil) }
      try write(counted: json.asString().utf8)
    case .bytes(let logical): try write(counted: bytes(json, logical, size: nil))
    case .fixed(_, let size, let logical):
      let bytes = try bytes(json, logical, size: size)
      guard bytes.count == size else { throw SchemaError("expected \(size) bytes, found \(bytes.count)") }
      try budget.spend(size)
      output += bytes
    case .enumeration(_, let symbols, let indexes):
      guard let index = json.string.flatMap({ indexes[$0] }) else {
        throw SchemaError(expected: "one of \(symbols.joined(separator: ", "))", found: json)
      }
      output.append(zigzag: index)
    case .array(let item):
      let elements = try json.asArray()
      if !elements.isEmpty { output.append(zigzag: elements.count) }
      for (index, element) in elements.enumerated() {
        try within("[\(index)]") { try write(element, as: item, depth: depth + 1) }
      }
      output.append(0)
    case .map(let item):
      let members = try json.asObject()
      if !members.isEmpty { output.append(zigzag: members.count) }
      for member in members {
        try write(counted: member.name.utf8)
        try within(".\(member.name)") { try write(member.value, as: item, depth: depth + 1) }
      }
      output.append(0)
    case .record(_, let index): try write(json.asObject(), as: schema.records[index], depth: depth + 1)
    case .union(let branches):
      let (index, value) = try branch(of: branches, for: json)
      output.append(zigzag: index)
      try write(value, as: branches[index], depth: depth)
    }
  }

  private mutating func write(_ members: [ExactJSON.Member], as record: AvroSchema.Record, depth: Int) throws {
    var values = [ExactJSON?](repeating: nil, count: record.fields.count)
    for member in members {
      guard let index = record.indexes[member.name] else {
        throw SchemaError(unknownField: member.name, among: record.fields.map(\.name))
      }
      guard values[index] == nil else { throw SchemaError("the field '\(member.name)' is given twice") }
      values[index] = member.value
    }
    let wasInDefault = isInDefault
    defer { isInDefault = wasInDefault }
    for (field, given) in zip(record.fields, values) {
      guard let value = given ?? field.defaultValue else {
        throw SchemaError("the field '\(field.name)' is missing, and has no default")
      }
      isInDefault = wasInDefault || given == nil
      try within(".\(field.name)") { try write(value, as: field.type, depth: depth) }
    }
  }

  private mutating func branch(of branches: [AvroType], for json: ExactJSON) throws -> (index: Int, value: ExactJSON) {
    if !isInDefault, let named = schema.namedBranch(of: branches, for: json) { return named }
    if isInDefault, json.string != nil {
      switch branches.first {
      case .bytes, .fixed, .uuid: return (0, json)
      default: break
      }
    }
    if let index = try schema.branch(of: branches, for: json, budget: &budget) { return (index, json) }
    if isInDefault, !branches.isEmpty { return (0, json) }
    let labels = branches.map(\.label).joined(separator: ", ")
    throw SchemaError("the value fits none of \(labels); name its type, as in {\"\(branches.last?.label ?? "")\": ...}")
  }

  private func bytes(_ json: ExactJSON, _ logical: AvroBytes, size: Int?) throws -> [UInt8] {
    guard isInDefault, let text = json.string else { return try logical.bytes(json, size: size) }
    return text.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) }
  }

  private mutating func write(counted bytes: some Collection<UInt8>) throws {
    try budget.spend(bytes.count)
    output.append(zigzag: bytes.count)
    output += bytes
  }
}
