package import LogFormat
import NIOCore
import PlantedFaults
package import ReplicatedState
import Schemas

/// Checks records of one topic against the schemas of its subjects. It is a value, for one request.
package struct RecordCheck: Sendable {
  package struct Violations: Sendable {
    /// The positions of the bad records.
    package var indexes: [Int32] = []
    /// The fault of the first one.
    package var reason = ""
  }

  private struct Violation: Error, CustomStringConvertible {
    let description: String
  }

  /// The lookups for the keys or the values of a batch. Nearly all of its records name the same schema.
  private struct Part {
    let isChecked: Bool
    let label: String
    let headerName: String
    let strategy: SchemaPolicy.Strategy
    var identifier: SchemaIdentifier?
    var ids: [SchemaID] = []
    var schema: PayloadChecker?
    /// The record's name for which the subject was checked; empty if the subject does not depend on it.
    var admittedName: String?

    init(isKey: Bool, _ strategy: SchemaPolicy.Strategy?) {
      isChecked = strategy != nil
      label = isKey ? "key" : "value"
      headerName = SchemaIdentifier.headerName(isKey: isKey)
      self.strategy = strategy ?? .topic
    }
  }

  package let topic: String
  package let policy: SchemaPolicy
  private let table: SchemaTable
  private let cache: SchemaCache

  package init(topic: String, _ policy: SchemaPolicy, table: SchemaTable, cache: SchemaCache) {
    self.topic = topic
    self.policy = policy
    self.table = table
    self.cache = cache
  }

  /// Whether it parses schemas, and so must not run on an event loop.
  package var parses: Bool {
    policy.checksContent || policy.key ?? .topic != .topic || policy.value ?? .topic != .topic
  }

  /// Whether all records of a validated batch have the verdict of its first one, as they do with the same IDs in their prefixes.
  /// This costs far less than taking the records apart.
  private func firstRecordDecides(in batch: TopicBatch) -> Bool {
    guard !parses, batch.codec == .none else { return false }
    let checksKeys = policy.key != nil
    let checksValues = policy.value != nil
    var previous: (key: UInt32?, value: UInt32?)?
    var isUniform = true
    batch.payload.forEachRecord { frame, bytes in
      func id(at range: Range<Int>?) -> UInt32? {
        guard let range, range.count > MemoryLayout<UInt32>.size, bytes[range.lowerBound] == 0 else { return nil }
        return bytes.loadUnaligned(fromByteOffset: range.lowerBound + 1, as: UInt32.self)
      }
      let ids = (key: checksKeys ? id(at: frame.key) : 0, value: checksValues ? id(at: frame.value) : 0)
      // A header may name another schema. Without headers, only the byte of their count follows the value.
      let mayHaveHeaders = frame.value?.upperBound != frame.end - 1
      if mayHaveHeaders || ids.key == nil || ids.value == nil || ids != previous ?? ids { isUniform = false }
      previous = ids
    }
    return isUniform
  }

  package func violations(in records: TopicRecords, of batch: TopicBatch) -> Violations? {
    if firstRecordDecides(in: batch), violations(among: records.prefix(1).lazy.map { $0.record }) == nil { return nil }
    return violations(among: records.lazy.map { $0.record })
  }

  package func violations(in records: [TopicRecord]) -> Violations? { violations(among: records) }

  /// Null keys and values pass, because compaction needs them. This is private so that the compiler specializes it.
  private func violations(among records: some Sequence<TopicRecord>) -> Violations? {
    var keys = Part(isKey: true, policy.key)
    var values = Part(isKey: false, policy.value)
    var found = Violations()
    var index: Int32 = 0
    for record in records {
      var label = "key"
      do {
        if keys.isChecked, let key = record.key { try check(key, record.headers, &keys) }
        label = "value"
        if values.isChecked, let value = record.value { try check(value, record.headers, &values) }
      } catch {
        if found.indexes.isEmpty {
          found.reason = "topic \"\(topic)\" checks schemas, and the \(label) of record \(index) fails: \(error)"
        }
        found.indexes.append(index)
      }
      index += 1
    }
    return found.indexes.isEmpty ? nil : found
  }

  private func check(_ payload: ByteBuffer, _ headers: [TopicRecord.Header], _ part: inout Part) throws {
    let header = headers.isEmpty ? nil : headers.last { [name = part.headerName] in $0.name == name }?.value
    // Java's deserializers read the last of these headers, and Python's the first.
    guard headers.allSatisfy({ [name = part.headerName] in $0.name != name || $0.value == header }) else {
      throw Violation(description: "its headers \(part.headerName) differ; send one")
    }
    try payload.withUnsafeReadableBytes { bytes in
      guard let header else { return try check(bytes, header: nil, &part) }
      try header.withUnsafeReadableBytes { try check(bytes, header: $0, &part) }
    }
  }

  private func check(_ bytes: UnsafeRawBufferPointer, header: UnsafeRawBufferPointer?, _ part: inout Part) throws {
    guard let identifier = header.map(SchemaIdentifier.init(header:)) ?? SchemaIdentifier(prefixOf: bytes) else {
      throw Violation(
        description:
          "it names no schema; write it with a serializer of the registry, or with logctl's --\(part.label)-as registry"
      )
    }
    if identifier != part.identifier { try load(identifier, into: &part) }
    let name = part.strategy == .topic ? "" : try part.schema?.recordName(of: bytes, header: header) ?? ""
    if name != part.admittedName {
      let subject = part.strategy == .record ? name : "\(topic)-\(part.strategy == .topic ? part.label : name)"
      guard
        table[ExactText(subject)].versions.reversed().contains(where: { part.ids.contains($0.id) })
          || PlantedSchemaFault.subjectUnchecked.isPlanted
      else {
        // The name would come from a schema that the producer may have no right to read.
        throw Violation(
          description:
            "schema \(identifier) is no version of \(part.strategy == .topic ? "subject '\(subject)'" : "the subject for its record name")"
        )
      }
      part.admittedName = name
    }
    if policy.checksContent { try part.schema?.check(bytes, header: header) }
  }

  private func load(_ identifier: SchemaIdentifier, into part: inout Part) throws {
    part.identifier = nil
    part.admittedName = nil
    switch identifier {
    case .id(let id): part.ids = SchemaID(id).map { [$0] } ?? []
    case .guid(let guid): part.ids = table.idsByGUID[SchemaGUID(guid)]?.sorted() ?? []
    }
    guard let definition = part.ids.first.flatMap({ table.definitions[$0] }) else {
      throw Violation(description: "the registry has no schema \(identifier)")
    }
    if parses { part.schema = try cache.checker(for: definition, in: table) }
    part.identifier = identifier
  }
}
