/// A type of Avro 1.12.
indirect enum AvroType: Sendable {
  case null, boolean, float, double, string
  /// A string with the logical type `uuid`.
  case uuid
  case int(AvroTime?)
  case long(AvroTime?)
  case bytes(AvroBytes)
  case fixed(name: String, size: Int, AvroBytes)
  case enumeration(name: String, symbols: [String], indexes: [String: Int])
  case array(AvroType)
  case map(AvroType)
  case union([AvroType])
  /// The index is into ``AvroSchema/records``, because a record may contain itself.
  case record(name: String, index: Int)

  /// The name of a union's branch in Avro's JSON encoding.
  var label: String {
    switch self {
    case .null: "null"
    case .boolean: "boolean"
    case .float: "float"
    case .double: "double"
    case .string, .uuid: "string"
    case .int: "int"
    case .long: "long"
    case .bytes: "bytes"
    case .array: "array"
    case .map: "map"
    case .union: "union"
    case .fixed(let name, _, _), .enumeration(let name, _, _), .record(let name, _): name
    }
  }

  var isNull: Bool { if case .null = self { true } else { false } }
}

struct AvroSchema: Sendable {
  struct Field {
    let name: String
    let type: AvroType
    let defaultValue: ExactJSON?
    let aliases: [String]
  }

  struct Record {
    let name: String
    var fields: [Field] = []
    var indexes: [String: Int] = [:]
    var requiredCount = 0
  }

  static let primitives: Set = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
  static let definitions: Set = ["record", "error", "enum", "fixed"]
  /// Each kind of collection has the type of its contents in this attribute.
  static let collections = ["array": "items", "map": "values"]

  private(set) var root = AvroType.null
  private(set) var records: [Record] = []
  /// The former full names of each named type that has some.
  private(set) var aliases: [String: Set<String>] = [:]
  /// A reader takes the default of these enums for a symbol that it lacks.
  private(set) var enumsWithDefault: Set<String> = []
  private(set) var named: [String: AvroType] = [:]
  /// These records have no fields. Each stands for a named type of any kind that an import defines.
  private(set) var imported: [String: Int] = [:]
  private let isImported: @Sendable (String) -> Bool
  /// The types of the document that is being read. Two references may each bring their copy of a type.
  private var ownNames: Set<String> = []
  private var depth = 0
  private let isStrict: Bool

  /// - Parameters:
  ///   - documents: the referenced schemas, each after those that it needs, and last the schema itself.
  ///   - isStrict: refuses also those mistakes that do not keep a record from being read.
  ///   - isImported: tells the full names that are defined outside the documents.
  init(
    documents: [ExactJSON], isStrict: Bool = false, isImported: @escaping @Sendable (String) -> Bool = { _ in false }
  ) throws {
    self.isStrict = isStrict
    self.isImported = isImported
    for document in documents {
      root = try parse(document, namespace: "")
      ownNames = []
    }
  }

  private mutating func parse(_ json: ExactJSON, namespace: String) throws -> AvroType {
    try Limits.check(depth: depth)
    depth += 1
    defer { depth -= 1 }
    if let elements = json.elements { return try union(elements, namespace: namespace) }
    if let name = json.string { return try type(named: name, json, namespace: namespace) }
    let type = try Self.attribute("type", of: json)
    guard let kind = isStrict ? try type.asString() : type.string else { return try parse(type, namespace: namespace) }
    if Self.definitions.contains(kind) { return try define(kind, json, namespace: namespace) }
    guard let attribute = Self.collections[kind] else { return try self.type(named: kind, json, namespace: namespace) }
    let item = try parse(Self.attribute(attribute, of: json), namespace: namespace)
    return kind == "map" ? .map(item) : .array(item)
  }

  private mutating func union(_ elements: [ExactJSON], namespace: String) throws -> AvroType {
    let branches = try elements.map { try parse($0, namespace: namespace) }
    guard Set(branches.map(\.label)).count == branches.count else { throw SchemaError("a union has a type twice") }
    for case .union in branches { throw SchemaError("a union is directly inside a union") }
    return .union(branches)
  }

