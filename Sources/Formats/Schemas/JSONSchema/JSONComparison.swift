/// Proves that a reader's JSON Schema allows every value of a writer's. Whatever it cannot prove is an incompatibility.
struct JSONComparison {
  private typealias Problems = [SchemaError]

  /// Says that the values of these types which fit all the writer's nodes also fit the reader's.
  private struct Claim: Hashable {
    let read: Int
    let written: [Int]
    let types: JSONTypes
  }

  /// A claim is remembered and allocates several times, so it costs this many steps.
  private static let stepsPerClaim = 16

  private let reader: JSONSchema
  private let writer: JSONSchema
  private var sameness: JSONSameness
  private var steps = Steps.comparing
  private var depth = 0
  /// A claim counts as true while it is being proved, which ends the recursion of recursive schemas.
  private var verdicts: [Claim: Problems] = [:]
  /// The claims that count as true, in order. If one fails, those after it may have relied on it.
  private var believed: [Claim] = []

  static func incompatibilities(of reader: JSONSchema, reading writer: JSONSchema) throws -> [String] {
    var comparison = JSONComparison(
      reader: reader, writer: writer, sameness: JSONSameness(reader: reader, writer: writer))
    if try !reader.dynamicAnchors.isEmpty && comparison.sameness.holdsForAll(steps: &comparison.steps) { return [] }
    return try comparison.problems(reader.root, reading: [writer.root]).map(\.description)
  }

  private mutating func problems(_ read: Int, reading written: [Int], types: JSONTypes = .all) throws -> Problems {
    try steps.spend(Self.stepsPerClaim + written.count)
    if reader.nodes[read].rules.isEmpty { return [] }
    let claim = Claim(read: read, written: Set(written).sorted(), types: types)
    if let known = verdicts[claim] { return known }
    try Limits.check(depth: depth)
    depth += 1
    defer { depth -= 1 }
    let start = believed.count
    believed.append(claim)
    verdicts[claim] = []
    let found = Array(try prove(claim).prefix(Limits.incompatibilities))
    guard !found.isEmpty else { return [] }
    while believed.count > start { verdicts[believed.removeLast()] = nil }
    verdicts[claim] = found
    return found
  }

  private mutating func prove(_ claim: Claim) throws -> Problems {
    let written = try JSONDemands(of: claim.written, types: claim.types, in: writer, steps: &steps)
    if written.types.isEmpty { return [] }
    for node in written.nodes.sorted() where try sameness.holds(claim.read, node, steps: &steps) { return [] }
    if let found = try problems(withValuesOf: written, claim) { return found }
    var found = Problems()
    for rule in reader.nodes[claim.read].rules where !rule.concerns.isDisjoint(with: written.types) {
      found += try problems(rule, reading: written, claim)
    }
    guard !found.isEmpty, let branches = written.openChoice else { return found }
    for branch in branches {
      found = try problems(claim.read, reading: claim.written + [branch], types: claim.types)
      if !found.isEmpty { break }
    }
    return found
  }

  /// Tries each value of the writer's `enum`.
  ///
  /// - Returns: nil if it has none, or if the reader makes a demand that is not checked.
  private mutating func problems(withValuesOf written: JSONDemands, _ claim: Claim) throws -> Problems? {
    // A dynamic reference has another meaning when validation starts in the middle.
    guard let values = written.values, reader.dynamicAnchors.isEmpty else { return nil }
    var validator = JSONValidator(schema: reader, steps: steps, callerDepth: depth)
    defer { steps = validator.steps }
    for value in values where try validator.violation(of: claim.read, by: value) != nil {
      guard written.types.contains(JSONTypes(of: value)) else { continue }
      return [
        SchemaError("the reader refuses the writer's value \(value.scalarText?.prefix(60) ?? "in enum or const")")
      ]
    }
    return validator.guesses == 0 ? [] : nil
  }

  private mutating func problems(_ rule: JSONRule, reading written: JSONDemands, _ claim: Claim) throws -> Problems {
    try steps.spend(Self.stepsPerClaim + written.rules.count)
    switch rule.kind {
    case .all(let parts):
      var found = Problems()
      for part in parts where found.isEmpty { found = try problems(part, reading: claim.written, types: claim.types) }
      return found
    case .properties, .items:
      return try isRepeated(rule, in: written) ? [] : problems(inParts: parts(of: rule, reading: written))
    case .any, .one: return try isRepeated(rule, in: written) ? [] : problems(choice: rule, reading: written, claim)
    default:
      return try follows(rule, from: written, claim) || isRepeated(rule, in: written) ? [] : Self.word(rule, written)
    }
  }

