/// Makes a value that shows every field of a schema.
struct AvroSampler {
  private let schema: AvroSchema
  private var steps = Steps.sampling
  /// A record inside itself would never end.
  private var open: Set<Int> = []
  /// Optional places show a record only once, or a sample could grow exponentially.
  private var shown: Set<Int> = []

  static func sample(of schema: AvroSchema) throws -> ExactJSON {
    var sampler = AvroSampler(schema: schema)
    guard let value = try sampler.value(of: schema.root, depth: 0) else {
      throw SchemaError("the schema allows no value within \(Limits.sampleDepth) levels")
    }
    // The decoder names the branch of a union only where that is needed.
    return try AvroDecoder.decode(AvroEncoder.encode(value, by: schema)[...], by: schema)
  }

  private mutating func value(of type: AvroType, depth: Int) throws -> ExactJSON? {
    try steps.spend()
    guard depth <= Limits.sampleDepth || type.isNull else { return nil }
    switch type {
    case .array(let item): return .array(isShown(item) ? [] : try value(of: item, depth: depth + 1).map { [$0] } ?? [])
    case .map(let item):
      return .object(isShown(item) ? [] : try value(of: item, depth: depth + 1).map { [.init("key", $0)] } ?? [])
    case .union(let branches):
      try steps.spend(branches.count)
      for branch in branches.filter({ !$0.isNull && !isShown($0) }) + branches.filter(\.isNull)
        + branches.filter(isShown)
      {
        if let value = try value(of: branch, depth: depth + 1) { return .object([.init(branch.label, value)]) }
      }
      return nil
    case .record(_, let index):
      guard open.insert(index).inserted else { return nil }
      defer { open.remove(index) }
      shown.insert(index)
      var members: [ExactJSON.Member] = []
      for field in schema.records[index].fields {
        guard let value = try value(of: field.type, depth: depth + 1) else { return nil }
        members.append(.init(field.name, value))
      }
      return .object(members)
    default: return try scalar(of: type)
    }
  }

  private mutating func scalar(of type: AvroType) throws -> ExactJSON? {
    switch type {
    case .null: return .null
    case .boolean: return .bool(false)
    case .string, .bytes(.plain): return .string("")
    case .uuid: return .string("00000000-0000-0000-0000-000000000000")
    case .int(let time?), .long(let time?): return .string(time.example)
    case .enumeration(_, let symbols, _): return symbols.first.map(ExactJSON.string)
    case .fixed(_, let size, let logical):
      try steps.spend(bytes: size)
      return try logical.json(ArraySlice(repeating: 0, count: size))
    default: return .number("0")
    }
  }

  private func isShown(_ type: AvroType) -> Bool {
    if case .record(_, let index) = type { shown.contains(index) } else { false }
  }
}
