/// Makes a JSON Schema small enough to be kept for checking records.
extension JSONSchema {
  /// The result holds no part of its documents that validation can do without. It serves no comparison and no sample.
  var forValidation: JSONSchema {
    var schema = self
    // Most nodes demand only a type, and those that demand the same share their rules.
    var shared: [JSONTypes: [JSONRule]] = [:]
    schema.nodes = nodes.map { node in
      var rules = node.rules.map {
        JSONRule(keyword: $0.keyword, argument: $0.isQuoted ? $0.argument : .null, kind: $0.kind)
      }
      if let types = node.onlyTypes {
        rules = shared[types] ?? rules
        shared[types] = rules
      }
      return Node(rules: rules, resource: node.resource)
    }
    return schema
  }

  /// The estimate is for the result of ``forValidation``.
  var heapBytes: Int {
    nodes.reduce(nodes.heapBytes + patternBytes + (title?.heapBytes ?? 0)) { sum, node in
      node.onlyTypes != nil ? sum : node.rules.reduce(sum + node.rules.heapBytes) { $0 + $1.heapBytes }
    } + dynamicAnchors.values.reduce(dynamicAnchors.heapBytes) { $0 + $1.heapBytesWithKeys }
  }
}

extension JSONSchema.Node {
  fileprivate var onlyTypes: JSONTypes? {
    if rules.count == 1, case .types(let types) = rules[0].kind { types } else { nil }
  }
}

extension JSONRule {
  /// Whether the text of a ``JSONViolation`` has the argument.
  fileprivate var isQuoted: Bool {
    switch kind {
    case .bound, .multiple, .size, .pattern, .unique: true
    default: false
    }
  }

  fileprivate var heapBytes: Int {
    func bytes(of names: [JSONName]) -> Int { names.reduce(names.heapBytes) { $0 + $1.text.heapBytes } }
    switch kind {
    case .values(let values, let fingerprints, _):
      // Each value is kept as JSON, and as a fingerprint in a set.
      return values.heapBytes + 4 * fingerprints.reduce(0) { $0 + $1.heapBytes }
    case .required(let names): return bytes(of: names)
    case .properties(let properties):
      return bytes(of: properties.names) + properties.named.heapBytes + properties.patterns.heapBytes
    case .dependencies(let dependencies): return dependencies.heapBytes + bytes(of: dependencies.map(\.name))
    case .all(let nodes), .any(let nodes), .one(let nodes), .items(let nodes, _): return nodes.heapBytes
    default: return 2 * (argument.scalarText?.heapBytes ?? 0)
    }
  }
}