  private static func word(_ rule: JSONRule, _ written: JSONDemands) -> Problems {
    switch rule.kind {
    case .types([]): [SchemaError("the writer allows a value here, and the reader none")]
    case .types where written.rules.isEmpty:
      [
        SchemaError(
          "the reader has a type where the writer allows any value, as it does in an object without \"additionalProperties\": false"
        )
      ]
    case .types(let types):
      [SchemaError("the reader's type lacks the writer's \(written.types.subtracting(types).text)")]
    case .required(let names):
      names.filter { !written.required.contains($0) }.prefix(Limits.incompatibilities).map {
        SchemaError("the field '\($0.text.prefix(60))' is required by the reader, and not by the writer")
      }
    case .bound, .multiple, .size, .unique, .values:
      [SchemaError("the reader's \(rule.keyword) is stricter than the writer's schema")]
    default:
      [
        SchemaError(
          "the reader's '\(rule.keyword.prefix(60))' is new or affected by a change, and may refuse the writer's values"
        )
      ]
    }
  }

  private mutating func isRepeated(_ rule: JSONRule, in written: JSONDemands) throws -> Bool {
    switch rule.kind {
    // These depend on their surroundings.
    case .unevaluated, .dynamic: false
    default: try written.rules.contains { try sameness.holds(rule, $0, steps: &steps) }
    }
  }

  private mutating func follows(_ rule: JSONRule, from written: JSONDemands, _ claim: Claim) throws -> Bool {
    switch rule.kind {
    case .not(let node): return try excludes(node, written)
    case .unevaluated(_, let node): return reader.nodes[node].rules.isEmpty
    case .propertyNames(let node):
      let names = written.rules.compactMap { if case .propertyNames(let own) = $0.kind { own } else { nil } }
      return try problems(node, reading: names, types: .string).isEmpty
    case .dependencies(let dependencies):
      let own = try written.dependencies(steps: &steps)
      for (name, node) in dependencies
      where try !written.nodes(forMember: name, steps: &steps).contains(JSONSchema.nothing) {
        guard try problems(node, reading: claim.written + own[name, default: []], types: .object).isEmpty else {
          return false
        }
      }
      return true
    default: return try written.imply(rule, steps: &steps)
    }
  }

  private mutating func parts(of rule: JSONRule, reading written: JSONDemands) throws -> [JSONDemands.Part] {
    switch rule.kind {
    case .properties(let properties): try written.members(readBy: properties, steps: &steps)
    case .items(let leading, let others): try written.elements(readBy: leading, others: others, steps: &steps)
    default: []
    }
  }

  private mutating func problems(inParts parts: [JSONDemands.Part]) throws -> Problems {
    var found = Problems()
    for part in parts where found.count < Limits.incompatibilities {
      let inner = try problems(part.read, reading: part.written)
      try steps.spend(inner.count * Self.stepsPerClaim)
      found += inner.map { $0.adding(part.step) }
    }
    return found
  }

  /// Each type of the writer needs a branch that takes it whole. In a `oneOf`, no other branch may take any of it.
  private mutating func problems(choice rule: JSONRule, reading written: JSONDemands, _ claim: Claim) throws -> Problems
  {
    for type in written.types.members {
      let ofType = try JSONDemands(of: claim.written, types: type, in: writer, steps: &steps)
      var candidates = try rule.nodesInPlace.filter { try !excludes($0, ofType) }
      if case .one = rule.kind, candidates.count > 1 {
        let missed = try ofType.missedNodes(steps: &steps)
        candidates = try candidates.filter { branch in
          try steps.spend(missed.count)
          return try !missed.contains { try sameness.holds(branch, $0, steps: &steps) }
        }
        guard candidates.count <= 1 else {
          return [
            SchemaError(
              "the writer's \(type.text) may fit more than one branch of the reader's oneOf"
                + (type == .object ? "; a required tag tells objects apart" : "")
            )
          ]
        }
      }
      var found = [SchemaError("no branch of the reader's \(rule.keyword) takes the writer's \(type.text)")]
      for branch in candidates where !found.isEmpty {
        found = try problems(branch, reading: claim.written, types: type)
      }
      if !found.isEmpty { return found }
    }
    return []
  }

  /// Whether no value fits both sides, by their types, their listed values, or a required member such as a tag.
  private mutating func excludes(_ node: Int, _ written: JSONDemands) throws -> Bool {
    let read = try JSONDemands(of: [node], in: reader, steps: &steps)
    if try read.exclude(written, steps: &steps) { return true }
    guard read.types.intersection(written.types) == .object else { return false }
    return try read.required.union(written.required).sorted().contains { name in
      let left = try JSONDemands(of: read.nodes(forMember: name, steps: &steps), in: reader, steps: &steps)
      let right = try JSONDemands(of: written.nodes(forMember: name, steps: &steps), in: writer, steps: &steps)
      return try left.exclude(right, steps: &steps)
    }
  }
}
