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
  /// The keys and values that could not be decoded.
  private(set) var failures = 0
  /// Whether a person is yet to be told that a registry would help.
  private var suggestsRegistry = false

  /// nil if there is nothing to decode.
  init?(_ options: SchemaOptions, withKeys: Bool, _ connection: ConnectionOptions, _ client: ProgLogClient) throws {
    for part in withKeys ? RecordPart.allCases : [.value] {
      if let decoder = try self.decoder(of: part, options, connection, client) { self.decoders.append((part, decoder)) }
    }
    if self.decoders.isEmpty { return nil }
    self.suggestsRegistry = self.registry?.isImplied == true && Terminal.isTerminal(STDOUT_FILENO)
  }

  private mutating func decoder(
    of part: RecordPart, _ options: SchemaOptions, _ connection: ConnectionOptions, _ client: ProgLogClient
  ) throws -> PayloadDecoder? {
    if let schema = try options.schema(of: part) { return .schema(schema) }
    switch options[part].encoding {
    case .bytes: return nil
    case .int32: return .int32
    case .int64: return .int64
    case .registry, nil:
      if self.registry == nil {
        let isImplied = !RecordPart.allCases.contains { options[$0].encoding == .registry }
        self.registry = try options.registry.open(connection, client, isImplied: isImplied) {
          Terminal.complain($0)
        }
      }
      return self.registry.map { .registry($0) }
    }
  }

  /// Every topic is read with a registry, so records without a schema must cost next to nothing.
  func applies(to record: ConsumedRecord) -> Bool {
    self.decoders.contains { part, decoder in
      guard case .registry = decoder else { return true }
      let bytes = if case .key = part { record.record.key } else { record.record.value }
      return bytes?.first == 0 || part.schemaHeader(of: record.record) != nil
    }
  }

  private mutating func suggestRegistry(for record: ConsumedRecord) {
    if self.suggestsRegistry, let id = record.value.flatMap(PayloadDecoder.schemaID) {
      self.suggestsRegistry = false
      Terminal.complain("this value seems to have schema \(id) of a registry: give --registry to decode it")
    }
  }

  /// - Parameter group: if given, a record that cannot be decoded is an error, so that the group does not commit it.
  mutating func decode(_ record: ConsumedRecord, group: String? = nil) async throws -> DecodedRecord {
    var decoded = DecodedRecord()
    for (part, decoder) in self.decoders {
      guard let bytes = record.record[keyPath: part.bytes] else { continue }
      let result = await decoder.decode(
        bytes, subject: part.subject(of: record.topic), header: part.schemaHeader(of: record.record),
        isKey: part == .key)
      if part == .value, result == .plain { self.suggestRegistry(for: record) }
      decoded.parts[part] = result
      guard case .undecodable(let reason) = result else { continue }
      // Ctrl-C during a lookup is no fault of the record.
      try Task.checkCancellation()
      if let group {
        throw CommandFailure(
          "group \(group) stays at partition \(record.partition), offset \(record.offset), whose \(part) cannot be "
            + "decoded: \(reason); try again, read it with --\(part)-as bytes, or skip it with 'logctl groups reset "
            + "\(group) -t \(record.topic) -p \(record.partition) --to \(record.offset + 1)'")
      }
      self.failures += 1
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
