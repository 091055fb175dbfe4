/// Applies a JSON Schema to values. It throws only at a limit, and an unchecked keyword never makes it refuse a value.
struct JSONValidator {
  /// The indexes of the members or elements that some keyword has looked at.
  private typealias Evaluated = Set<Int>

  private let schema: JSONSchema
  private(set) var steps: Steps
  /// Counts the demands that passed without a check. `not`, `oneOf` and `if` must not turn such a pass into a refusal.
  private(set) var guesses = 0
  /// The resources of the nodes that are being applied, from the outside in.
  private var scope: [Int] = []
  private let outerDepth: Int

  /// - Parameter callerDepth: the levels of a recursive caller, each of which takes the stack of two levels here.
  init(schema: JSONSchema, steps: Steps, callerDepth: Int = 0) {
    outerDepth = 2 * callerDepth
    self.schema = schema
    self.steps = steps
  }

  mutating func violation(of node: Int, by value: ExactJSON) throws -> JSONViolation? {
    var evaluated = Evaluated()
    return try apply(node, to: value, &evaluated)
  }

  private mutating func apply(_ node: Int, to value: ExactJSON, _ outer: inout Evaluated) throws -> JSONViolation? {
    try Limits.check(depth: outerDepth + scope.count, limit: Limits.validationDepth)
    try steps.spend()
    scope.append(schema.nodes[node].resource)
    defer { scope.removeLast() }
    var evaluated = Evaluated()
    for rule in schema.nodes[node].rules {
      if let violation = try apply(rule, to: value, &evaluated) { return violation }
    }
    try steps.spend(evaluated.count)
    if !evaluated.isEmpty { outer.formUnion(evaluated) }
    return nil
  }

  /// Each case is a function of its own, so that a level of recursion takes little of the stack.
  private mutating func apply(
    _ rule: JSONRule, to value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    try steps.spend()
    switch rule.kind {
    case .all, .dependencies, .dynamic: return try apply(all: nodes(of: rule, for: value), to: value, &evaluated)
    case .any, .one: return try apply(choice: rule, to: value, &evaluated)
    case .not: return try surelyFits(value, rule.nodesInPlace[0]) ? JSONViolation(rule, value) : nil
    case .condition: return try apply(condition: rule, to: value, &evaluated)
    case .items, .properties, .unevaluated: return try apply(rule, toPartsOf: value, &evaluated)
    case .contains: return try apply(contains: rule, to: value, &evaluated)
    case .required, .propertyNames: return try apply(rule, toNamesOf: value)
    default: return try holds(rule, for: value) ? nil : JSONViolation(rule, value)
    }
  }

  private mutating func surelyFits(_ value: ExactJSON, _ node: Int) throws -> Bool {
    let before = guesses
    return try violation(of: node, by: value) == nil && guesses == before
  }

  private mutating func nodes(of rule: JSONRule, for value: ExactJSON) throws -> [Int] {
    switch rule.kind {
    case .dynamic(let anchor, let otherwise):
      for resource in scope {
        try steps.spend(bytes: anchor.utf8.count)
        if let node = schema.dynamicAnchors[resource]?[anchor] { return [node] }
      }
      return [otherwise]
    case .dependencies(let dependencies):
      let given = try names(of: value)
      for dependency in dependencies { try steps.spend(bytes: dependency.name.text.utf8.count) }
      return dependencies.filter { given.contains($0.name) }.map(\.node)
    default: return rule.nodesInPlace
    }
  }

  private mutating func apply(
    all nodes: [Int], to value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    for node in nodes {
      if let violation = try apply(node, to: value, &evaluated) { return violation }
    }
    return nil
  }

  private mutating func apply(
    choice rule: JSONRule, to value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    let isExclusive = if case .one = rule.kind { true } else { false }
    var closest: JSONViolation?
    var fits = false
    var sureFits = 0
    for branch in rule.nodesInPlace {
      let before = guesses
      if let violation = try apply(branch, to: value, &evaluated) {
        if violation.progress > closest?.progress ?? .min { closest = violation }
        continue
      }
      guard isExclusive || schema.tracksEvaluation else { return nil }
      fits = true
      if guesses == before { sureFits += 1 }
    }
    return !fits ? closest : isExclusive && sureFits > 1 ? JSONViolation(rule, value) : nil
  }

  private mutating func apply(
    condition rule: JSONRule, to value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    guard case .condition(let test, let then, let otherwise) = rule.kind else { return nil }
    let before = guesses
    guard try apply(test, to: value, &evaluated) == nil else { return try apply(otherwise, to: value, &evaluated) }
    let isSure = guesses == before
    let violation = try apply(then, to: value, &evaluated)
    return try isSure || apply(otherwise, to: value, &evaluated) != nil ? violation : nil
  }

