/// Turns the keywords of a JSON Schema into rules. It works from a list, because references can chain without end.
struct JSONCompiler {
  /// A keyword's value is not what its draft asks for.
  private struct Malformed: Error { let expected: String }

  /// These make no demand on a value.
  private static let descriptiveKeywords: Set = [
    "$anchor", "$comment", "$defs", "$dynamicAnchor", "$id", "$recursiveAnchor", "$schema", "$vocabulary", "default",
    "definitions",
    "deprecated", "description", "examples", "id", "readOnly", "title", "writeOnly",
  ]
  private static let sizes: [String: JSONTypes] = [
    "minLength": .string, "maxLength": .string, "minItems": .array, "maxItems": .array, "minProperties": .object,
    "maxProperties": .object,
  ]
  /// These keywords become part of the rule of another.
  private static let leaders = [
    "patternProperties": "properties", "additionalProperties": "properties", "prefixItems": "items",
    "additionalItems": "items",
    "then": "if", "else": "if", "minContains": "contains", "maxContains": "contains",
  ]

  private var schema: JSONSchema
  private var documents: JSONDocuments
  private var steps: Steps
  private let isStrict: Bool
  private let pool: PatternPool
  private var nodesByPlace: [Int: Int] = [:]
  private var pending: [(place: Int, node: Int)] = []
  private var patterns: [JSONName: JSONPattern] = [:]
  private var vocabulariesByResource: [Int: JSONVocabularies?] = [:]
  private var classes: [JSONName: RE2Program?] = [:]

  /// - Parameter isStrict: refuses a malformed keyword or a reference that leads nowhere, which are otherwise unchecked.
  static func compile(
    _ root: ExactJSON, references: [(name: String, json: ExactJSON)], isStrict: Bool,
    pool: PatternPool = PatternPool()
  ) throws -> JSONSchema {
    var steps = Steps.parsing
    let documents = try JSONDocuments(root: root, references: references, steps: &steps)
    var compiler = JSONCompiler(
      schema: JSONSchema(title: root["title"]?.string), documents: documents, steps: steps, isStrict: isStrict,
      pool: pool)
    guard let node = try? compiler.node(at: 0) else { throw SchemaError(expected: "a JSON Schema", found: root) }
    compiler.schema.root = node
    while let next = compiler.pending.popLast() { try compiler.fill(next.node, from: next.place) }
    try compiler.measure()
    compiler.schema.patternBytes = compiler.patterns.values.reduce(0) { $0 + $1.heapBytes }
    return compiler.schema
  }

  private mutating func node(at place: Int) throws -> Int {
    if let known = nodesByPlace[place] { return known }
    let json = documents.places[place].json
    if case .bool(let allows) = json { return allows ? JSONSchema.anything : JSONSchema.nothing }
    guard json.members != nil else { throw Malformed(expected: "an object, true or false for each schema") }
    let node = schema.nodes.count
    schema.nodes.append(
      .init(
        resource: documents.places[place].resource, example: json["default"] ?? json["examples"]?.elements?.first,
        format: json["format"]?.string))
    nodesByPlace[place] = node
    pending.append((place, node))
    return node
  }

  private mutating func fill(_ node: Int, from place: Int) throws {
    try addDynamicAnchors(of: documents.places[place].resource)
    let draft = documents.places[place].draft
    let json = documents.places[place].json
    let vocabularies = try vocabularies(of: documents.places[place].resource)
    let isOnlyReference = draft.ignoresKeywordsBesideReference && json["$ref"] != nil
    var rules: [JSONRule] = []
    var done: Set<String> = []
    for child in documents.children(of: place) {
      let written = documents.places[child].step
      guard !Self.descriptiveKeywords.contains(written), vocabularies?.have(written) ?? true else { continue }
      guard !draft.lacks(written), !isOnlyReference || written == "$ref" else { continue }
      let keyword = Self.leaders[written] ?? written
      var argument = documents.places[child].json
      var kind: JSONRule.Kind?
      guard done.insert(keyword).inserted else { continue }
      do {
        kind = try self.kind(of: keyword, argument, at: place)
      } catch let error as Malformed {
        if isStrict { throw SchemaError("\(documents.pointer(to: child)): expected \(error.expected)") }
        kind = unchecked("expected \(error.expected)", at: child)
        // The keywords that belong to it go unchecked too, and a comparison must see when they change.
        let family = json.members?.filter { Self.leaders[$0.name] ?? $0.name == keyword } ?? []
        argument = .object(family)
      }
      if let kind { rules.append(JSONRule(keyword: keyword, argument: argument, kind: kind)) }
    }
    Self.simplifyUnevaluated(in: &rules)
    schema.nodes[node].rules = rules.sorted { (Self.rank($0), $0.keyword) < (Self.rank($1), $1.keyword) }
    guard node == schema.root else { return }
    schema.hasOnlyUnknownKeywords =
      rules.allSatisfy { if case .unknown = $0.kind { true } else { false } }
      && json.members?.contains { !Self.descriptiveKeywords.contains($0.name) } == true
  }

