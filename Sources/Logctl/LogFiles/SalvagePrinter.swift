import CommitLog
import LogFormat
import NIOCore
import RegistryCore
import ReplicatedState
import Schemas

import struct ProgLogClient.TopicRecord

/// Prints the lines of `logctl log dump --salvage`, which `logctl produce --input json` reads.
struct SalvagePrinter {
  /// Decodes with the directory's own registry, so that `produce` can refuse one that would read a record differently.
  private struct Decoder {
    let table: SchemaTable
    let cache = SchemaCache()
    var known: [SchemaIdentifier: Schema] = [:]

    mutating func decode(_ record: TopicRecord) -> DecodedRecord {
      var decoded = DecodedRecord()
      for part in RecordPart.allCases {
        guard let bytes = record[keyPath: part.bytes] else { continue }
        decoded.parts[part] = PayloadDecoder.decode(bytes, header: part.schemaHeader(of: record)) { identifier in
          if known[identifier] == nil { known[identifier] = try? cache.schema(identifier, in: table) }
          return known[identifier]
        }
      }
      return decoded
    }
  }

  /// nil: all.
  let topic: String?
  /// Whether it also prints the records that a consumer would not get.
  let printsAll: Bool

  func print(_ salvage: RecordSalvage) throws {
    var output = Output(isLive: false)
    var omitted: [String: Int] = [:]
    var decoder = salvage.schemas.map { Decoder(table: $0) }
    try salvage.forEachBatch { batch in
      let name = batch.place.map { "\($0.topic)" }
      if let topic, let name, name != topic { return }
      guard let records = try? Self.records(in: batch.contents) else {
        return Terminal.complain("a batch is left out, because its records cannot be decoded")
      }
      for (offset, record) in records where !batch.duplicates.contains(offset) {
        if let reason = reason(toOmit: offset, of: batch) {
          omitted[reason, default: 0] += 1
          continue
        }
        var line = JSONTopicRecord(record)
        line.topic = name
        line.partition = batch.place?.partition
        line.offset = batch.hasVerifiedOffset ? offset.rawValue : nil
        try output.write((decoder?.decode(record) ?? DecodedRecord()).jsonLine(of: line))
      }
    }
    try output.flush()
    for (reason, count) in omitted.sorted(by: { $0.key < $1.key }) {
      Terminal.complain("left out \(count.counting("record")) \(reason)")
    }
  }

  private func reason(toOmit offset: Offset, of batch: RecordSalvage.Batch) -> String? {
    if topic != nil, batch.place == nil { return "whose topic is unknown, which --all prints without --topic" }
    if printsAll { return nil }
    if offset < batch.start { return "that had been deleted, which --all prints" }
    return switch batch.outcome {
    case .committed: nil
    case .aborted: "of aborted transactions, which --all prints"
    case .unknown: "of transactions that were open or whose end is lost, which --all prints"
    }
  }

  /// The markers of transactions are no records.
  private static func records(in contents: RecordSalvage.Contents) throws -> [(Offset, TopicRecord)] {
    func bytes(_ buffer: ByteBuffer?) -> [UInt8]? { buffer.map { Array(buffer: $0) } }
    switch contents {
    case .log(let entry):
      return try entry.records.map { ($0.offset, TopicRecord(value: bytes($0.value))) }
    case .topic(let records):
      guard !records.isControl else { return [] }
      return try records.records.map { offset, stored in
        let headers = stored.headers.map { TopicRecord.Header(name: $0.name, value: bytes($0.value)) }
        var record = TopicRecord(key: bytes(stored.key), value: bytes(stored.value), headers: headers)
        record.timestampMilliseconds = stored.timestamp.milliseconds
        return (offset, record)
      }
    }
  }
}
