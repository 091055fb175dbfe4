package import LogFormat
import NIOCore

/// A batch as it is stored.
package enum StoredRecords: Sendable {
  case topic(TopicBatch)
  /// A batch of an aborted transaction; only ``Isolation/readCommitted`` tells them apart.
  case aborted(TopicBatch)
  case log(RecordBatch)

  /// Whether it takes offsets and has nothing for consumers.
  package var isHidden: Bool {
    switch self {
    case .topic(let batch): batch.isControl || batch.count == 0
    case .aborted: true
    case .log: false
    }
  }

  package var nextOffset: Offset {
    switch self {
    case .topic(let batch), .aborted(let batch): batch.nextOffset
    case .log(let batch): batch.nextOffset
    }
  }

  package var isCompressed: Bool {
    switch self {
    case .topic(let batch), .aborted(let batch): batch.codec != .none
    case .log(let batch): batch.codec != .none
    }
  }

  package var byteCount: Int {
    switch self {
    case .topic(let batch), .aborted(let batch): batch.byteCount
    case .log(let batch): batch.byteCount
    }
  }

  /// The records. Takes as long as their bytes need when they are compressed.
  package func open() throws -> OpenedRecords {
    switch self {
    case .topic(let batch), .aborted(let batch): .topic(try batch.records)
    case .log(let batch): .log(try batch.records.makeIterator(), batch.appendTime)
    }
  }
}

/// The records of a batch, one after the other. Those of `log` have a value only, and the time at which they were appended.
package enum OpenedRecords: Sendable {
  case topic(TopicRecords)
  case log(Records.Iterator, Timestamp)

  package mutating func next() -> (offset: Offset, record: TopicRecord)? {
    switch self {
    case .topic(var records):
      defer { self = .topic(records) }
      return records.next()
    case .log(var records, let time):
      defer { self = .log(records, time) }
      return records.next().map { ($0.offset, TopicRecord(value: $0.value, timestamp: time)) }
    }
  }
}
