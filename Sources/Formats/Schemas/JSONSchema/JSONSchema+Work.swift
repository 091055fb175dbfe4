/// Finds, without a record, the schemas whose validation would always end at a limit.
extension JSONSchema {
  /// The work of applying a node to one value, without that for the value's parts.
  struct Work {
    let levels: Int
    /// The nodes and rules that may be applied.
    let breadth: Int
  }

  /// Each value of a record gets steps for its schema's breadth, and this keeps small records cheap.
  static let maximumBreadth = 1 << 13

  /// - Parameter followsDynamic: counts each dynamic reference for the node that it most likely leads to.
  /// - Returns: the work of each node; nil for those that lead into a loop of references.
  func work(followsDynamic: Bool) -> [Work?] {
    let outermost = dynamicAnchors[nodes[root].resource]
    let edges = nodes.map { node in
      node.rules.flatMap { rule in
        guard followsDynamic, case .dynamic(let anchor, let otherwise) = rule.kind else { return rule.nodesInPlace }
        return [outermost?[anchor] ?? otherwise]
      }
    }
    var users = [[Int]](repeating: [], count: nodes.count)
    for node in nodes.indices { for part in edges[node] { users[part].append(node) } }
    var missing = edges.map(\.count)
    var ready = nodes.indices.filter { missing[$0] == 0 }
    var found = [Work?](repeating: nil, count: nodes.count)
    while let node = ready.popLast() {
      let parts = edges[node].compactMap { found[$0] }
      found[node] = Work(
        levels: parts.reduce(1) { max($0, $1.levels + 1) },
        breadth: min(Self.maximumBreadth + 1, parts.reduce(1 + nodes[node].rules.count) { $0 + $1.breadth }))
      for user in users[node] {
        missing[user] -= 1
        if missing[user] == 0 { ready.append(user) }
      }
    }
    return found
  }
}
