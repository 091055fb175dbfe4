/// Checks that bytes are one value of a schema, and allocates nothing unless they are not. Logical types do not count.
final class AvroChecker: Sendable {
  /// A type without references to count. Its parts are indexes into `nodes`.
  private enum Node {
    case boolean, int, long, string, bytes
    case fixed(size: Int)
    case enumeration(count: Int)
    case collection(item: Int, hasKeys: Bool)
    case union(Range<Int>)
    case record(Range<Int>)
    /// The index is into `imported`.
    case imported(Int)
  }

  /// The fields of all records come first.
  private let nodes: [Node]
  private let fieldNames: [String]
  private let root: Node
  /// The types that the schema defines, for those that import it.
  private let types: [String: Node]
  private let imported: [(checker: AvroChecker, node: Node)]
  let rootName: String

  /// - Parameter imports: the last that defines a name counts.
  convenience init(_ document: ExactJSON, imports: [AvroChecker]) throws {
    let schema = try AvroSchema(documents: [document]) { name in imports.contains { $0.types[name] != nil } }
    self.init(schema, imports: imports)
  }

  init(_ schema: AvroSchema, imports: [AvroChecker] = []) {
    let fields = schema.records.flatMap(\.fields)
    let starts = schema.records.reduce(into: [0]) { $0.append($0[$0.count - 1] + $1.fields.count) }
    var records = zip(starts, starts.dropFirst()).map { Node.record($0..<$1) }
    var imported: [(checker: AvroChecker, node: Node)] = []
    for (name, index) in schema.imported {
      guard let checker = imports.last(where: { $0.types[name] != nil }), let node = checker.types[name] else {
        preconditionFailure("no import defines \(name)")
      }
      records[index] = .imported(imported.count)
      imported.append((checker, node))
    }
    var nodes = Array(repeating: Node.boolean, count: fields.count)
    for (index, field) in fields.enumerated() { nodes[index] = Self.node(for: field.type, records: records, &nodes) }
    root = Self.node(for: schema.root, records: records, &nodes)
    types = schema.named.mapValues { Self.node(for: $0, records: records, &nodes) }
    self.nodes = nodes
    self.imported = imported
    fieldNames = fields.map(\.name)
    rootName = schema.root.label
  }

  var heapBytes: Int {
    nodes.heapBytes + fieldNames.heapBytesWithTexts + types.heapBytesWithKeys + imported.heapBytes
  }

  func check(_ bytes: UnsafeRawBufferPointer) throws {
    // Confluent's serializers write a value that is only bytes without its length.
    if case .bytes = root { return }
    var cursor = ByteCursor(bytes)
    var steps = Steps.checking(bytes: bytes.count)
    try skip(root, &cursor, &steps, depth: 0)
    guard cursor.remaining == 0 else {
      throw SchemaError("the value ends after \(cursor.position) of \(bytes.count) bytes")
    }
  }

  private static func node(for type: AvroType, records: [Node], _ nodes: inout [Node]) -> Node {
    func add(_ types: [AvroType]) -> Range<Int> {
      let added = types.map { node(for: $0, records: records, &nodes) }
      nodes += added
      return (nodes.count - added.count)..<nodes.count
    }
    return switch type {
    case .null: .fixed(size: 0)
    case .boolean: .boolean
    case .int: .int
    case .long: .long
    case .float: .fixed(size: MemoryLayout<Float>.size)
    case .double: .fixed(size: MemoryLayout<Double>.size)
    case .string, .uuid: .string
    case .bytes: .bytes
    case .fixed(_, let size, _): .fixed(size: size)
    case .enumeration(_, let symbols, _): .enumeration(count: symbols.count)
    case .array(let item): .collection(item: add([item]).lowerBound, hasKeys: false)
    case .map(let item): .collection(item: add([item]).lowerBound, hasKeys: true)
    case .union(let branches): .union(add(branches))
    case .record(_, let index): records[index]
    }
  }

  private func skip(_ node: Node, _ cursor: inout ByteCursor, _ steps: inout Steps, depth: Int) throws {
    try Limits.check(depth: depth)
    try steps.spend()
    switch node {
    case .boolean:
      let byte = try cursor.take(1)[0]
      guard byte <= 1 else { throw SchemaError("\(byte) is not a boolean") }
    case .int:
      let number = try cursor.zigzag()
      guard Int32(exactly: number) != nil else { throw SchemaError("\(number) does not fit an int") }
    case .long: _ = try cursor.varint()
    case .string: try cursor.takeText(cursor.zigzag())
    case .bytes: try cursor.take(cursor.zigzag())
    case .fixed(let size): try cursor.take(size)
    case .enumeration(let count): _ = try Self.index(below: count, in: "an enum", &cursor)
    case .union(let branches):
      let index = try Self.index(below: branches.count, in: "a union", &cursor)
      try skip(nodes[branches.lowerBound + index], &cursor, &steps, depth: depth)
    case .record(let fields):
      for field in fields {
        try within(".\(fieldNames[field])") { try skip(nodes[field], &cursor, &steps, depth: depth + 1) }
      }
    case .imported(let index):
      try imported[index].checker.skip(imported[index].node, &cursor, &steps, depth: depth)
    case .collection(let item, let hasKeys):
      try skipBlocks(of: nodes[item], hasKeys: hasKeys, &cursor, &steps, depth: depth + 1)
    }
  }

  private func skipBlocks(
    of item: Node, hasKeys: Bool, _ cursor: inout ByteCursor, _ steps: inout Steps, depth: Int
  ) throws {
    var index = 0
    while case let count = try cursor.zigzag(), count != 0 {
      let length = count < 0 ? try cursor.zigzag() : nil
      let start = cursor.position
      for _ in 0..<count.magnitude {
        let key = hasKeys ? try cursor.takeText(cursor.zigzag()) : nil
        try within(key.map { ".\(String(decoding: $0, as: UTF8.self))" } ?? "[\(index)]") {
          try skip(item, &cursor, &steps, depth: depth)
        }
        index += 1
      }
      // A reader that skips the field believes the length.
      if let length, length != cursor.position - start {
        throw SchemaError("a block announces \(length) bytes, and has \(cursor.position - start)")
      }
    }
  }

  private static func index(below count: Int, in what: StaticString, _ cursor: inout ByteCursor) throws -> Int {
    let index = try cursor.zigzag()
    guard index >= 0, index < count else { throw SchemaError("\(what) of \(count) has no index \(index)") }
    return index
  }
}
