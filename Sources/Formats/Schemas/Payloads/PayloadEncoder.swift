/// Turns JSON into the keys or the values of records. It takes all that ``PayloadDecoder`` gives.
package struct PayloadEncoder: Sendable {
  package static let int32 = PayloadEncoder(Int32.self)
  package static let int64 = PayloadEncoder(Int64.self)

  package private(set) var schemaID: Int32?
  package var format: SchemaFormat? { schema?.format }
  private var schema: Schema?
  private let write: @Sendable (ExactJSON, _ message: String?) throws -> [UInt8]

  /// Writes no frame without an ID.
  package init(schema: Schema, id: Int32? = nil) {
    write = { try schema.choosing(message: $1).encode($0, id: id) }
    schemaID = id
    self.schema = schema
  }

  /// - Parameter version: nil for the latest.
  package init(registry: SchemaRegistry, subject: String, version: Int? = nil, message: String? = nil) async throws {
    let (id, schema) = try await registry.schema(subject: subject, version: version)
    try self.init(registered: schema.choosing(message: message), id: id)
  }

  /// - Parameter subject: a registry with contexts needs it to tell which schema the ID means.
  package init(registry: SchemaRegistry, id: Int32, subject: String? = nil, message: String? = nil) async throws {
    let schema = try await Self.schema(.id(id), subject: subject, in: registry)
    try self.init(registered: schema.choosing(message: message), id: id)
  }

  /// Writes no frame, for a record that keeps the header that names its schema and its message.
  package init(registry: SchemaRegistry, header: [UInt8], subject: String? = nil) async throws {
    let header = try SchemaHeader(header)
    let schema = try await Self.schema(header.identifier, subject: subject, in: registry).choosing(by: header)
    write = { json, _ in try schema.encode(json, id: nil, hasHeader: true) }
    self.schema = schema
  }

  private init(registered schema: Schema, id: Int32) throws {
    try Self.refuseImportedMessage(of: schema, id: id)
    write = { json, message in
      let chosen = try schema.choosing(message: message)
      if message != nil { try Self.refuseImportedMessage(of: chosen, id: id) }
      return try chosen.encode(json, id: id)
    }
    schemaID = id
    self.schema = schema
  }

  private init<Number: FixedWidthInteger & Sendable>(_ type: Number.Type) {
    write = { json, _ in withUnsafeBytes(of: try json.asInteger(type).bigEndian) { Array($0) } }
  }

  /// - Parameter message: the ``DecodedValue/name`` of a record that is produced again. It goes before the encoder's
  ///   own message, because the same JSON may fit several messages of a file.
  /// - Throws: ``SchemaError``, which names the field.
  package func encode(_ json: ExactJSON, message: String? = nil) throws -> [UInt8] { try write(json, message) }

  package func encode(text: [UInt8], message: String? = nil) throws -> [UInt8] {
    try write(ExactJSON(parsing: text), message)
  }

  /// A value to start from. That of a JSON Schema may need editing, for example to fit a `pattern`.
  package func sample() throws -> ExactJSON { try schema?.sample() ?? .number("0") }

  private static func schema(
    _ identifier: SchemaIdentifier, subject: String?, in registry: SchemaRegistry
  ) async throws -> Schema {
    let request = SchemaRequest(identifier: identifier, origin: .init(subject: subject))
    do { return try await registry.schema(for: request) } catch { throw SchemaError("schema \(identifier): \(error)") }
  }

  private static func refuseImportedMessage(of schema: Schema, id: Int32) throws {
    if case .protobuf(let proto, let message?) = schema.definition, proto.path(to: message).isImported {
      throw SchemaError("schema \(id) only imports \(proto.messages[message].name); use the subject that defines it")
    }
  }
}
