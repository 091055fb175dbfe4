/// A JSON Schema. Records are JSON already, so it serves to catch mistakes before a record is produced.
struct JSONSchema: Sendable {
  let root: ExactJSON
  /// The documents that `$ref` may name.
  let references: [String: ExactJSON]

  func check(_ value: ExactJSON) throws {
    var checker = JSONChecker(root: root, references: references)
    try checker.check(value, against: root, in: nil, depth: 0)
  }
}

/// Checks the keywords that docs/schema-formats.md lists. It ignores others in such a way that no valid value is refused.
private struct JSONChecker {
  /// A key of `references`, or nil for the root.
  typealias Document = String?
  typealias Target = (schema: ExactJSON, document: Document)

  let root: ExactJSON
  let references: [String: ExactJSON]
  /// Each `$ref` of the schema is followed once, because that searches all definitions.
  var targets: [Document: [String: Target?]] = [:]
  var budget = Budget()
  /// Past the limit no other branch is tried: a schema that refers to itself would make that exponential.
  var deepest = 0

  /// An error costs about as much time as this many bytes of values.
  private static let costOfFailedBranch = 256

  mutating func check(_ value: ExactJSON, against schema: ExactJSON, in document: Document, depth: Int) throws {
    try budget.spend(Budget.bytesPerValue + (schema.members?.count ?? 0) + (schema["enum"]?.elements?.count ?? 0))
    deepest = max(deepest, depth)
    try Limits.check(depth: deepest, limit: Limits.jsonDepth)
    if schema == .bool(false) { throw SchemaError("the schema allows no value here") }
    // Up to draft 7, the keywords beside a reference do not count.
    if let reference = schema["$ref"]?.string {
      guard let target = target(of: reference, in: document) else { return }
      return try check(value, against: target.schema, in: target.document, depth: depth + 1)
    }
    try Self.checkType(of: value, against: schema)
    try Self.checkBounds(of: value, against: schema)
    for part in schema["allOf"]?.elements ?? [] { try check(value, against: part, in: document, depth: depth + 1) }
    for case .array(let branches)? in [schema["anyOf"], schema["oneOf"]] {
      try check(value, againstAnyOf: branches, in: document, depth: depth + 1)
    }
    if let members = value.members { try check(members, against: schema, in: document, depth: depth + 1) }
    guard let elements = value.elements else { return }
    let leading = schema["prefixItems"]?.elements ?? schema["items"]?.elements ?? []
    let others = schema[schema["items"]?.elements == nil ? "items" : "additionalItems"]
    for (index, element) in elements.enumerated() {
      guard let item = index < leading.count ? leading[index] : others else { break }
      try within("[\(index)]") { try check(element, against: item, in: document, depth: depth + 1) }
    }
  }

  private mutating func check(
    _ value: ExactJSON, againstAnyOf branches: [ExactJSON], in document: Document, depth: Int
  ) throws {
    for (index, branch) in branches.enumerated() {
      do { return try check(value, against: branch, in: document, depth: depth) } catch {
        if index == branches.count - 1 { throw error }
        try budget.spend(Self.costOfFailedBranch)
      }
    }
  }

  private mutating func check(
    _ members: [ExactJSON.Member], against schema: ExactJSON, in document: Document, depth: Int
  ) throws {
    let declared = schema["properties"]?.members ?? []
    try budget.spend(declared.count + members.count)
    let given = Set(members.map(\.name))
    for case .string(let name) in schema["required"]?.elements ?? [] where !given.contains(name) {
      throw SchemaError("the required field '\(name)' is missing")
    }
    let properties = Dictionary(declared.map { ($0.name, $0.value) }) { $1 }
    let others = schema["patternProperties"] == nil ? schema["additionalProperties"] : nil
    for member in members {
      if properties[member.name] == nil, others == .bool(false) {
        throw SchemaError(unknownField: member.name, among: declared.map(\.name))
      }
      guard let property = properties[member.name] ?? others else { continue }
      try within(".\(member.name)") { try check(member.value, against: property, in: document, depth: depth) }
    }
  }

  private static func checkType(of value: ExactJSON, against schema: ExactJSON) throws {
    if let type = schema["type"] {
      let allowed = (type.elements ?? [type]).compactMap(\.string)
      guard allowed.contains(where: { isValue(value, ofType: $0) }) else {
        throw SchemaError(expected: "the type \(allowed.joined(separator: " or "))", found: value)
      }
    }
    guard value.scalarText != nil, let allowed = schema["const"].map({ [$0] }) ?? schema["enum"]?.elements else {
      return
    }
    guard allowed.contains(where: { $0 == value || number($0) != nil && number($0) == number(value) }) else {
      throw SchemaError(expected: "one of \(ExactJSON.array(allowed).text)", found: value)
    }
  }

  private static func isValue(_ value: ExactJSON, ofType type: String) -> Bool {
    switch value {
    case .null: type == "null"
    case .bool: type == "boolean"
    case .string: type == "string"
    case .array: type == "array"
    case .object: type == "object"
    case .number: type == "number" || type == "integer" && number(value)?.rounded() == number(value)
    }
  }

  private static func checkBounds(of value: ExactJSON, against schema: ExactJSON) throws {
    func check(_ measure: @autoclosure () -> Double?, _ lower: String, _ upper: String) throws {
      guard schema[lower] != nil || schema[upper] != nil, let size = measure() else { return }
      if let bound = schema[lower], size < number(bound) ?? size {
        throw SchemaError("the schema's \(lower) is \(bound.text)")
      }
      if let bound = schema[upper], size > number(bound) ?? size {
        throw SchemaError("the schema's \(upper) is \(bound.text)")
      }
    }
    try check(number(value), "minimum", "maximum")
    try check(value.string.map { Double($0.unicodeScalars.count) }, "minLength", "maxLength")
    try check(value.elements.map { Double($0.count) }, "minItems", "maxItems")
  }

  private static func number(_ json: ExactJSON) -> Double? {
    if case .number(let text) = json { Double(text) } else { nil }
  }

  private mutating func target(of reference: String, in document: Document) -> Target? {
    if let known = targets[document]?[reference] { return known }
    let target = resolve(reference, in: document)
    targets[document, default: [:]].updateValue(target, forKey: reference)
    return target
  }

  /// Follows a JSON pointer. An address is never fetched, and an anchor such as `#name` is not looked for.
  private func resolve(_ reference: String, in current: Document) -> Target? {
    let name = reference.prefix { $0 != "#" }
    let pointer = reference[name.endIndex...].dropFirst()
    guard pointer.isEmpty || pointer.hasPrefix("/") else { return nil }
    let document = name.isEmpty ? current : String(name)
    var schema: ExactJSON? = if let document { references[document] } else { root }
    for step in pointer.split(separator: "/") {
      schema = schema?[String(step).replacing("~1", with: "/").replacing("~0", with: "~")]
    }
    return schema.map { ($0, document) }
  }
}
