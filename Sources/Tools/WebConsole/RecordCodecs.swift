import FoundationEssentials
import HTTPTypes
import ProgLogAPI
import ProgLogClient
import Schemas

/// Turns keys and values into JSON, and back.
struct RecordCodecs: Sendable {
  struct State: Encodable, Sendable {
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
  /// A registry with contexts finds a schema by the subjects of this topic.
  var topic: String?

  var state: State {
    State(
      files: (self.keyDecoder?.file == nil ? [] : ["key"]) + (self.valueDecoder?.file == nil ? [] : ["value"]),
      problem: self.registry?.problem)
  }

  func with(topic: String, numericKeys: Bool = false) -> RecordCodecs {
    var codecs = self
    codecs.topic = topic
    codecs.hasNumericKeys = numericKeys
    return codecs
  }

  func decode(keyOf record: Log_V2_Record) async -> DecodeResult {
    guard record.hasKey else { return .plain }
    let key = record.key
    return switch (self.hasNumericKeys, key.count) {
    case (true, 4): await PayloadDecoder.int32.decode(Array(key))
    case (true, 8): await PayloadDecoder.int64.decode(Array(key))
    default: await self.decode(key, of: record, isKey: true)
    }
  }

  func decode(valueOf record: Log_V2_Record) async -> DecodeResult {
    guard record.hasValue else { return .plain }
    let value = record.value
    let result = await self.decode(value, of: record, isKey: false)
    if result == .plain, self.valueDecoder == nil, value.first == 0, let id = PayloadDecoder.schemaID(of: Array(value))
    {
      return .undecodable(reason: "the value may have been written with schema \(id) of a registry: \(Self.remedy)")
    }
    return result
  }

  private func decode(_ bytes: Data, of record: Log_V2_Record, isKey: Bool) async -> DecodeResult {
    let header = record.headers.last { $0.name == SchemaIdentifier.headerName(isKey: isKey) }.map { Array($0.value) }
    if let decoder = isKey ? self.keyDecoder : self.valueDecoder {
      return await decoder.decode(Array(bytes), header: header)
    }
    // A search of records without a frame does not copy them.
    guard let registry, bytes.first == 0 || header != nil else { return .plain }
    return await PayloadDecoder.registry(registry).decode(
      Array(bytes), subject: self.subject(isKey: isKey), header: header, isKey: isKey)
  }

  private func subject(isKey: Bool) -> String? { self.topic.map { $0 + (isKey ? "-key" : "-value") } }

  func subjects() async throws -> [String] { try await self.requiredRegistry().subjects() }

  /// Replaces the JSON in the record's key or value.
  ///
  /// - Parameter encoding: `nil`: the bytes stay as they are.
  func encode(_ record: inout TopicRecord, by encoding: Encoding?, isKey: Bool) async throws {
    guard let json = isKey ? record.key : record.value, let encoding else { return }
    let headerName = SchemaIdentifier.headerName(isKey: isKey)
    let header = record.headers.last { $0.name == headerName }?.value
    let message: String? = if case .own(_, let message) = encoding { message } else { nil }
    do {
      let encoder = try await self.encoder(encoding, header: header, isKey: isKey)
      let bytes = try encoder.encode(text: json, message: message)
      if isKey { record.key = bytes } else { record.value = bytes }
      // Consumers would believe the old header, and take the new frame for data.
      if encoder.schemaID != nil { record.headers.removeAll { $0.name == headerName } }
    } catch let error as SchemaError {
      throw PageError(.badRequest, "the \(isKey ? "key" : "value") cannot be encoded: \(error)")
    }
  }

  private func encoder(_ encoding: Encoding, header: [UInt8]?, isKey: Bool) async throws -> PayloadEncoder {
    switch encoding {
    case .int32: return .int32
    case .int64: return .int64
    case .subject(let name, let message):
      return try await PayloadEncoder(registry: self.requiredRegistry(), subject: name, message: message)
    case .own(let id, _):
      if let file = (isKey ? self.keyDecoder : self.valueDecoder)?.file { return PayloadEncoder(schema: file, id: id) }
      let subject = self.subject(isKey: isKey)
      if let id { return try await PayloadEncoder(registry: self.requiredRegistry(), id: id, subject: subject) }
      guard let header else { throw PageError(.badRequest, "the record names no schema: choose a subject") }
      return try await PayloadEncoder(registry: self.requiredRegistry(), header: header, subject: subject)
    }
  }

  func requiredRegistry() throws -> SchemaRegistry {
    guard let registry else { throw PageError(.badRequest, "there is no schema registry: \(Self.remedy)") }
    return registry
  }
}

extension PayloadDecoder {
  fileprivate var file: Schema? { if case .schema(let schema) = self { schema } else { nil } }
}
