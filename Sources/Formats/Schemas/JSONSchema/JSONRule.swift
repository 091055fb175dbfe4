/// One demand of a JSON Schema, free of the differences between drafts. Subschemas are indexes into ``JSONSchema/nodes``.
struct JSONRule: Sendable {
  enum Kind {
    case types(JSONTypes)
    case values([ExactJSON], fingerprints: Set<[UInt8]>, JSONTypes)
    case bound(Bound)
    case multiple(JSONNumber)
    /// This bounds the characters, elements or members of a type.
    case size(JSONTypes, ClosedRange<Int>)
    case pattern(JSONPattern)
    case unique
    case items(leading: [Int], others: Int?)
    case contains(Int, minimum: Int, maximum: Int, evaluates: Bool)
    case required([JSONName])
    case properties(Properties)
    case propertyNames(Int)
    case dependencies([(name: JSONName, node: Int)])
    /// A `$ref` is such a list of one.
    case all([Int])
    case any([Int])
    case one([Int])
    case not(Int)
    case condition(Int, then: Int, else: Int)
    case dynamic(anchor: String, otherwise: Int)
    case unevaluated(JSONTypes, Int)
    /// The keyword may refuse values, and it is not known which.
    case unknown
  }

  struct Bound {
    let limit: JSONNumber
    let isUpper: Bool
    let isExclusive: Bool

    func allows(_ number: JSONNumber) -> Bool { number == limit ? !isExclusive : (number < limit) == isUpper }
  }

  struct Properties {
    /// The names are in the order of the text.
    var names: [JSONName] = []
    var named: [JSONName: Int] = [:]
    var patterns: [(pattern: JSONPattern, node: Int)] = []
    var others: Int?

    /// The subschemas that apply to a member, and those that an unsupported pattern leaves open.
    func nodes(for name: JSONName, steps: inout Steps) throws -> (sure: [Int], possible: [Int]) {
      try steps.spend(bytes: name.text.utf8.count)
      var sure = named[name].map { [$0] } ?? []
      var possible: [Int] = []
      for (pattern, node) in patterns {
        let occurs = try pattern.occurs(in: name.text, steps: &steps)
        if occurs == nil { possible.append(node) } else if occurs == true { sure.append(node) }
      }
      guard sure.isEmpty, let others else { return (sure, possible) }
      return possible.isEmpty ? ([others], []) : ([], possible + [others])
    }
  }

  let keyword: String
  /// The keyword's value, as it is written.
  let argument: ExactJSON
  let kind: Kind

  /// Values of other types pass the rule.
  var concerns: JSONTypes {
    switch kind {
    case .bound, .multiple: .number
    case .pattern: .string
    case .unique, .items, .contains: .array
    case .required, .properties, .propertyNames, .dependencies: .object
    case .size(let type, _), .unevaluated(let type, _): type
    default: .all
    }
  }

  /// The subschemas that apply to the value itself, and not to its parts.
  var nodesInPlace: [Int] {
    switch kind {
    case .all(let nodes), .any(let nodes), .one(let nodes): nodes
    case .not(let node): [node]
    case .condition(let test, let then, let otherwise): [test, then, otherwise]
    case .dependencies(let dependencies): dependencies.map(\.node)
    default: []
    }
  }
}