  private mutating func type(named kind: String, _ json: ExactJSON, namespace: String) throws -> AvroType {
    switch kind {
    case "null": return .null
    case "boolean": return .boolean
    case "float": return .float
    case "double": return .double
    case "string": return json["logicalType"] == .string("uuid") ? .uuid : .string
    case "int": return .int(AvroTime.forInt[json["logicalType"]?.string ?? ""])
    case "long": return .long(AvroTime.forLong[json["logicalType"]?.string ?? ""])
    case "bytes": return .bytes(AvroBytes(json, size: nil))
    default: break
    }
    let fullName = try Self.fullName(kind, in: namespace)
    for name in [fullName, kind] {
      if let type = named[name] { return type }
      if imported[name] == nil, isImported(name) {
        imported[name] = records.count
        records.append(Record(name: name))
      }
      if let index = imported[name] { return .record(name: name, index: index) }
    }
    throw SchemaError("the type '\(fullName)' is not defined")
  }

  private mutating func define(_ kind: String, _ json: ExactJSON, namespace: String) throws -> AvroType {
    let name = try Self.fullName(
      Self.attribute("name", of: json).asString(), in: json["namespace"]?.string ?? namespace)
    let type: AvroType
    switch kind {
    case "enum":
      let symbols = try Self.attribute("symbols", of: json).asArray().map { try $0.asString() }
      type = .enumeration(name: name, symbols: symbols, indexes: Dictionary(zip(symbols, 0...), uniquingKeysWith: min))
    case "fixed":
      let size = Int(try Self.attribute("size", of: json).asInteger(UInt32.self))
      type = .fixed(name: name, size: size, AvroBytes(json, size: size))
    default:
      type = .record(name: name, index: records.count)
      records.append(Record(name: name))
    }
    named[name] = type
    try noteAttributes(of: type, in: json)
    if case .record(_, let index) = type {
      let record = try record(name, json)
      records[index] = record
    }
    return type
  }

  private mutating func noteAttributes(of type: AvroType, in json: ExactJSON) throws {
    let name = type.label
    if isStrict {
      guard ownNames.insert(name).inserted else { throw SchemaError("the type '\(name)' is defined twice") }
      try AvroRules.check(definition: json, of: type)
    }
    if let former = json["aliases"]?.elements {
      let namespace = Self.namespace(of: name)
      aliases[name] = Set(try former.compactMap(\.string).map { try Self.fullName($0, in: namespace) })
    }
    if case .enumeration = type, json["default"]?.string != nil { enumsWithDefault.insert(name) }
  }

  private mutating func record(_ fullName: String, _ json: ExactJSON) throws -> Record {
    var record = Record(name: fullName)
    let namespace = Self.namespace(of: fullName)
    for field in try Self.attribute("fields", of: json).asArray() {
      let name = try Self.attribute("name", of: field).asString()
      guard record.indexes.updateValue(record.fields.count, forKey: name) == nil else {
        throw SchemaError("the field '\(name)' is defined twice")
      }
      let type = try within(".\(name)") { try parse(Self.attribute("type", of: field), namespace: namespace) }
      if isStrict { try within(".\(name)") { try AvroRules.check(field: field, named: name) } }
      let aliases = field["aliases"]?.elements?.compactMap(\.string) ?? []
      record.fields.append(Field(name: name, type: type, defaultValue: field["default"], aliases: aliases))
      if field["default"] == nil { record.requiredCount += 1 }
    }
    return record
  }

  static func namespace(of name: String) -> String {
    String(name.unicodeScalars[..<(name.utf8.lastIndex(of: UInt8(ascii: ".")) ?? name.startIndex)])
  }

  static func shortName(of name: String) -> String {
    name.utf8.lastIndex(of: UInt8(ascii: ".")).map { String(name.unicodeScalars[$0...].dropFirst()) } ?? name
  }

  static func fullName(_ name: String, in namespace: String) throws -> String {
    try Limits.fullName(String(name.trimmingPrefix(".")), in: name.utf8.contains(UInt8(ascii: ".")) ? "" : namespace)
  }

  private static func attribute(_ name: String, of json: ExactJSON) throws -> ExactJSON {
    guard let value = json[name] else { throw SchemaError("\"\(name)\" is missing in \(json.text.prefix(60))") }
    return value
  }
}
