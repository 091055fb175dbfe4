package struct DecodedValue: Equatable, Sendable {
  package var json: ExactJSON
  package var schemaID: Int32?
  /// Nil for a plain number.
  package var format: SchemaFormat?
  /// The full name of the record or the message, or the title of a JSON Schema.
  package var name: String?

  package init(json: ExactJSON, schemaID: Int32? = nil, format: SchemaFormat? = nil, name: String? = nil) {
    self.json = json
    self.schemaID = schemaID
    self.format = format
    self.name = name
  }
}

/// Confluent's framing is a zero, the schema's ID in four bytes, for Protobuf the indexes of the message, and the value.
extension Schema {
  static func id(inFrame bytes: [UInt8]) -> Int32? {
    if case .id(let id)? = bytes.withUnsafeBytes(SchemaIdentifier.init(prefixOf:)) { id } else { nil }
  }

  /// Chooses the message that a header names, unless one is chosen.
  func choosing(by header: SchemaHeader) throws -> Schema {
    guard case .protobuf(let schema, nil) = definition else { return self }
    var reader = ByteReader(header.messageIndexes)
    return Schema(
      definition: .protobuf(schema, message: try schema.message(at: Self.messageIndexes { Int(try reader.zigzag()) })))
  }

  /// - Parameter id: nil if the bytes have no frame.
  func decode(_ bytes: [UInt8], id: Int32?, hasHeader: Bool = false) throws -> DecodedValue {
    var reader = ByteReader(bytes.dropFirst(id == nil ? 0 : SchemaIdentifier.idBytes))
    var value = DecodedValue(json: .null, schemaID: id, format: format)
    switch definition {
    case .avro(let schema):
      if case .record(let name, _) = schema.root { value.name = name }
      // Confluent's serializers write a value that is only bytes without its length.
      if id != nil || hasHeader, case .bytes(let logical) = schema.root {
        value.json = try logical.json(reader.rest)
      } else {
        value.json = try AvroDecoder.decode(reader.rest, by: schema)
      }
    case .protobuf(let schema, let chosen):
      let indexes = id == nil ? [0] : try Self.messageIndexes { Int(try reader.zigzag()) }
      let message = try chosen ?? schema.message(at: indexes)
      value.name = schema.messages[message].name
      value.json = try ProtoDecoder.decode(reader.rest, message: message, by: schema)
    case .json(let schema):
      value.name = schema.title
      value.json = try ExactJSON(parsing: Array(reader.rest))
    }
    return value
  }

  /// - Parameter id: nil for a value without a frame.
  func encode(_ json: ExactJSON, id: Int32?, hasHeader: Bool = false) throws -> [UInt8] {
    var frame: [UInt8] = id.map { withUnsafeBytes(of: $0.bigEndian) { [0] + $0 } } ?? []
    switch definition {
    case .avro(let schema):
      if id != nil || hasHeader, case .bytes(let logical) = schema.root {
        return try frame + logical.bytes(json, size: nil)
      }
      return try frame + AvroEncoder.encode(json, by: schema)
    case .protobuf(let schema, let chosen):
      let message = try chosen ?? schema.message(at: [0])
      if id != nil {
        let indexes = schema.path(to: message).indexes
        for number in indexes == [0] ? [0] : [indexes.count] + indexes { frame.append(zigzag: number) }
      }
      return try frame + ProtoEncoder(schema: schema).encode(json, as: schema.messages[message])
    case .json(let schema):
      let text = json.text.utf8
      try schema.check(json, bytes: text.count)
      return frame + text
    }
  }

  static func messageIndexes(from nextNumber: () throws -> Int) throws -> [Int] {
    let count = try nextNumber()
    guard count >= 0, count <= Limits.depth else { throw SchemaError("the frame announces \(count) message indexes") }
    return count == 0 ? [0] : try (0..<count).map { _ in try nextNumber() }
  }
}
