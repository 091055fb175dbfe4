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
  package func decode(_ bytes: [UInt8]) async -> DecodeResult {
    switch self {
    case .plain: return .plain
    case .int32: return Self.number(Int32.self, in: bytes)
    case .int64: return Self.number(Int64.self, in: bytes)
    case .registry(let registry):
      guard let id = Self.schemaID(of: bytes) else { return .plain }
      do { return .decoded(try await registry.schema(id: id).decode(bytes, id: id)) } catch {
        return .undecodable(reason: "schema \(id): \((error as? RegistryFailure)?.reason ?? "\(error)")")
      }
    case .schema(let schema):
      let id = Self.schemaID(of: bytes)
      do { return .decoded(try schema.decode(bytes, id: id)) } catch {
        // Avro without a frame may begin with a zero too.
        if id != nil, let bare = try? schema.decode(bytes, id: nil) { return .decoded(bare) }
        return .undecodable(reason: "\(error)")
      }
    }
  }

  private static func number<Number: FixedWidthInteger>(_ type: Number.Type, in bytes: [UInt8]) -> DecodeResult {
    guard bytes.count * 8 == Number.bitWidth else {
      return .undecodable(reason: "an int\(Number.bitWidth) has \(Number.bitWidth / 8) bytes, not \(bytes.count)")
    }
    return .decoded(DecodedValue(json: ExactJSON(integer: bytes.reduce(Number.zero) { $0 << 8 | Number($1) })))
  }
}
