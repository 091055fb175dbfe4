/// The part of a schema that checking records needs. It is small, so that a leader can keep one for every schema.
package final class PayloadChecker: Sendable {
  enum Definition {
    case avro(AvroChecker)
    case protobuf(ProtoChecker)
    /// It is indirect, because each record would otherwise copy its many arrays.
    indirect case json(JSONSchema)
  }

  /// This covers the objects themselves, and their entry in a cache.
  private static let fixedBytes = 384

  private let definition: Definition
  /// A cache sees by this that they are still in use.
  private let imports: [PayloadChecker]
  /// About the memory that it holds, without that of its imports and of its ``PatternPool``.
  package let bytes: Int

  init(_ definition: Definition, imports: [PayloadChecker] = []) {
    self.definition = definition
    self.imports = imports
    let own =
      switch definition {
      case .avro(let checker): checker.heapBytes
      case .protobuf(let checker): checker.heapBytes
      case .json(let schema): schema.heapBytes
      }
    bytes = Self.fixedBytes + imports.heapBytes + own
  }

  /// Parses an accepted schema of Avro or Protobuf, and none of its imports. Each of those stays linked to its own.
  ///
  /// - Parameter imports: the direct and the indirect ones, each after those that it needs.
  package convenience init(
    _ format: SchemaFormat, text: String, imports: [(name: String, checker: PayloadChecker)]
  ) throws {
    let all = imports.map(\.checker)
    switch format {
    case .avro:
      let checkers = all.compactMap { if case .avro(let checker) = $0.definition { checker } else { nil } }
      self.init(.avro(try AvroChecker(ExactJSON(schema: text, allowsComments: true), imports: checkers)), imports: all)
    case .protobuf:
      let checkers = ParsedSchema.distinct(imports.map { ($0.name, $0.checker) }).compactMap {
        if case .protobuf(let checker) = $0.text.definition { checker } else { nil }
      }
      self.init(.protobuf(try ProtoChecker(text, imports: checkers)), imports: all)
    case .json: throw SchemaError("a JSON Schema is compiled together with its references")
    }
  }

  /// Checks a whole key or value, and names the field that does not fit. The caller has matched its ID to this schema.
  ///
  /// - Parameter header: the value of the header that names the schema. Without one, the bytes begin with their frame.
  package func check(_ bytes: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer? = nil) throws {
    var frame = try Self.frame(of: bytes, header: header)
    func payload() throws -> UnsafeRawBufferPointer { header == nil ? try frame.take(frame.remaining) : bytes }
    switch definition {
    case .avro(let checker): try checker.check(payload())
    case .protobuf(let checker):
      let message = try checker.message(at: Schema.messageIndexes { try frame.zigzag() })
      try checker.check(payload(), message: message.index)
    case .json(let schema):
      let text = try payload()
      try schema.check(ExactJSON(parsing: Array(text)), bytes: text.count)
    }
  }

  /// The strategies by record name use this: the name of the Avro type or of the frame's message, or the JSON title.
  package func recordName(of bytes: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer? = nil) throws -> String? {
    switch definition {
    case .avro(let checker): return checker.rootName
    case .json(let schema): return schema.title
    case .protobuf(let checker):
      var frame = try Self.frame(of: bytes, header: header)
      return try checker.message(at: Schema.messageIndexes { try frame.zigzag() }).name
    }
  }

  /// The cursor stands after the ID or the GUID.
  private static func frame(of bytes: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer?) throws -> ByteCursor {
    let identifier = if let header { SchemaIdentifier(header: header) } else { SchemaIdentifier(prefixOf: bytes) }
    guard let identifier else { throw SchemaError("the record names no schema") }
    var cursor = ByteCursor(header ?? bytes)
    try cursor.take(identifier.length)
    return cursor
  }
}