  @discardableResult private mutating func unchecked(_ reason: String, at place: Int) -> JSONRule.Kind {
    if schema.obstacle == nil {
      schema.obstacle = SchemaError("\(documents.pointer(to: place)): \(reason)").description
    }
    return .unknown
  }

  /// A meta-schema of one's own, such as Iglu's, changes nothing unless it is a reference and lists other vocabularies.
  private mutating func vocabularies(of resource: Int) throws -> JSONVocabularies? {
    if let known = vocabulariesByResource[resource] { return known }
    var found: JSONVocabularies?
    if let address = documents.places[resource].json["$schema"]?.string, JSONDraft(address: address) == nil,
      let meta = try? documents.target(of: address, from: resource, steps: &steps),
      let listed = documents.places[meta.place].json["$vocabulary"]?.members
    {
      try steps.spend(listed.count)
      found = JSONVocabularies(listed)
    }
    if let name = found?.unsupported { unchecked("the meta-schema requires the vocabulary '\(name)'", at: resource) }
    vocabulariesByResource[resource] = .some(found)
    return found
  }

  /// Without subschemas for the same value, `unevaluatedProperties` is `additionalProperties`, which can be compared.
  private static func simplifyUnevaluated(in rules: inout [JSONRule]) {
    var properties = JSONRule.Properties()
    var others: Int?
    for rule in rules {
      switch rule.kind {
      case .properties(let declared): properties = declared
      case .unevaluated(.object, let node): others = node
      case .dynamic, .unknown: return
      default: if !rule.nodesInPlace.isEmpty { return }
      }
    }
    guard let others else { return }
    properties.others = properties.others ?? others
    rules.removeAll { $0.keyword == "properties" || $0.keyword == "unevaluatedProperties" }
    rules.append(JSONRule(keyword: "properties", argument: .null, kind: .properties(properties)))
  }

  /// The cheapest and clearest refusals come first. `unevaluated*` needs the results of all others.
  private static func rank(_ rule: JSONRule) -> Int {
    switch rule.kind {
    case .types: 0
    case .required: 1
    case .unevaluated: 3
    default: 2
    }
  }

  private mutating func addDynamicAnchors(of resource: Int) throws {
    guard schema.dynamicAnchors[resource] == nil, let anchors = documents.dynamicAnchors[resource] else { return }
    for (name, place) in anchors.sorted(by: { $0.key < $1.key }) {
      let node = try node(at: place)
      schema.dynamicAnchors[resource, default: [:]][name] = node
    }
  }

  /// - Returns: nil if the keyword demands nothing.
  private mutating func kind(of keyword: String, _ argument: ExactJSON, at place: Int) throws -> JSONRule.Kind? {
    switch keyword {
    case "$ref", "$dynamicRef", "$recursiveRef": return try reference(argument, isDynamic: keyword != "$ref", at: place)
    case "allOf": return .all(try list(keyword, at: place))
    case "anyOf": return .any(try list(keyword, at: place))
    case "oneOf": return .one(try list(keyword, at: place))
    case "not": return try single(keyword, at: place).map { .not($0) }
    case "propertyNames": return try single(keyword, at: place).map { .propertyNames($0) }
    case "if":
      guard let test = try single(keyword, at: place) else { return nil }
      return try .condition(
        test, then: single("then", at: place) ?? JSONSchema.anything,
        else: single("else", at: place) ?? JSONSchema.anything)
    case "properties": return .properties(try properties(at: place))
    case "dependencies", "dependentRequired", "dependentSchemas": return try dependencies(keyword, at: place)
    case "items": return try items(at: place)
    case "contains":
      guard let node = try single(keyword, at: place) else { return nil }
      return try .contains(
        node, minimum: documents.value(of: "minContains", at: place).map(Self.count) ?? 1,
        maximum: documents.value(of: "maxContains", at: place).map(Self.count) ?? .max,
        evaluates: documents.places[place].draft >= .draft2020)
    case "unevaluatedItems", "unevaluatedProperties":
      schema.tracksEvaluation = true
      return try single(keyword, at: place).map { .unevaluated(keyword == "unevaluatedItems" ? .array : .object, $0) }
    default: return try assertion(keyword, argument, at: place)
    }
  }

