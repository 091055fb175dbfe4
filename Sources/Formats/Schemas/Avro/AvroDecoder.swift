/// Reads Avro's binary encoding by the writer's schema.
struct AvroDecoder {
  private let schema: AvroSchema
  private var reader: ByteReader
  private var budget: Budget

  static func decode(_ bytes: ArraySlice<UInt8>, by schema: AvroSchema) throws -> ExactJSON {
    var decoder = AvroDecoder(schema: schema, reader: ByteReader(bytes), budget: Budget(inputBytes: bytes.count))
    let value = try decoder.value(schema.root, depth: 0)
    guard decoder.reader.rest.isEmpty else {
      throw SchemaError("the value ends after \(bytes.count - decoder.reader.rest.count) of \(bytes.count) bytes")
    }
    return value
  }

  private mutating func value(_ type: AvroType, depth: Int) throws -> ExactJSON {
    try Limits.check(depth: depth)
    try budget.spend()
    switch type {
    case .null: return .null
    case .boolean:
      let byte = try reader.littleEndian(UInt8.self)
      guard byte <= 1 else { throw SchemaError("\(byte) is not a boolean") }
      return .bool(byte == 1)
    case .int(let time), .long(let time):
      let number = try reader.zigzag()
      if case .int = type, Int32(exactly: number) == nil { throw SchemaError("\(number) does not fit an int") }
      return time?.json(number) ?? ExactJSON(integer: number)
    case .float: return ExactJSON(real: Float(bitPattern: try reader.littleEndian(UInt32.self)))
    case .double: return ExactJSON(real: Double(bitPattern: try reader.littleEndian(UInt64.self)))
    case .string, .uuid: return .string(try reader.string(reader.zigzag()))
    case .bytes(let logical): return try charged(logical.json(reader.take(reader.zigzag())))
    case .fixed(_, let size, let logical): return try charged(logical.json(reader.take(size)))
    case .enumeration(_, let symbols, _):
      return try charged(.string(symbols[index(below: symbols.count, in: "an enum")]))
    case .array(let item):
      var elements: [ExactJSON] = []
      while let count = try blockCount() {
        for _ in 0..<count { elements.append(try within("[\(elements.count)]") { try value(item, depth: depth + 1) }) }
      }
      return .array(elements)
    case .map(let item):
      var members: [ExactJSON.Member] = []
      while let count = try blockCount() {
        for _ in 0..<count { members.append(try member(reader.string(reader.zigzag()), item, depth: depth + 1)) }
      }
      return .object(members)
    case .record(_, let index):
      return .object(try schema.records[index].fields.map { try member($0.name, $0.type, depth: depth + 1) })
    case .union(let branches):
      let index = try index(below: branches.count, in: "a union")
      let json = try value(branches[index], depth: depth)
      if try schema.branch(of: branches, for: json, budget: &budget) == index,
        schema.namedBranch(of: branches, for: json) == nil
      {
        return json
      }
      try budget.spend(Budget.bytesPerValue + branches[index].label.utf8.count)
      return .object([.init(branches[index].label, json)])
    }
  }

  private mutating func member(_ name: String, _ type: AvroType, depth: Int) throws -> ExactJSON.Member {
    try budget.spend(name.utf8.count)
    return .init(name, try within(".\(name)") { try value(type, depth: depth) })
  }

  /// A symbol or a decimal can be much longer than its bytes.
  private mutating func charged(_ json: ExactJSON) throws -> ExactJSON {
    try budget.spend(json.scalarText?.utf8.count ?? 0)
    return json
  }

  private mutating func index(below count: Int, in what: String) throws -> Int {
    let index = Int(try reader.zigzag())
    guard index >= 0, index < count else { throw SchemaError("\(what) of \(count) has no index \(index)") }
    return index
  }

  /// - Returns: nil after the last block.
  private mutating func blockCount() throws -> UInt64? {
    let count = try reader.zigzag()
    // A negative count is followed by the block's length, for readers that skip.
    if count < 0 { _ = try reader.zigzag() }
    return count == 0 ? nil : count.magnitude
  }
}
