/// Gives all spellings of a valid schema one form. Unlike Avro's Parsing Canonical Form, it keeps every attribute.
struct AvroCanonicalForm {
  private static let typeOrder = [
    "type", "name", "namespace", "doc", "fields", "symbols", "items", "values", "size", "default", "aliases",
  ]
  private static let fieldOrder = ["name", "type", "doc", "default", "order", "aliases"]

  /// Sorts aliases, the members of defaults, and the attributes that the orders above lack.
  let normalizes: Bool
  /// Also makes the changes of ``AvroReprint``.
  let reprints: Bool

  func form(of json: ExactJSON, in namespace: String = "") throws -> ExactJSON {
    if let name = json.string { return .string(Self.shortest(name, in: namespace)) }
    if let branches = json.elements { return .array(try branches.map { try form(of: $0, in: namespace) }) }
    let json = reprints ? AvroReprint.type(json) : json
    let type = json["type"] ?? .null
    var changes: [String: ExactJSON?] = [:]
    switch type.string {
    case nil: return json.members == nil ? json : try form(of: type, in: namespace)
    case "array": changes["items"] = try form(of: json["items"] ?? .null, in: namespace)
    case "map": changes["values"] = try form(of: json["values"] ?? .null, in: namespace)
    case "record", "error", "enum", "fixed": changes = try self.changes(toDefinition: json, in: namespace)
    default:
      let name = try form(of: type, in: namespace)
      if json.members?.allSatisfy({ $0.name == "type" }) == true { return name }
      changes["type"] = name
    }
    return object(json, changes, order: Self.typeOrder)
  }

  private func changes(toDefinition json: ExactJSON, in outer: String) throws -> [String: ExactJSON?] {
    let name = try AvroSchema.fullName(json["name"]?.string ?? "", in: json["namespace"]?.string ?? outer)
    let namespace = AvroSchema.namespace(of: name)
    var changes: [String: ExactJSON?] = [
      "name": .string(AvroSchema.shortName(of: name)), "namespace": namespace == outer ? nil : .string(namespace),
      "aliases": aliases(of: json) { Self.shortest($0, in: namespace) },
    ]
    guard json["type"] == .string("record") || json["type"] == .string("error") else { return changes }
    var fields: [ExactJSON] = []
    for written in json["fields"]?.elements ?? [] {
      let type = try form(of: written["type"] ?? .null, in: namespace)
      let field = reprints ? AvroReprint.field(written, of: type) : written
      let order = field["order"] == .string("ascending") ? nil : field["order"]
      fields.append(
        object(field, ["type": type, "order": order, "aliases": aliases(of: field) { $0 }], order: Self.fieldOrder))
    }
    changes["fields"] = .array(fields)
    return changes
  }

  private func aliases(of json: ExactJSON, spelling: (String) -> String) -> ExactJSON? {
    guard let names = json["aliases"]?.elements?.compactMap(\.string).map(spelling), !names.isEmpty else { return nil }
    let kept = reprints ? Array(Set(names)) : names
    return .array((normalizes ? kept.sorted() : kept).map(ExactJSON.string))
  }

  /// - Parameter changes: nil removes an attribute.
  private func object(_ json: ExactJSON, _ changes: [String: ExactJSON?], order: [String]) -> ExactJSON {
    var members: [ExactJSON.Member] = []
    for name in order {
      if let value = changes[name, default: normalizes ? json[name]?.sorted : json[name]] {
        members.append(.init(name, value))
      }
    }
    let others = ExactJSON.object(json.members?.filter { !order.contains($0.name) } ?? [])
    return .object(members + ((normalizes ? others.sorted : others).members ?? []))
  }

  private static func shortest(_ name: String, in namespace: String) -> String {
    let short = AvroSchema.shortName(of: name)
    let isKeyword =
      AvroSchema.primitives.contains(short) || AvroSchema.definitions.contains(short)
      || AvroSchema.collections[short] != nil
    return AvroSchema.namespace(of: name) == namespace && !isKeyword ? short : name
  }
}
