/// Checks the rules of Avro's specification for names, attributes and defaults.
struct AvroRules {
  private let schema: AvroSchema
  private var steps: Steps

  static func check(definition json: ExactJSON, of type: AvroType) throws {
    let name = type.label
    // Java's library checked no namespace before 1.12, and Debezium makes them of names such as `my-db`.
    try check(name: AvroSchema.shortName(of: name))
    guard !AvroSchema.primitives.contains(AvroSchema.shortName(of: name)) else {
      throw SchemaError("'\(name)' has the name of a primitive type")
    }
    if let namespace = json["namespace"], namespace != .null { _ = try namespace.asString() }
    try checkAliases(of: json)
    if case .fixed = type, json["size"]?.int.flatMap({ Int32(exactly: $0) }) == nil {
      throw SchemaError("the size of '\(name)' must be a number up to \(Int32.max)")
    }
    guard case .enumeration(_, let symbols, let indexes) = type else { return }
    for symbol in symbols { try check(name: symbol) }
    guard symbols.count == indexes.count else { throw SchemaError("the enum '\(name)' has a symbol twice") }
    if let fallback = json["default"], fallback != .null, fallback.string.flatMap({ indexes[$0] }) == nil {
      throw SchemaError(expected: "a symbol of '\(name)' as its default", found: fallback)
    }
  }

  static func check(field json: ExactJSON, named name: String) throws {
    try check(name: name)
    try checkAliases(of: json)
    if let order = json["order"], !["ascending", "descending", "ignore"].contains(order.string?.lowercased()) {
      throw SchemaError(expected: "the order ascending, descending or ignore", found: order)
    }
  }

  /// A default of another type, such as "null" for null, is common, and Confluent's registry accepts it. No reader can rely on it.
  static func hasUsableDefault(_ field: AvroSchema.Field, in schema: AvroSchema, steps: inout Steps) throws -> Bool {
    guard let value = field.defaultValue else { return false }
    var rules = AvroRules(schema: schema, steps: steps)
    defer { steps = rules.steps }
    return try rules.isDefault(value, of: field.type, depth: 0)
  }

  /// The specification has only ASCII's letters, but Java's serializers send those of any script.
  private static func check(name: String) throws {
    let isValid = name.unicodeScalars.allSatisfy { $0 == "_" || ("0"..."9").contains($0) || $0.properties.isAlphabetic }
    guard isValid, name.utf8.first?.isDigit == false, name.utf8.count < Limits.nameBytes else {
      throw SchemaError(
        "'\(name.prefix(60))' is not a name: use fewer than \(Limits.nameBytes) letters, digits and _, and no digit first"
      )
    }
  }

  /// An alias may be any text, so that an invalid name can be corrected.
  private static func checkAliases(of json: ExactJSON) throws {
    try within(".aliases") { for alias in try json["aliases"]?.asArray() ?? [] { _ = try alias.asString() } }
  }

  private mutating func isDefault(_ json: ExactJSON, of type: AvroType, depth: Int) throws -> Bool {
    try Limits.check(depth: depth)
    try steps.spend(bytes: json.scalarText?.utf8.count ?? 0)
    switch (type, json) {
    case (.union(let branches), _): return try branches.contains { try isDefault(json, of: $0, depth: depth + 1) }
    case (.array(let item), .array(let elements)):
      return try elements.allSatisfy { try isDefault($0, of: item, depth: depth + 1) }
    case (.map(let item), .object(let members)):
      return try members.allSatisfy { try isDefault($0.value, of: item, depth: depth + 1) }
    case (.record(_, let index), .object(let members)):
      let record = schema.records[index]
      var required: Set<Int> = []
      for member in members {
        try steps.spend(bytes: member.name.utf8.count)
        guard let place = record.indexes[member.name] else { continue }
        guard try isDefault(member.value, of: record.fields[place].type, depth: depth + 1) else { return false }
        if record.fields[place].defaultValue == nil { required.insert(place) }
      }
      return required.count == record.requiredCount
    default: return Self.isScalar(json, of: type)
    }
  }

  private static func isScalar(_ json: ExactJSON, of type: AvroType) -> Bool {
    switch (type, json) {
    case (.null, .null), (.boolean, .bool), (.string, .string), (.uuid, .string), (.float, .number), (.double, .number):
      true
    case (.float, .string(let text)), (.double, .string(let text)): ["NaN", "Infinity", "-Infinity"].contains(text)
    case (.int, .number(let text)): Int32(text) != nil
    case (.long, .number(let text)): Int64(text) != nil
    case (.enumeration(_, _, let indexes), .string(let text)): indexes[text] != nil
    case (.bytes, .string(let text)): text.unicodeScalars.allSatisfy { $0.value <= UInt8.max }
    case (.fixed(_, let size, _), .string(let text)):
      text.unicodeScalars.count == size && isScalar(json, of: .bytes(.plain))
    default: false
    }
  }
}
