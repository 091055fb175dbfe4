import Broker
import LogFormat
import NIOCore
import ReplicaInterface

/// The batches that were read for a consumer of `log.v1`, and its position in them.
///
/// A value type without I/O: `prepare` says what it lacks for the next answer.
struct ConsumeBuffer: ConsumeBufferProtocol {
  /// Bytes read at a time for a stream of single records: enough for the disk to run, little enough for many consumers.
  private static let streamReadBytes = 256 << 10

  let shape: ConsumeShape
  /// Whether answers leave out the log's offsets: see ``ConsumeRequest/isPlain``.
  private let isPlain: Bool
  /// The offset of the next record to be sent.
  private(set) var next: Offset
  /// Read and not sent yet. The first one may be sent in part.
  private var batches: ArraySlice<RecordBatch> = []
  private var opened: OpenedBatch?

  /// The first of the batches, with its records at hand.
  private struct OpenedBatch {
    var records: Records.Iterator
    var upcoming: LogFormat.Record?
    var term: Term

    init(_ records: Records.Iterator, of batch: RecordBatch, from offset: Offset) {
      self.records = records
      repeat { upcoming = self.records.next() } while upcoming.map { $0.offset < offset } ?? false
      term = batch.term
    }

    /// Whether there is another record.
    mutating func advance() -> Bool {
      upcoming = records.next()
      return upcoming != nil
    }
  }

  init(shape: ConsumeShape, isPlain: Bool = false, from offset: Offset) {
    self.shape = shape
    self.isPlain = isPlain
    next = offset
  }

  var isEmpty: Bool { batches.isEmpty }

  var limits: ConsumeLimits { shape.limits }

  func bytesToRead(forStream: Bool) -> Int { forStream && shape == .record ? Self.streamReadBytes : limits.bytes }

  /// Takes what was read from `next` on.
  mutating func add(_ read: [StoredRecords]) {
    batches.reserveCapacity(batches.count + read.count)
    // Entries of other topics count no records, and are not this consumer's to see.
    for case .log(let batch) in read where batch.count > 0 && batch.nextOffset > next { batches.append(batch) }
    // Asking for it again and again would hold up the event loop for ever.
    precondition(!batches.isEmpty, "a read at offset \(next) gave \(read.count) batches, and none of them holds it")
  }

  /// Returns the input still needed to write a response. Throws if the records at `next` cannot be read.
  mutating func prepare() throws(BatchError) -> ConsumeNeed {
    guard let first = batches.first else { return .batches }
    if case .batches = shape { return .nothing }
    if opened == nil {
      guard first.codec == .none else { return .decompression(of: .log(first)) }
      opened = OpenedBatch(try first.records.makeIterator(from: next), of: first, from: next)
    }
    return .nothing
  }

  mutating func dropBatches() { batches = [] }

  /// The records that were asked for.
  mutating func addDecompressed(_ window: RecordWindow) {
    guard let first = batches.first, case .log(let records, _) = window.records else {
      preconditionFailure("records of a batch came, and no batch waits for them")
    }
    opened = OpenedBatch(records, of: first, from: next)
  }

  /// About how many bytes the next answer has.
  var answerCapacity: Int {
    switch shape {
    case .record: LogMessages.maximumOverheadBytes + (opened?.upcoming?.value.readableBytes ?? 0)
    // A record takes more space in an answer than in a batch, and a batch of small ones grows by about half.
    case .records(let limits): LogMessages.maximumOverheadBytes + min(limits.bytes, heldBytes + heldBytes / 2)
    case .batches(let limits): LogMessages.maximumOverheadBytes + min(limits.bytes, heldBytes)
    }
  }

  private var heldBytes: Int { batches.reduce(0) { $0 + $1.byteCount } }

  /// Writes an answer without the log's offsets: as much as the limits allow of what is at hand, one record or batch at least.
  /// Only when nothing is needed.
  @discardableResult
  mutating func writeAnswer(to buffer: inout ByteBuffer) -> Int {
    switch shape {
    case .record: writeRecords(.record, maximumRecords: 1, maximumBytes: .max, to: &buffer)
    case .records(let limits):
      writeRecords(.records, maximumRecords: limits.records, maximumBytes: limits.bytes, to: &buffer)
    case .batches(let limits): writeBatches(limits, to: &buffer)
    }
  }

  func writeOffsets(of partition: Partition, to buffer: inout ByteBuffer) {
    if !isPlain { LogMessages.writeOffsets(next: next, end: partition.extent?.end ?? next, to: &buffer) }
  }

  private mutating func writeRecords(
    _ field: LogMessages.RecordField, maximumRecords: Int, maximumBytes: Int, to buffer: inout ByteBuffer
  ) -> Int {
    let start = buffer.writerIndex
    var count = 0
    while count < maximumRecords, isAtRecord(), let record = opened?.upcoming, let term = opened?.term {
      let length = LogMessages.recordFieldLength(
        valueBytes: record.value.readableBytes, offset: record.offset, term: term)
      if count > 0, buffer.writerIndex - start + length > maximumBytes { break }
      LogMessages.writeRecord(field, value: record.value, offset: record.offset, term: term, to: &buffer)
      next = record.offset.advanced(by: 1)
      count += 1
      if opened?.advance() == false {
        opened = nil
        // A window may end before its batch does.
        if batches.first?.nextOffset == next { batches.removeFirst() }
      }
    }
    return count
  }

  /// Goes on to the next batch, unless that needs something first.
  private mutating func isAtRecord() -> Bool {
    if case .nothing = try? prepare() { true } else { false }
  }

  private mutating func writeBatches(_ limits: ConsumeLimits, to buffer: inout ByteBuffer) -> Int {
    let start = buffer.writerIndex
    var records: UInt64 = 0
    while let batch = batches.first {
      let length = batch.byteCount + LogMessages.maximumBatchOverheadBytes
      // In the first batch, only the records from `next` on count.
      let added = batch.nextOffset.rawValue - max(batch.baseOffset, next).rawValue
      if records > 0 {
        guard records + added <= UInt64(limits.records), buffer.writerIndex - start + length <= limits.bytes else {
          break
        }
      }
      LogMessages.writeBatch(batch, to: &buffer)
      records += added
      next = batch.nextOffset
      batches.removeFirst()
    }
    return Int(records)
  }
}