  private mutating func apply(
    _ rule: JSONRule, toPartsOf value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    guard let parts = rule.concerns == .array ? value.elements : value.members?.map(\.value) else { return nil }
    try steps.spend(parts.count)
    for index in parts.indices {
      for node in try nodes(of: rule, forPart: index, of: value, &evaluated) {
        guard let violation = try violation(of: node, by: parts[index]) else { continue }
        return Self.violation(violation, of: rule, node: node, inPart: index, of: value)
      }
    }
    return nil
  }

  private static func violation(
    _ inner: JSONViolation, of rule: JSONRule, node: Int, inPart index: Int, of value: ExactJSON
  ) -> JSONViolation {
    guard node == JSONSchema.nothing, case .properties(let properties) = rule.kind,
      let name = value.members?[index].name,
      properties.named[JSONName(name)] == nil
    else { return inner.inside(value, at: index) }
    return JSONViolation(rule, value, name: name)
  }

  private mutating func nodes(
    of rule: JSONRule, forPart index: Int, of value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> [Int] {
    var nodes: [Int] = []
    switch rule.kind {
    case .items(let leading, let others): nodes = index < leading.count ? [leading[index]] : others.map { [$0] } ?? []
    case .unevaluated(_, let node) where !evaluated.contains(index): nodes = [node]
    case .properties(let properties):
      let found = try properties.nodes(for: JSONName(value.members?[index].name ?? ""), steps: &steps)
      nodes = found.possible.isEmpty ? found.sure : found.sure + [JSONSchema.anything]
      guesses += found.possible.count
    default: break
    }
    if schema.tracksEvaluation, !nodes.isEmpty { evaluated.insert(index) }
    return nodes
  }

  private mutating func apply(
    contains rule: JSONRule, to value: ExactJSON, _ evaluated: inout Evaluated
  ) throws -> JSONViolation? {
    guard case .contains(let node, let minimum, let maximum, let evaluates) = rule.kind, let elements = value.elements
    else { return nil }
    var fits = 0
    var sureFits = 0
    for index in elements.indices {
      let before = guesses
      guard try violation(of: node, by: elements[index]) == nil else { continue }
      fits += 1
      if guesses == before { sureFits += 1 }
      if evaluates, schema.tracksEvaluation { evaluated.insert(index) }
    }
    return fits >= minimum && sureFits <= maximum ? nil : JSONViolation(rule, value)
  }

  private mutating func apply(_ rule: JSONRule, toNamesOf value: ExactJSON) throws -> JSONViolation? {
    guard let members = value.members else { return nil }
    if case .propertyNames(let node) = rule.kind {
      for member in members where try violation(of: node, by: .string(member.name)) != nil {
        return JSONViolation(rule, value, name: member.name)
      }
    } else if case .required(let required) = rule.kind {
      let given = try names(of: value)
      for name in required {
        try steps.spend(bytes: name.text.utf8.count)
        if !given.contains(name) { return JSONViolation(rule, value, name: name.text) }
      }
    }
    return nil
  }

  private mutating func names(of value: ExactJSON) throws -> Set<JSONName> {
    let members = value.members ?? []
    for member in members { try steps.spend(bytes: member.name.utf8.count) }
    return Set(members.lazy.map { JSONName($0.name) })
  }

  private mutating func fingerprint(of value: ExactJSON) throws -> [UInt8] {
    let fingerprint = value.fingerprint
    try value.scalarText == nil ? steps.spend(fingerprint.count) : steps.spend(bytes: fingerprint.count)
    return fingerprint
  }

  private mutating func holds(_ rule: JSONRule, for value: ExactJSON) throws -> Bool {
    try steps.spend(bytes: value.scalarText?.utf8.count ?? 0)
    switch (rule.kind, value) {
    case (.types(let types), _): return types.contains(JSONTypes(of: value))
    case (.values(_, let fingerprints, let types), _):
      return try types.contains(JSONTypes(of: value)) && fingerprints.contains(fingerprint(of: value))
    case (.bound(let bound), .number(let text)): return bound.allows(JSONNumber(text: text))
    case (.multiple(let divisor), .number(let text)): return JSONNumber(text: text).isMultiple(of: divisor)
    case (.size(.string, let range), .string(let text)): return range.contains(text.unicodeScalars.count)
    case (.size(.array, let range), .array(let elements)): return range.contains(elements.count)
    case (.size(.object, let range), .object): return range.contains(try names(of: value).count)
    case (.unique, .array(let elements)):
      return Set(try elements.map { try fingerprint(of: $0) }).count == elements.count
    case (.pattern(let pattern), .string(let text)):
      if let occurs = try pattern.occurs(in: text, steps: &steps) { return occurs }
      guesses += 1
    case (.unknown, _): guesses += 1
    default: break
    }
    return true
  }
}
