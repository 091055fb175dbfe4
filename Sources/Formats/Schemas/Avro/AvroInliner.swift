/// Makes one document of a valid schema and its references. Each named type is defined where it is first used.
struct AvroInliner {
  /// A definition has its full name, and full names in place of the named types within it.
  private var definitions: [String: ExactJSON] = [:]
  private var defined: Set<String> = []
  /// Two versions of a reference may define these differently, and one document can hold only one definition.
  private var ambiguous: Set<String> = []
  private var written: Set<String> = []

  /// - Parameter documents: the referenced schemas, each after those that it needs, and last the schema itself.
  static func inline(_ documents: [ExactJSON]) throws -> ExactJSON {
    var inliner = AvroInliner()
    var root = ExactJSON.null
    for document in documents { root = try inliner.flatten(document, in: "") }
    return try inliner.expand(root, in: "", depth: 0)
  }

  /// Names are looked up in the order and by the rule of ``AvroSchema``.
  private mutating func flatten(_ json: ExactJSON, in outer: String) throws -> ExactJSON {
    guard let kind = json.string ?? json["type"]?.string, json.string != nil || AvroSchema.collections[kind] == nil
    else {
      return try Self.mapSubtypes(of: json) { try flatten($0, in: outer) }
    }
    if AvroSchema.primitives.contains(kind) { return json }
    guard json.string == nil, AvroSchema.definitions.contains(kind) else {
      let name = try AvroSchema.fullName(kind, in: outer)
      return .string(defined.contains(name) ? name : kind)
    }
    let name = try AvroSchema.fullName(json["name"]?.string ?? "", in: json["namespace"]?.string ?? outer)
    // Only a lenient reading lets this pass, and the full name alone would then mean the primitive.
    guard !AvroSchema.primitives.contains(name) else { throw SchemaError("'\(name)' has the name of a primitive type") }
    defined.insert(name)
    let namespace = AvroSchema.namespace(of: name)
    let flat = try Self.mapSubtypes(of: Self.naming(json, name)) { try flatten($0, in: namespace) }
    if let earlier = definitions.updateValue(flat, forKey: name), earlier != flat {
      let form = AvroCanonicalForm(normalizes: true, reprints: true)
      if try form.form(of: earlier) != form.form(of: flat) || Self.names(in: earlier) != Self.names(in: flat) {
        ambiguous.insert(name)
      }
    }
    return .string(name)
  }

  private mutating func expand(_ json: ExactJSON, in outer: String, depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth)
    guard let name = json.string, let definition = definitions[name] else {
      return try Self.mapSubtypes(of: json) { try expand($0, in: outer, depth: depth + 1) }
    }
    guard !ambiguous.contains(name) else { throw SchemaError("the type '\(name)' has two different definitions") }
    let namespace = AvroSchema.namespace(of: name)
    guard written.insert(name).inserted else {
      // A name without a namespace is first looked for in the one around it.
      return .string(namespace.isEmpty && written.contains("\(outer).\(name)") ? ".\(name)" : name)
    }
    return try Self.mapSubtypes(of: definition) { try expand($0, in: namespace, depth: depth + 1) }
  }

  /// The full names that a flat definition uses. The canonical form cannot tell `a.B` from `B` within `a`.
  private static func names(in json: ExactJSON) -> [String] {
    if let name = json.string { return AvroSchema.primitives.contains(name) ? [] : [name] }
    var found: [String] = []
    _ = mapSubtypes(of: json) {
      found += names(in: $0)
      return $0
    }
    return found
  }

  /// The definition then has the same name within any other.
  private static func naming(_ json: ExactJSON, _ name: String) -> ExactJSON {
    let own = [
      ExactJSON.Member("type", json["type"] ?? .null), .init("name", .string(AvroSchema.shortName(of: name))),
      .init("namespace", .string(AvroSchema.namespace(of: name))),
    ]
    return .object(own + (json.members ?? []).filter { member in !own.contains { $0.name == member.name } })
  }

  /// Changes the types directly within a type, in the order in which a parser reads them.
  private static func mapSubtypes(of json: ExactJSON, _ change: (ExactJSON) throws -> ExactJSON) rethrows -> ExactJSON {
    func replacing(_ name: String, in json: ExactJSON, _ change: (ExactJSON) throws -> ExactJSON) rethrows -> ExactJSON
    {
      guard var members = json.members, let index = members.lastIndex(where: { $0.name == name }) else { return json }
      members[index].value = try change(members[index].value)
      return .object(members)
    }
    if let branches = json.elements { return .array(try branches.map(change)) }
    guard let kind = json["type"]?.string else { return try replacing("type", in: json, change) }
    if let attribute = AvroSchema.collections[kind] { return try replacing(attribute, in: json, change) }
    guard kind == "record" || kind == "error" else { return json }
    return try replacing("fields", in: json) { fields in
      .array(try (fields.elements ?? []).map { try replacing("type", in: $0, change) })
    }
  }
}
