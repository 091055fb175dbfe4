/// Chooses the branch of a union by a value's top level only: trying each branch in full could take exponential time.
extension AvroSchema {
  /// The branch that an object such as `{"long": 1}` names.
  func namedBranch(of branches: [AvroType], for json: ExactJSON) -> (index: Int, value: ExactJSON)? {
    guard let members = json.members, members.count == 1 else { return nil }
    return branches.firstIndex { $0.label == members[0].name }.map { ($0, members[0].value) }
  }

  /// The first branch that holds a bare value without loss.
  func branch(of branches: [AvroType], for json: ExactJSON, budget: inout Budget) throws -> Int? {
    try budget.spend(branches.count)
    if case .null = json { return branches.firstIndex(where: \.isNull) }
    if branches.count(where: { !$0.isNull }) == 1 { return branches.firstIndex { !$0.isNull } }
    return try branches.firstIndex {
      try budget.spend(json.members?.count ?? json.scalarText?.utf8.count ?? 0)
      return fits(json, $0)
    }
  }

  private func fits(_ json: ExactJSON, _ type: AvroType) -> Bool {
    switch (type, json) {
    case (.boolean, .bool), (.string, .string), (.array, .array), (.map, .object), (.double, .number): return true
    case (.int, .number(let text)): return Int32(text) != nil
    case (.long, .number(let text)): return Int64(text) != nil
    case (.float, .number(let text)): return Float(text).flatMap { Double($0.description) } == Double(text)
    case (.int(let time?), .string), (.long(let time?), .string): return (try? time.count(json, as: Int64.self)) != nil
    case (.enumeration(_, _, let indexes), .string(let text)): return indexes[text] != nil
    case (.bytes(let logical), _): return (try? logical.bytes(json, size: nil)) != nil
    case (.fixed(_, let size, let logical), _): return (try? logical.bytes(json, size: size))?.count == size
    case (.record(_, let index), .object(let members)):
      let record = records[index]
      let given = members.compactMap { record.indexes[$0.name] }
      return given.count == members.count
        && given.count { record.fields[$0].defaultValue == nil } == record.requiredCount
    default: return false
    }
  }
}
