import Basics
import ProgLogClient
import Schemas

/// Turns the input of `produce` into records, and encodes their keys and values where a schema was asked for.
struct RecordEncoder: Sendable {
  private enum Source {
    case fixed(PayloadEncoder)
    /// The schema that a record names, or else the latest of the topic's subject.
    case named(SchemaRegistry)
  }

  private struct SchemaName: Hashable {
    var part: RecordPart
    var id: Int32?
    var header: [UInt8]?
  }

  private struct OtherSchema: Error, CustomStringConvertible {
    let part: RecordPart
    let finding: String

    var description: String {
      "with the target's registry, the \(self.part) \(self.finding): give --\(self.part)-subject to encode its JSON with "
        + "a schema of that registry, or --\(self.part)-as bytes to copy it as it is"
    }
  }

  /// Far more versions than one topic has.
  private static let maximumCachedEncoders = 256

  let topic: String
  private let parser: RecordParser
  private let schemas: SchemaOptions
  private let openRegistry: @Sendable () throws -> SchemaRegistry
  private var openedRegistry: SchemaRegistry?
  private var sources: [RecordPart: Source] = [:]
  private var encoders: [SchemaName: PayloadEncoder] = [:]
  /// The parts whose unused JSON was mentioned.
  private var mentioned: Set<RecordPart> = []
  var skipsBlankLines = false

  init(
    topic: String, _ options: TopicProduceOptions, _ schemas: SchemaOptions, _ subjects: SubjectOptions,
    _ connection: ConnectionOptions, _ client: ProgLogClient
  ) async throws {
    self.topic = topic
    self.parser = RecordParser(options)
    self.schemas = schemas
    self.openRegistry = { try schemas.registry.open(connection, client) }
    for part in RecordPart.allCases {
      let subject = subjects[part]
      if let schema = try schemas.schema(of: part) {
        self.sources[part] = .fixed(PayloadEncoder(schema: schema, id: subject.id))
        continue
      }
      // A registry in the context alone must not change what a script writes.
      let isAsked =
        subject != .init() || schemas[part].message != nil || (part == .value && schemas.registry.registry != nil)
      switch schemas[part].encoding ?? (isAsked ? .registry : .bytes) {
      case .bytes: break
      case .int32: self.sources[part] = .fixed(.int32)
      case .int64: self.sources[part] = .fixed(.int64)
      case .registry:
        let registry = try self.registry()
        let source: Source =
          options.input == .json && subject == .init()
          ? .named(registry) : .fixed(try await self.fetch(subject, of: part, from: registry))
        self.sources[part] = source
      }
    }
  }

  var encodesValues: Bool { self.sources[.value] != nil }

  private mutating func registry() throws -> SchemaRegistry {
    let registry = try self.openedRegistry ?? self.openRegistry()
    self.openedRegistry = registry
    return registry
  }

  private func fetch(
    _ choice: SubjectOptions.Choice, of part: RecordPart, from registry: SchemaRegistry
  ) async throws -> PayloadEncoder {
    let message = self.schemas[part].message
    let subject = choice.subject ?? part.subject(of: self.topic)
    if let id = choice.id {
      return try await PayloadEncoder(registry: registry, id: id, subject: subject, message: message)
    }
    return try await PayloadEncoder(
      registry: registry, subject: subject, version: choice.version, message: message)
  }

  /// nil for a blank line between JSON values.
  mutating func record(_ input: InputRecord) async throws -> JSONTopicRecord? {
    if self.skipsBlankLines, input.bytes.allSatisfy(" \t\r".utf8.contains) { return nil }
    if self.sources.isEmpty, let line = try? self.parser.record(input) {
      try await self.refuseUndecoded(line, beside: .null, at: input)
      return line
    }
    let object = try self.object(in: input)
    var line = try self.parser.record(Self.withoutDecodedFields(input, object))
    try await self.refuseUndecoded(line, beside: object, at: input)
    for part in RecordPart.allCases {
      do {
        try await self.encode(part, of: &line.record, in: object)
      } catch let other as OtherSchema {
        throw CommandFailure("line \(input.place.line): \(other)")
      } catch {
        throw CommandFailure("line \(input.place.line): the \(part) cannot be encoded: \(error)")
      }
    }
    return line
  }

  /// If the source could not decode a record, nothing says that a schema with its ID is the right one.
  private mutating func refuseUndecoded(
    _ line: JSONTopicRecord, beside object: ExactJSON, at input: InputRecord
  ) async throws {
    // Confluent's wire format begins with a zero.
    guard line.offset != nil, line.record.key?.first == 0 || line.record.value?.first == 0 else { return }
    for part in RecordPart.allCases where self.sources[part] == nil && self.schemas[part].encoding == nil {
      guard let bytes = line.record[keyPath: part.bytes], bytes.first == 0,
        object[DecodedRecord.Field.json.name(part)] == nil,
        case .decoded = await PayloadDecoder.registry(try self.registry()).decode(
          bytes, subject: part.subject(of: self.topic), header: nil)
      else { continue }
      throw CommandFailure(
        "line \(input.place.line): the target's registry would decode the \(part), perhaps with another schema than it was "
          + "written with: consume it with its own registry, or give --\(part)-as bytes to copy it as it is")
    }
  }

