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
    let isText = json.string != nil && branches.contains { if case .string = $0 { true } else { false } }
    let exact = try branches.firstIndex {
      try budget.spend(json.members?.count ?? json.scalarText?.utf8.count ?? 0)
      return isText ? keeps(text: json, $0) : fits(json, $0)
    }
    guard exact == nil, case .number = json else { return exact }
    // A fraction may have more digits than any branch holds.
    return branches.firstIndex { if case .double = $0 { true } else { false } }
  }

  /// Many words happen to be base64 or a decimal. Beside a string, a branch gets only a text that it gives back.
  private func keeps(text json: ExactJSON, _ type: AvroType) -> Bool {
    switch type {
    case .string, .enumeration: fits(json, type)
    case .int(let time?), .long(let time?): (try? time.count(json, as: Int64.self)).flatMap(time.json) == json
    default: false
    }
  }

  private func fits(_ json: ExactJSON, _ type: AvroType) -> Bool {
    switch (type, json) {
    case (.boolean, .bool), (.string, .string), (.array, .array), (.map, .object): return true
    case (.uuid, .string): return (try? AvroBytes.uuid.bytes(json, size: nil)) != nil
    case (.double, .number): return json.survives(as: Double.self)
    case (.int, .number(let text)): return Int32(text) != nil
    case (.long, .number(let text)): return Int64(text) != nil
    case (.float, .number): return json.survives(as: Float.self)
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
