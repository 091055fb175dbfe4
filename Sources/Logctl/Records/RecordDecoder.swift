import Glibc
import ProgLogClient
import Schemas

/// Decodes the records that are printed, and says on standard error why some cannot be.
struct RecordDecoder: Sendable {
  /// A topic full of such records must not bury the output in messages.
  private static let maximumComplaints = 10

  private var decoders: [(RecordPart, PayloadDecoder)] = []
  private var registry: SchemaRegistry?
  private var complaints = 0
  /// Whether a person is yet to be told that a registry would help.
  private var suggestsRegistry = false

  /// nil if there is nothing to decode or to suggest.
  init?(_ options: SchemaOptions, withKeys: Bool, _ connection: ConnectionOptions) throws {
    for part in withKeys ? RecordPart.allCases : [.value] {
      if let decoder = try self.decoder(of: part, options, connection) { self.decoders.append((part, decoder)) }
    }
    guard self.decoders.isEmpty else { return }
    guard options[.value].encoding == nil, Terminal.isTerminal(STDOUT_FILENO) else { return nil }
    self.suggestsRegistry = true
  }

  private mutating func decoder(
    of part: RecordPart, _ options: SchemaOptions, _ connection: ConnectionOptions
  ) throws -> PayloadDecoder? {
    if let schema = try options.schema(of: part) { return .schema(schema) }
    switch options[part].encoding {
    case .bytes: return nil
    case .int32: return .int32
    case .int64: return .int64
    case .registry, nil:
      if self.registry == nil, let settings = try options.registry.settings(for: connection) {
        self.registry = try SchemaRegistry(settings) { Terminal.complain("records are printed as bytes: \($0)") }
      }
      if self.registry == nil, options[part].encoding != nil { throw SchemaOptions.missingRegistry }
      return self.registry.map { .registry($0) }
    }
  }

  mutating func decode(_ record: ConsumedRecord) async throws -> DecodedRecord {
    if self.suggestsRegistry, let id = record.value.flatMap(PayloadDecoder.schemaID) {
      self.suggestsRegistry = false
      Terminal.complain("this value seems to have schema \(id) of a registry: give --registry to decode it")
    }
    var decoded = DecodedRecord()
    for (part, decoder) in self.decoders {
      guard let bytes = record.record[keyPath: part.bytes] else { continue }
      let result = await decoder.decode(bytes)
      decoded.parts[part] = result
      guard case .undecodable(let reason) = result else { continue }
      // Ctrl-C during a lookup must not print the record as bytes, which a group would commit.
      try Task.checkCancellation()
      // The registry has had its one message.
      if case .registry(let registry) = decoder, registry.problem != nil { continue }
      self.complain(
        "partition \(record.partition), offset \(record.offset): the \(part) is printed as bytes: \(reason)")
    }
    return decoded
  }

  private mutating func complain(_ message: @autoclosure () -> String) {
    self.complaints += 1
    if self.complaints <= Self.maximumComplaints {
      Terminal.complain(message())
    } else if self.complaints == Self.maximumComplaints + 1 {
      Terminal.complain("more records cannot be decoded; --format json has each reason, in key_error or value_error")
    }
  }
}
