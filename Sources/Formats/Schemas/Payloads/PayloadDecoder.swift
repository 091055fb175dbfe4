package enum DecodeResult: Equatable, Sendable {
  /// The bytes do not claim to have a schema.
  case plain
  case decoded(DecodedValue)
  case undecodable(reason: String)
}

/// Turns the keys or the values of records into JSON.
package enum PayloadDecoder: Sendable {
  case plain
  /// Decodes values in Confluent's framing.
  case registry(SchemaRegistry)
  /// Decodes values with or without a frame.
  case schema(Schema)
  /// Big-endian, as Kafka's serializers write them.
  case int32, int64

  /// The ID in bytes that look like Confluent's framing.
  package static func schemaID(of bytes: [UInt8]) -> Int32? { Schema.id(inFrame: bytes) }

  /// Suspends only to fetch a schema for the first time.
  ///
  /// - Parameters:
  ///   - subject: such as `TOPIC-value`. A registry with contexts needs it to tell which schema an ID means.
  ///   - header: the value of the record's last header with the name ``SchemaIdentifier/headerName(isKey:)``.
  ///   - isKey: a key of eight bytes whose ID is unknown is taken for a number, and is plain.
  package func decode(
    _ bytes: [UInt8], subject: String? = nil, header: [UInt8]? = nil, isKey: Bool = false
  ) async -> DecodeResult {
    let header = header.flatMap { try? SchemaHeader($0) }
    switch self {
    case .plain: return .plain
    case .int32: return Self.number(Int32.self, in: bytes)
    case .int64: return Self.number(Int64.self, in: bytes)
    case .registry(let registry):
      guard let identifier = header?.identifier ?? Self.schemaID(of: bytes).map(SchemaIdentifier.id) else {
        return .plain
      }
      let mayBeNumber = header == nil && bytes.count == MemoryLayout<Int64>.size
      let request = SchemaRequest(identifier: identifier, origin: .init(subject: subject, mayBeNumber: mayBeNumber))
      do { return try await Self.decode(bytes, header: header, by: registry.schema(for: request)) } catch {
        let failure = error as? RegistryFailure
        let isUnknown = [.notFound, RegistryCache.tooManyMisses].contains(failure)
        if isKey, mayBeNumber, isUnknown || registry.isImplied { return .plain }
        if isUnknown, registry.isImplied { return .plain }
        return .undecodable(reason: "schema \(identifier): \(failure?.reason ?? "\(error)")")
      }
    case .schema(let schema):
      do { return try Self.decode(bytes, header: header, by: schema) } catch {
        // Avro without a frame may begin with a zero too.
        if header == nil, Self.schemaID(of: bytes) != nil, let bare = try? schema.decode(bytes, id: nil) {
          return .decoded(bare)
        }
        return .undecodable(reason: "\(error)")
      }
    }
  }

  /// Decodes as ``registry(_:)`` does, with schemas that need not be fetched. Bytes that it cannot decode are plain.
  package static func decode(
    _ bytes: [UInt8], header: [UInt8]?, finding find: (SchemaIdentifier) -> Schema?
  ) -> DecodeResult {
    let header = header.flatMap { try? SchemaHeader($0) }
    guard let identifier = header?.identifier ?? schemaID(of: bytes).map(SchemaIdentifier.id),
      let schema = find(identifier)
    else { return .plain }
    return (try? decode(bytes, header: header, by: schema)) ?? .plain
  }

  private static func decode(_ bytes: [UInt8], header: SchemaHeader?, by schema: Schema) throws -> DecodeResult {
    guard let header else { return .decoded(try schema.decode(bytes, id: schemaID(of: bytes))) }
    return .decoded(try schema.choosing(by: header).decode(bytes, id: nil, hasHeader: true))
  }

  private static func number<Number: FixedWidthInteger>(_ type: Number.Type, in bytes: [UInt8]) -> DecodeResult {
    guard bytes.count * 8 == Number.bitWidth else {
      return .undecodable(reason: "an int\(Number.bitWidth) has \(Number.bitWidth / 8) bytes, not \(bytes.count)")
    }
    return .decoded(DecodedValue(json: ExactJSON(integer: bytes.reduce(Number.zero) { $0 << 8 | Number($1) })))
  }
}
