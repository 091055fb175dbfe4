/// Answers, without looking into subschemas, what a comparison asks about the writer's demands.
extension JSONDemands {
  /// A member or an element, with the subschemas that each side has for it.
  struct Part {
    let step: String
    let read: Int
    let written: [Int]
  }

  /// Whether every value that meets these demands keeps a rule without subschemas.
  func imply(_ rule: JSONRule, steps: inout Steps) throws -> Bool {
    switch rule.kind {
    case .types(let allowed): return allowed.isSuperset(of: types)
    case .required(let names):
      for name in names { try steps.spend(bytes: name.text.utf8.count) }
      return required.isSuperset(of: names)
    case .size(let type, let range):
      let size = size(of: type)
      return size.minimum >= range.lowerBound && size.maximum <= range.upperBound
    case .multiple(let divisor) where !types.contains(.fraction) && JSONNumber(text: "1").isMultiple(of: divisor):
      return true
    case .values(_, let allowed, _): return try fingerprints(steps: &steps)?.isSubset(of: allowed) ?? false
    default: break
    }
    return try rules.contains { own in
      try steps.spend(bytes: own.argument.scalarText?.utf8.count ?? 0)
      return switch (rule.kind, own.kind) {
      case (.multiple(let divisor), .multiple(let unit)): unit.isMultiple(of: divisor)
      case (.bound(let outer), .bound(let inner)):
        outer.isUpper == inner.isUpper && (outer.allows(inner.limit) || inner.isExclusive && outer.limit == inner.limit)
      default: false
      }
    }
  }

  /// Whether the types or the listed values have nothing in common.
  func exclude(_ other: JSONDemands, steps: inout Steps) throws -> Bool {
    if types.isDisjoint(with: other.types) { return true }
    guard let own = try fingerprints(steps: &steps) else { return false }
    return try other.fingerprints(steps: &steps)?.isDisjoint(with: own) ?? false
  }

  /// No value fits these: they are the other branches of each `oneOf` whose branch is known.
  func missedNodes(steps: inout Steps) throws -> [Int] {
    var missed: [Int] = []
    for case .one(let branches) in rules.lazy.map(\.kind) {
      try steps.spend(branches.count)
      if !nodes.isDisjoint(with: branches) { missed += branches.filter { !nodes.contains($0) } }
    }
    return missed
  }

  func dependencies(steps: inout Steps) throws -> [JSONName: [Int]] {
    var found: [JSONName: [Int]] = [:]
    for case .dependencies(let dependencies) in rules.lazy.map(\.kind) {
      for (name, node) in dependencies {
        try steps.spend(bytes: name.text.utf8.count)
        found[name, default: []].append(node)
      }
    }
    return found
  }

  /// Covers every possible name: first those that either side declares, and then all others by their patterns.
  func members(readBy read: JSONRule.Properties, steps: inout Steps) throws -> [Part] {
    guard size(of: .object).maximum > 0 else { return [] }
    var parts: [Part] = []
    var seen: Set<JSONName> = []
    for name in read.names + properties.flatMap(\.names) where seen.insert(name).inserted {
      let found = try read.nodes(for: name, steps: &steps)
      let written = try nodes(forMember: name, steps: &steps)
      parts += (found.sure + found.possible).map { Part(step: ".\(name.text)", read: $0, written: written) }
    }
    // Any one of the writer's rules bounds its other members.
    let own = properties.first { $0.others != nil } ?? properties.first ?? JSONRule.Properties()
    let rest = [own.others ?? JSONSchema.anything]
    for (pattern, node) in read.patterns {
      try steps.spend(1 + own.patterns.count + pattern.source.text.utf8.count)
      let same = own.patterns.first { $0.pattern.source == pattern.source }
      let step = "./\(pattern.source.text)/"
      parts += (same.map { [$0.node] } ?? own.patterns.map(\.node) + rest).map {
        Part(step: step, read: node, written: [$0])
      }
    }
    guard let others = read.others else { return parts }
    let covered = Set(read.patterns.map(\.pattern.source))
    for entry in own.patterns { try steps.spend(bytes: entry.pattern.source.text.utf8.count) }
    let uncovered = own.patterns.filter { !covered.contains($0.pattern.source) }.map(\.node) + rest
    return parts + uncovered.map { Part(step: ".*", read: others, written: [$0]) }
  }

  /// The first index after all tuples stands for the further ones.
  func elements(readBy leading: [Int], others: Int?, steps: inout Steps) throws -> [Part] {
    let tuple = items.reduce(leading.count) { max($0, $1.leading.count) }
    return try (0..<min(tuple + 1, size(of: .array).maximum)).map { index in
      Part(
        step: index < tuple ? "[\(index)]" : "[]",
        read: index < leading.count ? leading[index] : others ?? JSONSchema.anything,
        written: try nodes(forElement: index, steps: &steps))
    }
  }

  private func fingerprints(steps: inout Steps) throws -> Set<[UInt8]>? {
    guard let prints = values?.map(\.fingerprint) else { return nil }
    for print in prints { try steps.spend(print.count) }
    return Set(prints)
  }
}
