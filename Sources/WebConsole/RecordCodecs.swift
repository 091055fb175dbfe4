import FoundationEssentials
import HTTPTypes
import ProgLogAPI
import Schemas

/// Turns keys and values into JSON, and back.
struct RecordCodecs: Sendable {
  struct State: Encodable, Sendable {
    let hasRegistry: Bool
    /// Whether "key" and "value" have a schema file.
    let files: [String]
    /// The registry is slow, away or refuses.
    let problem: String?
  }

  /// How JSON becomes bytes.
  enum Encoding: Decodable, Sendable {
    /// By the schema file, or else by the schema that a record was written with.
    case own(id: Int32?, message: String?)
    case subject(name: String, message: String?)
    case int32
    case int64
  }

  private static let remedy = "start the console with --registry URL, or add that to the context"

  var registry: SchemaRegistry?
  /// These take the place of the registry.
  var keyDecoder: PayloadDecoder?
  var valueDecoder: PayloadDecoder?
  /// Keys of 4 and 8 bytes are numbers.
  var hasNumericKeys = false

  var state: State {
    State(
      hasRegistry: self.registry != nil,
      files: (self.keyDecoder?.file == nil ? [] : ["key"]) + (self.valueDecoder?.file == nil ? [] : ["value"]),
      problem: self.registry?.problem)
  }

  func with(numericKeys: Bool) -> RecordCodecs {
    var codecs = self
    codecs.hasNumericKeys = numericKeys
    return codecs
  }

  func decode(keyOf record: Log_V2_Record) async -> DecodeResult {
    guard record.hasKey else { return .plain }
    let key = record.key
    return switch (self.hasNumericKeys, key.count) {
    case (true, 4): await PayloadDecoder.int32.decode(Array(key))
    case (true, 8): await PayloadDecoder.int64.decode(Array(key))
    default: await self.decode(key, by: self.keyDecoder)
    }
  }

  func decode(valueOf record: Log_V2_Record) async -> DecodeResult {
    guard record.hasValue else { return .plain }
    let value = record.value
    if self.registry == nil, self.valueDecoder == nil, value.first == 0,
      let id = PayloadDecoder.schemaID(of: Array(value))
    {
      return .undecodable(reason: "the value may have been written with schema \(id) of a registry: \(Self.remedy)")
    }
    return await self.decode(value, by: self.valueDecoder)
  }

  private func decode(_ bytes: Data, by decoder: PayloadDecoder?) async -> DecodeResult {
    if let decoder { return await decoder.decode(Array(bytes)) }
    // A search of records without a frame does not copy them.
    guard let registry, bytes.first == 0 else { return .plain }
    return await PayloadDecoder.registry(registry).decode(Array(bytes))
  }

  func subjects() async throws -> [String] { try await self.requiredRegistry().subjects() }

  /// - Parameter encoding: `nil`: the bytes stay as they are.
  func encode(_ bytes: Data?, by encoding: Encoding?, isKey: Bool) async throws -> [UInt8]? {
    guard let bytes, let encoding else { return bytes.map(Array.init) }
    do {
      return try await self.encoder(encoding, file: (isKey ? self.keyDecoder : self.valueDecoder)?.file).encode(
        text: Array(bytes))
    } catch let error as SchemaError {
      throw PageError(.badRequest, "the \(isKey ? "key" : "value") cannot be encoded: \(error)")
    }
  }

  private func encoder(_ encoding: Encoding, file: Schema?) async throws -> PayloadEncoder {
    switch encoding {
    case .int32: return .int32
    case .int64: return .int64
    case .subject(let name, let message):
      return try await PayloadEncoder(registry: self.requiredRegistry(), subject: name, message: message)
    case .own(let id, let message):
      if let file { return PayloadEncoder(schema: file, id: id) }
      guard let id else { throw PageError(.badRequest, "the record names no schema: choose a subject") }
      return try await PayloadEncoder(registry: self.requiredRegistry(), id: id, message: message)
    }
  }

  private func requiredRegistry() throws -> SchemaRegistry {
    guard let registry else { throw PageError(.badRequest, "there is no schema registry: \(Self.remedy)") }
    return registry
  }
}

extension PayloadDecoder {
  fileprivate var file: Schema? { if case .schema(let schema) = self { schema } else { nil } }
}