  /// The record with `--input json`, and otherwise null.
  private func object(in input: InputRecord) throws -> ExactJSON {
    guard self.parser.input == .json else { return .null }
    do { return try ExactJSON(parsing: input.bytes) } catch {
      // Without schemas, the plain reader has the better advice.
      if self.sources.isEmpty { return .null }
      throw InvalidRecordLine(line: input.place.line, column: input.place.column, reason: "\(error)")
    }
  }

  private static func withoutDecodedFields(_ input: InputRecord, _ object: ExactJSON) -> InputRecord {
    guard case .object(let members) = object else { return input }
    var plain = members.filter { !DecodedRecord.Field.names.contains($0.name) }
    guard plain.count < members.count else { return input }
    if object[DecodedRecord.Field.json.name(.value)] != nil, object["value"] == nil, object["value_base64"] == nil {
      plain.append(.init("value", .null))
    }
    return InputRecord(bytes: Array(ExactJSON.object(plain).text.utf8), place: input.place)
  }

  private mutating func encode(_ part: RecordPart, of record: inout TopicRecord, in object: ExactJSON) async throws {
    let bytes = record[keyPath: part.bytes]
    let name = DecodedRecord.Field.json.name(part)
    guard let source = self.sources[part] else {
      guard object[name] != nil else { return }
      guard bytes != nil else { throw CommandFailure("\(name) needs --\(part)-as or --\(part)-schema") }
      guard self.schemas[part].encoding == nil else { return }
      if object[DecodedRecord.Field.schemaID.name(part)] != nil || part.schemaHeader(of: record) != nil {
        try await self.check(part, of: record, readsAs: object[name], in: object)
      } else if self.mentioned.insert(part).inserted {
        Terminal.complain(
          "the \(part)s' bytes are copied; to encode an edited \(name), give --\(part)-as or --\(part)-schema")
      }
      return
    }
    guard let json = try object[name] ?? Self.json(in: bytes, of: part, object) else { return }
    let encoder = try await self.encoder(source, of: part, header: part.schemaHeader(of: record), in: object)
    var message: String?
    if self.schemas[part].message == nil, case .string(let type)? = object[DecodedRecord.Field.type.name(part)] {
      message = type
    }
    record[keyPath: part.bytes] = try encoder.encode(json, message: message)
    // Consumers would believe the old header, and take the new frame for data.
    if encoder.schemaID != nil { record.headers.removeAll { $0.name == part.schemaHeaderName } }
    if case .named = source { try await self.check(part, of: record, readsAs: nil, in: object) }
  }

  /// An ID means nothing outside its registry, so the target's must read the bytes as the line says.
  ///
  /// - Parameter json: nil compares only the name of the type.
  private mutating func check(
    _ part: RecordPart, of record: TopicRecord, readsAs json: ExactJSON?, in object: ExactJSON
  ) async throws {
    let type = object[DecodedRecord.Field.type.name(part)]
    guard let bytes = record[keyPath: part.bytes], json != nil || type != nil else { return }
    let result = await PayloadDecoder.registry(try self.registry()).decode(
      bytes, subject: part.subject(of: self.topic), header: part.schemaHeader(of: record))
    switch result {
    case .plain: break
    case .undecodable(let reason): throw OtherSchema(part: part, finding: "cannot be read (\(reason))")
    case .decoded(let read):
      if case .string(let name)? = type, name != read.name {
        throw OtherSchema(part: part, finding: "would not be read as \(name)")
      }
      if let json, json != read.json, json.fingerprint != read.json.fingerprint {
        throw OtherSchema(part: part, finding: "would not be read as its \(DecodedRecord.Field.json.name(part))")
      }
    }
  }

  private static func json(in bytes: [UInt8]?, of part: RecordPart, _ object: ExactJSON) throws -> ExactJSON? {
    // Tombstones, and bytes that were not decoded, stay as they are.
    guard let bytes, object["\(part.rawValue)_base64"] == nil, object[DecodedRecord.Field.error.name(part)] == nil
    else { return nil }
    return try ExactJSON(parsing: Array(EditedText(decoding: bytes).text.utf8))
  }

  private mutating func encoder(
    _ source: Source, of part: RecordPart, header: [UInt8]?, in object: ExactJSON
  ) async throws -> PayloadEncoder {
    switch source {
    case .fixed(let encoder): return encoder
    case .named(let registry):
      var name = SchemaName(part: part)
      let idField = DecodedRecord.Field.schemaID.name(part)
      if let given = object[idField] {
        guard let id = Int32(given.text), id > 0 else {
          throw CommandFailure("\(idField) must be a whole number from 1")
        }
        name.id = id
      } else {
        name.header = header
      }
      if let known = self.encoders[name] { return known }
      let encoder =
        if let header = name.header {
          try await PayloadEncoder(registry: registry, header: header, subject: part.subject(of: self.topic))
        } else {
          try await self.fetch(.init(id: name.id), of: part, from: registry)
        }
      if self.encoders.count == Self.maximumCachedEncoders { self.encoders = [:] }
      self.encoders[name] = encoder
      return encoder
    }
  }
}
