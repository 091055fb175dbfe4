package import LogFormat
import NIOCore
package import ReplicaInterface
import ReplicatedState

/// Consecutive records of a batch, which may end before the batch does. A reader keeps this in place of a whole decompressed batch.
///
/// The first ones may come before the offset that was asked for.
package struct RecordWindow: Sendable {
  /// As much as one answer has. The last record may go beyond it.
  static let maximumBytes = 1 << 20

  /// For a batch of `log`, they have their offsets.
  package private(set) var records: OpenedRecords
  /// A copy cannot have the gaps that compaction leaves, so its offsets are kept here. nil: the records have their own.
  private var offsets: ArraySlice<Offset>?
  /// The memory that it has apart from the stored batch.
  let byteCount: Int

  package init(_ records: OpenedRecords) { self.init(records, offsets: nil, byteCount: 0) }

  fileprivate init(_ records: OpenedRecords, offsets: ArraySlice<Offset>?, byteCount: Int) {
    self.records = records
    self.offsets = offsets
    self.byteCount = byteCount
  }

  package mutating func next() -> (offset: Offset, record: TopicRecord)? {
    guard let found = records.next() else { return nil }
    return (offsets?.popFirst() ?? found.offset, found.record)
  }

  /// Takes records, and shows those from `start` on to `body` in place, until that returns false.
  ///
  /// - Returns: false if `body` has.
  package mutating func visit(from start: Offset, _ body: (RecordView) -> Bool) -> Bool {
    switch records {
    case .topic(var rest):
      defer { records = .topic(rest) }
      var own = offsets.take()
      defer { offsets = own }
      return rest.visit { record in
        var record = record
        if let offset = own?.popFirst() { record.offset = offset }
        return record.offset < start || body(record)
      }
    case .log(var rest, let time):
      defer { records = .log(rest, time) }
      while let record = rest.next() {
        guard record.offset < start || record.withView(appendedAt: time, body) else { return false }
      }
      return true
    }
  }
}

/// All records of a compressed batch.
enum DecompressedBatch {
  case topic(TopicRecords)
  case log(Records, of: RecordBatch)

  init(_ stored: StoredRecords) throws {
    switch stored {
    case .topic(let batch), .aborted(let batch): self = .topic(try batch.records)
    case .log(let batch): self = .log(try batch.records, of: batch)
    }
  }

  var byteCount: Int {
    switch self {
    case .topic(let records): records.byteCount
    case .log(let records, _): records.byteCount
    }
  }

  /// A small batch is its own window. Records of a large one are copied, because a slice would keep all of it in memory.
  func window(from offset: Offset) throws -> RecordWindow {
    let isSmall = byteCount <= RecordWindow.maximumBytes
    switch self {
    case .topic(let records):
      return isSmall
        ? RecordWindow(.topic(records), offsets: nil, byteCount: byteCount)
        : try Self.copy(records.suffix(from: offset))
    case .log(let records, let batch):
      let rest = records.makeIterator(from: offset)
      return isSmall
        ? RecordWindow(.log(rest, batch.appendTime), offsets: nil, byteCount: byteCount)
        : try Self.copy(rest, of: batch, from: max(offset, batch.baseOffset))
    }
  }

  private static func copy(_ records: TopicRecords) throws -> RecordWindow {
    var builder = TopicBatch.Builder()
    var offsets: [Offset] = []
    var byteCount: Int { builder.byteCount + offsets.count * MemoryLayout<Offset>.stride }
    for (offset, record) in records {
      builder.append(record)
      offsets.append(offset)
      if byteCount >= RecordWindow.maximumBytes { break }
    }
    let copied = byteCount
    return RecordWindow(.topic(try builder.finish().records), offsets: offsets[...], byteCount: copied)
  }

  private static func copy(
    _ records: Records.Iterator, of batch: RecordBatch, from offset: Offset
  ) throws
    -> RecordWindow
  {
    var records = records
    var builder = RecordBatch.Builder()
    while builder.byteCount < RecordWindow.maximumBytes, let record = records.next() {
      builder.append(record.value, timestamp: batch.appendTime)
    }
    let copy = builder.finish()
      .stamped(index: batch.index, term: batch.term, baseOffset: offset, appendTime: batch.appendTime)
    return RecordWindow(try StoredRecords.log(copy).open(), offsets: nil, byteCount: copy.byteCount)
  }
}