  private mutating func assertion(_ keyword: String, _ argument: ExactJSON, at place: Int) throws -> JSONRule.Kind? {
    let json = documents.places[place].json
    switch keyword {
    case "type":
      let types = (argument.elements ?? [argument]).map { JSONTypes(name: $0.string) }
      guard !types.isEmpty, !types.contains(nil) else { throw Malformed(expected: JSONTypes.all.text + " or integer") }
      return .types(JSONTypes(types.compactMap(\.self)))
    case "enum", "const":
      guard let values = keyword == "const" ? [argument] : argument.elements else {
        throw Malformed(expected: "an array")
      }
      let fingerprints = values.map(\.fingerprint)
      for fingerprint in fingerprints { try steps.spend(fingerprint.count) }
      return .values(values, fingerprints: Set(fingerprints), JSONTypes(values.map(JSONTypes.init(of:))))
    case "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum":
      let isUpper = keyword == "maximum" || keyword == "exclusiveMaximum"
      let exclusive = isUpper ? "exclusiveMaximum" : "exclusiveMinimum"
      // In draft 4, the exclusive keyword is a flag for the other.
      if keyword == exclusive, case .bool = argument { return nil }
      guard let limit = JSONNumber(argument) else { throw Malformed(expected: "a number") }
      return .bound(
        .init(limit: limit, isUpper: isUpper, isExclusive: keyword == exclusive || json[exclusive] == .bool(true)))
    case "multipleOf":
      guard let divisor = JSONNumber(argument), divisor.sign > 0 else { throw Malformed(expected: "a number above 0") }
      return divisor.canDivide ? .multiple(divisor) : unchecked("multipleOf has too many digits", at: place)
    case "pattern":
      guard let text = argument.string else { throw Malformed(expected: "a string") }
      return .pattern(try pattern(text, of: keyword, at: place))
    case "uniqueItems":
      guard case .bool(let isUnique) = argument else { throw Malformed(expected: "true or false") }
      return isUnique ? .unique : nil
    case "required": return .required(try Self.names(argument))
    default:
      // Any other keyword is an annotation, as `format` is.
      guard let type = Self.sizes[keyword] else { return nil }
      let count = try Self.count(argument)
      return .size(type, keyword.hasPrefix("min") ? count...Int.max : 0...count)
    }
  }

  private mutating func reference(_ argument: ExactJSON, isDynamic: Bool, at place: Int) throws -> JSONRule.Kind {
    guard let text = argument.string else { throw Malformed(expected: "a string") }
    guard let target = try documents.target(of: text, from: place, steps: &steps) else {
      // Other validators know the meta-schemas by heart, so a schema that refers to one is valid.
      if JSONDraft(address: text) != nil { return unchecked("the meta-schema is not among the references", at: place) }
      throw Malformed(expected: "'\(text.prefix(200))' in the schema or its references; nothing is fetched")
    }
    let node = try node(at: target.place)
    let isAnchor = documents.dynamicAnchors[documents.places[target.place].resource]?[target.fragment] == target.place
    return isDynamic && isAnchor ? .dynamic(anchor: target.fragment, otherwise: node) : .all([node])
  }

  private mutating func properties(at place: Int) throws -> JSONRule.Properties {
    var properties = JSONRule.Properties(others: try single("additionalProperties", at: place))
    for (name, child) in try members("properties", at: place) {
      properties.names.append(name)
      properties.named[name] = try node(at: child)
    }
    for (name, child) in try members("patternProperties", at: place).sorted(by: <) {
      properties.patterns.append(try (pattern(name.text, of: "patternProperties", at: place), node(at: child)))
    }
    return properties
  }

