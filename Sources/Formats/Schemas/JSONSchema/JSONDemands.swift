/// The rules of some nodes and of all that those include by `allOf` and `$ref`. A value must keep every one.
struct JSONDemands {
  private(set) var nodes: Set<Int> = []
  private(set) var rules: [JSONRule] = []
  private(set) var types: JSONTypes
  private(set) var required: Set<JSONName> = []
  private(set) var properties: [JSONRule.Properties] = []
  private(set) var items: [(leading: [Int], others: Int?)] = []
  /// The values of one `enum` or `const`. Other rules may refuse some of them.
  private(set) var values: [ExactJSON]?
  /// The branches of an `anyOf` or `oneOf` of which none is among the nodes yet.
  private(set) var openChoice: [Int]?

  init(of given: [Int], types: JSONTypes = .all, in schema: JSONSchema, steps: inout Steps) throws {
    self.types = types
    var pending = Array(given.reversed())
    var choices: [[Int]] = []
    while let node = pending.popLast() {
      try steps.spend()
      guard nodes.insert(node).inserted else { continue }
      for rule in schema.nodes[node].rules {
        try steps.spend()
        rules.append(rule)
        switch rule.kind {
        case .all(let parts): pending += parts.reversed()
        case .any(let branches), .one(let branches):
          try steps.spend(branches.count)
          choices.append(branches)
        case .types(let allowed): self.types.formIntersection(allowed)
        case .values(let listed, _, let allowed):
          self.types.formIntersection(allowed)
          if listed.count < values?.count ?? .max { values = listed }
        case .required(let names):
          for name in names { try steps.spend(bytes: name.text.utf8.count) }
          required.formUnion(names)
        case .properties(let declared): properties.append(declared)
        case .items(let leading, let others): items.append((leading, others))
        default: break
        }
      }
    }
    openChoice = choices.first { nodes.isDisjoint(with: $0) }
  }

  func nodes(forMember name: JSONName, steps: inout Steps) throws -> [Int] {
    try steps.spend()
    return try properties.flatMap { try $0.nodes(for: name, steps: &steps).sure }
  }

  func nodes(forElement index: Int, steps: inout Steps) throws -> [Int] {
    try steps.spend(1 + items.count)
    return items.compactMap { index < $0.leading.count ? $0.leading[index] : $0.others }
  }

  /// The minimum is above the maximum if no value of the type is allowed.
  func size(of type: JSONTypes) -> (minimum: Int, maximum: Int) {
    var minimum = type == .object ? required.count : 0
    var maximum = Int.max
    for rule in rules where rule.concerns == type {
      switch rule.kind {
      case .size(_, let range):
        minimum = max(minimum, range.lowerBound)
        maximum = min(maximum, range.upperBound)
      case .items(let leading, JSONSchema.nothing): maximum = min(maximum, leading.count)
      default: break
      }
    }
    return (minimum, maximum)
  }
}
