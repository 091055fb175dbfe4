import CommitLog
import LogFormat
import NIOCore

import struct ProgLogClient.TopicRecord

/// A line of `logctl log dump --salvage`, which `logctl produce --input json` reads. It leaves out what is not known.
struct SalvagedRecord: Encodable {
  private let record: TopicRecord
  private let place: (topic: String, partition: Int)?
  private let offset: UInt64?

  private enum CodingKeys: String, CodingKey {
    case topic, partition, offset
  }

  /// The markers of transactions are no records.
  static func all(in batch: RecordSalvage.Batch) throws -> [SalvagedRecord] {
    func line(_ record: TopicRecord, at offset: Offset) -> SalvagedRecord {
      SalvagedRecord(
        record: record, place: batch.place.map { ("\($0.topic)", $0.partition) },
        offset: batch.hasVerifiedOffset ? offset.rawValue : nil)
    }
    func bytes(_ buffer: ByteBuffer?) -> [UInt8]? { buffer.map { Array(buffer: $0) } }
    switch batch.contents {
    case .log(let entry):
      return try entry.records.map { line(TopicRecord(value: bytes($0.value)), at: $0.offset) }
    case .topic(let records):
      guard !records.isControl else { return [] }
      return try records.records.map { offset, stored in
        let headers = stored.headers.map { TopicRecord.Header(name: $0.name, value: bytes($0.value)) }
        var record = TopicRecord(key: bytes(stored.key), value: bytes(stored.value), headers: headers)
        record.timestampMilliseconds = stored.timestamp.milliseconds
        return line(record, at: offset)
      }
    }
  }

  func encode(to encoder: any Encoder) throws {
    try JSONTopicRecord(record).encode(to: encoder)
    var container = encoder.container(keyedBy: CodingKeys.self)
    try container.encodeIfPresent(place?.topic, forKey: .topic)
    try container.encodeIfPresent(place?.partition, forKey: .partition)
    try container.encodeIfPresent(offset, forKey: .offset)
  }
}
