/// Applies "Schema Resolution" of Avro's specification to two schemas. Logical types do not count, as in Apache's own check.
struct AvroComparison {
  /// The types that can read a writer's primitive besides its own.
  private static let promotions = [
    "int": ["long", "float", "double"], "long": ["float", "double"], "float": ["double"], "string": ["bytes"],
    "bytes": ["string"],
  ]

  private let reader: AvroSchema
  private let writer: AvroSchema
  private var found = Incompatibilities()
  private var steps = Steps.comparing
  /// Records wait here, because a chain of them can be longer than any stack.
  private var pending: [(reader: Int, writer: Int)] = []
  private var seenRecords: Set<[Int]> = []
  private var seenEnums: Set<[String]> = []

  static func incompatibilities(of reader: AvroSchema, reading writer: AvroSchema) throws -> [String] {
    var comparison = AvroComparison(reader: reader, writer: writer)
    try comparison.compare(reader.root, writer.root, at: "")
    while let pair = comparison.pending.popLast() {
      try comparison.compare(reader.records[pair.reader], writer.records[pair.writer])
    }
    return comparison.found.messages
  }

  private mutating func compare(_ read: AvroSchema.Record, _ written: AvroSchema.Record) throws {
    for field in read.fields {
      let place = "\(read.name).\(field.name)"
      for name in [place] + field.aliases { try steps.spend(bytes: name.utf8.count) }
      if let index = written.indexes[field.name] ?? field.aliases.lazy.compactMap({ written.indexes[$0] }).first {
        try compare(field.type, written.fields[index].type, at: place)
      } else if field.defaultValue == nil {
        found.add("the writer lacks this field, and the reader has no default for it", at: place)
      } else if try !AvroRules.hasUsableDefault(field, in: reader, steps: &steps) {
        found.add("the writer lacks this field, and the reader's default does not fit its type", at: place)
      }
    }
  }

  private mutating func compare(_ read: AvroType, _ written: AvroType, at place: String) throws {
    let candidates = try candidates(in: read)
    for branch in written.branches {
      let name = branch.label
      try steps.spend(bytes: name.utf8.count)
      let keys =
        branch.kind == nil
        ? [name] + Self.promotions[name, default: []] : [name, "*." + AvroSchema.shortName(of: name)]
      if let match = keys.compactMap({ candidates[[branch.kind, $0]] }).first {
        try compareContents(match, branch, at: place)
      } else {
        found.add("the reader's \(read.summary) cannot read the writer's \(branch.summary)", at: place)
      }
    }
  }

  /// Indexes the reader's branches by kind and by each name that they answer to. A star stands for any namespace.
  private mutating func candidates(in read: AvroType) throws -> [[String?]: AvroType] {
    var candidates: [[String?]: AvroType] = [:]
    for branch in read.branches {
      let name = branch.label
      try steps.spend(bytes: name.utf8.count)
      candidates[[branch.kind, name]] = branch
      guard let kind = branch.kind else { continue }
      for other in ["*." + AvroSchema.shortName(of: name)] + reader.aliases[name, default: []] {
        try steps.spend(bytes: other.utf8.count)
        if candidates[[kind, other]] == nil { candidates[[kind, other]] = branch }
      }
    }
    return candidates
  }

  private mutating func compareContents(_ read: AvroType, _ written: AvroType, at place: String) throws {
    switch (read, written) {
    case (.array(let item), .array(let other)), (.map(let item), .map(let other)):
      try compare(item, other, at: place + "[]")
    case (.record(_, let index), .record(_, let other)):
      if seenRecords.insert([index, other]).inserted { pending.append((index, other)) }
    case (.fixed(let name, let size, _), .fixed(_, let other, _)) where size != other:
      found.add("the reader's \(name) has \(size) bytes, and the writer's \(other)", at: place)
    case (.enumeration(let name, _, let indexes), .enumeration(let other, let symbols, _)):
      guard !reader.enumsWithDefault.contains(name), seenEnums.insert([name, other]).inserted else { return }
      for symbol in symbols {
        try steps.spend(bytes: symbol.utf8.count)
        if indexes[symbol] == nil {
          found.add("the reader's \(name) lacks the symbol \(symbol), and has no default", at: place)
        }
      }
    default: break
    }
  }
}

extension AvroType {
  fileprivate var branches: [AvroType] { if case .union(let branches) = self { branches } else { [self] } }

  /// Only named types have a kind.
  fileprivate var kind: String? {
    switch self {
    case .record: "record"
    case .enumeration: "enum"
    case .fixed: "fixed"
    default: nil
    }
  }

  fileprivate var summary: String { kind.map { "\($0) \(label)" } ?? label }
}
