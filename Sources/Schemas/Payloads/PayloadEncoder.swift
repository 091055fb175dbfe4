/// Turns JSON into the keys or the values of records. It takes all that ``PayloadDecoder`` gives.
package struct PayloadEncoder: Sendable {
  package static let int32 = PayloadEncoder(Int32.self)
  package static let int64 = PayloadEncoder(Int64.self)

  package private(set) var schemaID: Int32?
  package private(set) var format: SchemaFormat?
  private let write: @Sendable (ExactJSON) throws -> [UInt8]

  /// Writes no frame without an ID.
  package init(schema: Schema, id: Int32? = nil) {
    write = { try schema.encode($0, id: id) }
    schemaID = id
    format = schema.format
  }

  /// - Parameter version: nil for the latest.
  package init(registry: SchemaRegistry, subject: String, version: Int? = nil, message: String? = nil) async throws {
    let (id, schema) = try await registry.schema(subject: subject, version: version)
    try self.init(registered: schema.choosing(message: message), id: id)
  }

  package init(registry: SchemaRegistry, id: Int32, message: String? = nil) async throws {
    let schema: Schema
    do { schema = try await registry.schema(id: id) } catch { throw SchemaError("schema \(id): \(error)") }
    try self.init(registered: schema.choosing(message: message), id: id)
  }

  private init(registered schema: Schema, id: Int32) throws {
    if case .protobuf(let proto, let message?) = schema.definition, proto.path(to: message).isImported {
      throw SchemaError("schema \(id) only imports \(proto.messages[message].name); use the subject that defines it")
    }
    self.init(schema: schema, id: id)
  }

  private init<Number: FixedWidthInteger & Sendable>(_ type: Number.Type) {
    write = { json in withUnsafeBytes(of: try json.asInteger(type).bigEndian) { Array($0) } }
  }

  /// - Throws: ``SchemaError``, which names the field.
  package func encode(_ json: ExactJSON) throws -> [UInt8] { try write(json) }

  package func encode(text: [UInt8]) throws -> [UInt8] { try write(ExactJSON(parsing: text)) }
}
