/// Tells whether parts of two schemas make the same demands in the same words, also through their references.
struct JSONSameness {
  private struct Pair: Hashable {
    let read: Int
    let written: Int
  }

  private let reader: JSONSchema
  private let writer: JSONSchema
  private var known: [Pair: Bool] = [:]

  init(reader: JSONSchema, writer: JSONSchema) {
    self.reader = reader
    self.writer = writer
  }

  /// Whether the whole schemas are the same. Only then are dynamic references known to lead to the same nodes.
  func holdsForAll(steps: inout Steps) throws -> Bool {
    guard reader.root == writer.root, reader.nodes.count == writer.nodes.count else { return false }
    var resources: [Int: Int] = [:]
    for (read, written) in zip(reader.nodes, writer.nodes) {
      if resources.updateValue(written.resource, forKey: read.resource) != written.resource {
        try steps.spend(reader.dynamicAnchors[read.resource]?.count ?? 0)
        guard reader.dynamicAnchors[read.resource] == writer.dynamicAnchors[written.resource] else { return false }
      }
      guard let pairs = try Self.pairs(read.rules, written.rules, steps: &steps),
        pairs.allSatisfy({ $0.read == $0.written })
      else {
        return false
      }
    }
    return true
  }

  mutating func holds(_ read: JSONRule, _ written: JSONRule, steps: inout Steps) throws -> Bool {
    guard let pairs = try Self.pairs([read], [written], steps: &steps) else { return false }
    return try pairs.allSatisfy { try holds($0.read, $0.written, steps: &steps) }
  }

  mutating func holds(_ read: Int, _ written: Int, steps: inout Steps) throws -> Bool {
    var queue: [(pair: Pair, parent: Int?)] = [(Pair(read: read, written: written), nil)]
    var seen: Set = [queue[0].pair]
    var index = 0
    while index < queue.count {
      defer { index += 1 }
      let pair = queue[index].pair
      if known[pair] == true { continue }
      let rules = reader.nodes[pair.read].rules
      guard known[pair] == nil, let parts = try Self.pairs(rules, writer.nodes[pair.written].rules, steps: &steps),
        !rules.contains(where: { if case .dynamic = $0.kind { true } else { false } })
      else {
        for ancestor in sequence(first: index, next: { queue[$0].parent }) { known[queue[ancestor].pair] = false }
        return false
      }
      for part in parts where seen.insert(part).inserted { queue.append((part, index)) }
    }
    for pair in seen { known[pair] = true }
    return true
  }

  /// - Returns: the subschemas that must be the same too, or nil if the rules themselves differ.
  private static func pairs(_ read: [JSONRule], _ written: [JSONRule], steps: inout Steps) throws -> [Pair]? {
    try steps.spend()
    guard read.count == written.count else { return nil }
    var pairs: [Pair] = []
    for (left, right) in zip(read, written) {
      try steps.spend(bytes: left.keyword.utf8.count)
      guard left.keyword == right.keyword else { return nil }
      let shapes = [shape(of: left), shape(of: right)]
      let prints = shapes.map { ExactJSON.array($0.words).fingerprint }
      try steps.spend(max(prints[0].count, prints[1].count) + shapes[0].nodes.count)
      guard prints[0] == prints[1], shapes[0].nodes.count == shapes[1].nodes.count else { return nil }
      pairs += zip(shapes[0].nodes, shapes[1].nodes).map(Pair.init)
    }
    return pairs
  }

  /// Splits a rule into its subschemas and all else that it says.
  private static func shape(of rule: JSONRule) -> (words: [ExactJSON], nodes: [Int]) {
    switch rule.kind {
    case .all, .any, .one, .not, .condition: return ([], rule.nodesInPlace)
    case .propertyNames(let node), .unevaluated(_, let node): return ([], [node])
    case .dynamic(let anchor, let node): return ([.string(anchor)], [node])
    case .dependencies(let dependencies): return (dependencies.map { .string($0.name.text) }, rule.nodesInPlace)
    case .items(let leading, let others): return ([.bool(others == nil)], leading + [others ?? JSONSchema.anything])
    case .contains(let node, let minimum, let maximum, let evaluates):
      return ([ExactJSON(integer: minimum), ExactJSON(integer: maximum), .bool(evaluates)], [node])
    case .properties(let properties):
      let named = properties.named.sorted { $0.key < $1.key }
      var words = named.map { ExactJSON.string($0.key.text) }
      words.append(.bool(properties.others == nil))
      words += properties.patterns.map { .string($0.pattern.source.text) }
      return (words, named.map(\.value) + properties.patterns.map(\.node) + [properties.others ?? JSONSchema.anything])
    case .bound(let bound): return ([rule.argument, .bool(bound.isExclusive)], [])
    case .types, .values, .multiple, .size, .pattern, .unique, .required, .unknown: return ([rule.argument], [])
    }
  }
}