  private mutating func dependencies(_ keyword: String, at place: Int) throws -> JSONRule.Kind {
    .dependencies(
      try members(keyword, at: place).sorted(by: <).map { name, child in
        let json = documents.places[child].json
        if keyword == "dependentSchemas" || keyword == "dependencies" && json.elements == nil {
          return (name, try node(at: child))
        }
        schema.nodes.append(
          .init(rules: [JSONRule(keyword: "required", argument: json, kind: .required(try Self.names(json)))]))
        return (name, schema.nodes.count - 1)
      })
  }

  private mutating func items(at place: Int) throws -> JSONRule.Kind {
    if documents.value(of: "prefixItems", at: place) != nil {
      return try .items(leading: list("prefixItems", at: place), others: single("items", at: place))
    }
    guard let tuple = documents.value(of: "items", at: place)?.elements, documents.places[place].draft != .draft2020
    else {
      return .items(leading: [], others: try single("items", at: place))
    }
    return try .items(
      leading: tuple.isEmpty ? [] : list("items", at: place), others: single("additionalItems", at: place))
  }

  private mutating func pattern(_ text: String, of keyword: String, at place: Int) throws -> JSONPattern {
    let pattern =
      try patterns[JSONName(text)]
      ?? within(keyword) { try JSONPattern(text, classes: &classes, pool: pool, steps: &steps) }
    patterns[pattern.source] = pattern
    if !pattern.isSupported {
      unchecked(
        "the pattern '\(text.prefix(100))' has a back reference, or other syntax that is not supported", at: place)
    }
    return pattern
  }

  private mutating func single(_ keyword: String, at place: Int) throws -> Int? {
    try documents.child(keyword, of: place).map { try node(at: $0) }
  }

  private mutating func list(_ keyword: String, at place: Int) throws -> [Int] {
    guard let list = documents.child(keyword, of: place), documents.places[list].json.elements?.isEmpty == false else {
      throw Malformed(expected: "an array of one or more schemas for \(keyword)")
    }
    return try documents.children(of: list).map { try node(at: $0) }
  }

  private mutating func members(_ keyword: String, at place: Int) throws -> [(name: JSONName, place: Int)] {
    guard let object = documents.child(keyword, of: place) else { return [] }
    guard documents.places[object].json.members != nil else { throw Malformed(expected: "an object for \(keyword)") }
    return documents.children(of: object).map { (JSONName(documents.places[$0].step), $0) }
  }

  private static func names(_ json: ExactJSON) throws -> [JSONName] {
    guard let names = try? json.asArray().map({ try $0.asString() }) else {
      throw Malformed(expected: "an array of names")
    }
    return names.map(JSONName.init)
  }

  private static func count(_ json: ExactJSON) throws -> Int {
    guard let number = JSONNumber(json), number.isWhole, number.sign >= 0 else {
      throw Malformed(expected: "a whole number from 0")
    }
    return (try? json.asInteger(Int.self)) ?? .max
  }

  private mutating func measure() throws {
    let loop = "references form a loop that reaches no part of the value"
    var work = schema.work(followsDynamic: false)
    if isStrict, let place = nodesByPlace.filter({ work[$0.value] == nil }).keys.max() {
      throw SchemaError("\(documents.pointer(to: place)): \(loop)")
    }
    if !schema.dynamicAnchors.isEmpty { work = schema.work(followsDynamic: true) }
    for (place, node) in nodesByPlace.sorted(by: <) {
      guard let work = work[node] else {
        unchecked(loop, at: place)
        continue
      }
      schema.breadth = max(schema.breadth, work.breadth)
      if work.levels > Limits.validationDepth {
        unchecked("subschemas for one value are nested deeper than \(Limits.validationDepth) levels", at: place)
      } else if work.breadth > JSONSchema.maximumBreadth {
        unchecked("more than \(JSONSchema.maximumBreadth) subschemas and keywords apply to one value", at: place)
      }
    }
    schema.breadth += patterns.values.map(\.breadth).max() ?? 0
  }
}
