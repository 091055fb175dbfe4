/// Makes a value that shows the fields of a JSON Schema. It does not solve a `pattern` or a `not`, so it may need editing.
struct JSONSampler {
  private static let formats = [
    "date-time": "2026-01-31T15:04:05Z", "date": "2026-01-31", "time": "15:04:05Z", "email": "name@example.com",
    "uri": "https://example.com", "uuid": "00000000-0000-0000-0000-000000000000",
  ]

  private let schema: JSONSchema
  private var steps = Steps.sampling
  /// An object or an array has its optional parts only the first time, so that recursion ends.
  private var shown: Set<Set<Int>> = []

  static func sample(of schema: JSONSchema) throws -> ExactJSON {
    var sampler = JSONSampler(schema: schema)
    guard let value = try sampler.value(for: [schema.root], depth: 0) else {
      throw SchemaError("the schema allows no value within \(Limits.sampleDepth) levels")
    }
    return value
  }

  /// Prefers the first candidate that is valid, and among those one that is not null.
  private mutating func value(for nodes: [Int], depth: Int) throws -> ExactJSON? {
    try steps.spend()
    guard depth <= Limits.sampleDepth else { return nil }
    let demands = try JSONDemands(of: nodes, in: schema, steps: &steps)
    let given = demands.nodes.sorted().compactMap { schema.nodes[$0].example }
    for value in given where try value != .null && fits(value, nodes) { return value }
    if let values = demands.values { return try values.first { try fits($0, nodes) } }
    let isNew = shown.insert(demands.nodes).inserted
    if !isNew, demands.openChoice != nil, try fits(.null, nodes) { return .null }
    var fallback: ExactJSON?
    let hinted = JSONTypes(demands.rules.map(\.concerns).filter { $0 != .all })
    let types = demands.types.intersection(hinted).members + demands.types.subtracting(hinted).members
    for index in demands.openChoice?.indices ?? types.indices {
      let candidate =
        if let branches = demands.openChoice { try value(for: nodes + [branches[index]], depth: depth + 1) } else {
          try value(of: types[index], demands, isNew: isNew, depth: depth + 1)
        }
      guard let candidate else { continue }
      let isValid = try fits(candidate, nodes)
      if isValid, candidate != .null { return candidate }
      if isValid || fallback == nil { fallback = candidate }
    }
    return fallback
  }

  private mutating func value(of type: JSONTypes, _ demands: JSONDemands, isNew: Bool, depth: Int) throws -> ExactJSON?
  {
    let size = demands.size(of: type)
    switch type {
    case .null: return .null
    case .boolean: return .bool(false)
    case .string:
      try steps.spend(bytes: size.minimum)
      let format = demands.nodes.sorted().compactMap { schema.nodes[$0].format }.first
      return .string(format.flatMap { Self.formats[$0] } ?? String(repeating: "a", count: size.minimum))
    case .array:
      var elements: [ExactJSON] = []
      let wanted = isNew ? demands.items.map { max(1, $0.leading.count) }.max() ?? 0 : 0
      while elements.count < max(size.minimum, min(wanted, size.maximum)),
        let element = try value(for: demands.nodes(forElement: elements.count, steps: &steps), depth: depth)
      { elements.append(element) }
      return .array(elements)
    case .object: return try object(demands, isNew: isNew, depth: depth)
    default: return try number(demands)
    }
  }

  private mutating func object(_ demands: JSONDemands, isNew: Bool, depth: Int) throws -> ExactJSON? {
    var members: [ExactJSON.Member] = []
    var seen: Set<JSONName> = []
    for name in (isNew ? demands.properties.flatMap(\.names) : []) + demands.required.sorted()
    where seen.insert(name).inserted {
      if let value = try value(for: demands.nodes(forMember: name, steps: &steps), depth: depth) {
        members.append(.init(name.text, value))
      } else if demands.required.contains(name) {
        return nil
      }
    }
    return .object(members)
  }

  /// Tries the numbers that the rules mention, their neighbours, and the middle between them.
  private mutating func number(_ demands: JSONDemands) throws -> ExactJSON {
    let mentioned = demands.rules.filter { $0.concerns == .number }.map(\.argument)
    for number in mentioned { try steps.spend(bytes: number.scalarText?.utf8.count ?? 0) }
    let reals = mentioned.compactMap { Double($0.scalarText ?? "") }
    var candidates = [.number("0")] + mentioned
    for real in reals {
      candidates += [real.rounded(.down) + 1, real.rounded(.up) - 1].compactMap { Int(exactly: $0) }.map {
        ExactJSON(integer: $0)
      }
    }
    candidates += zip(reals, reals.dropFirst()).map { ExactJSON(real: $0 / 2 + $1 / 2) }
    let nodes = demands.nodes.sorted()
    return try candidates.first { try fits($0, nodes) } ?? candidates[0]
  }

  private mutating func fits(_ value: ExactJSON, _ nodes: [Int]) throws -> Bool {
    // A large default could otherwise be repeated at no cost.
    try steps.spend(bytes: value.fingerprint.count)
    var validator = JSONValidator(schema: schema, steps: steps, callerDepth: Limits.sampleDepth)
    defer { steps = validator.steps }
    return try nodes.allSatisfy { try validator.violation(of: $0, by: value) == nil }
  }
}
