import Broker
import LogFormat
import NIOCore
import ReplicaInterface

/// Where a consumer of a partition stands in what was read for it, and what makes its answers of that. As ``ConsumeBuffer``, for records
/// with keys and headers.
struct TopicConsumeBuffer: ConsumeBufferProtocol {
  let limits: ConsumeLimits
  /// The offset of the next record to be sent.
  private(set) var next: Offset
  /// Read and not sent yet. The first one may be sent in part.
  private var batches: ArraySlice<StoredRecords> = []
  /// The records of the first one, and the next of them.
  private var opened: RecordWindow?
  private var upcoming: (offset: Offset, record: TopicRecord)?

  init(limits: ConsumeLimits, from offset: Offset) {
    self.limits = limits
    next = offset
  }

  var isEmpty: Bool { batches.isEmpty }

  func bytesToRead(forStream: Bool) -> Int { limits.bytes }

  /// Takes what was read from `next` on.
  mutating func add(_ read: [StoredRecords]) {
    batches += read.filter { $0.nextOffset > next }
    // Asking for it again and again would hold up the event loop for ever.
    precondition(!batches.isEmpty, "a read at offset \(next) gave \(read.count) batches, and none of them holds it")
  }

  /// Returns the input still needed to write a response. Throws if the records at `next` cannot be read.
  mutating func prepare() throws -> ConsumeNeed {
    if upcoming != nil { return .nothing }
    guard let first = batches.first else { return .batches }
    // The answer tells the consumer that it has got past it.
    if first.isHidden { return .nothing }
    guard !first.isCompressed else { return .decompression(of: first) }
    begin(RecordWindow(try first.open()))
    return .nothing
  }

  mutating func dropBatches() { batches = [] }

  /// The records that were asked for.
  mutating func addDecompressed(_ window: RecordWindow) {
    precondition(!batches.isEmpty, "records of a batch came, and no batch waits for them")
    begin(window)
  }

  private mutating func begin(_ window: RecordWindow) {
    opened = window
    repeat { upcoming = opened?.next() } while upcoming.map { $0.offset < next } ?? false
    precondition(upcoming != nil, "a batch that ends behind offset \(next) has no record from there on")
  }

  /// About how many bytes the next answer has.
  var answerCapacity: Int {
    let held = batches.reduce(0) { $0 + $1.byteCount }
    return TopicMessages.maximumOffsetsBytes + min(limits.bytes, held + held / 4)
  }

  /// Writes an answer without the partition's offsets: as much as the limits allow of what is at hand, one record at least unless all are
  /// hidden. Only when nothing is needed.
  @discardableResult
  mutating func writeAnswer(to buffer: inout ByteBuffer) -> Int {
    let start = buffer.writerIndex
    var count = 0
    while count < limits.records, isAtRecord(), let (offset, record) = upcoming {
      let length = TopicMessages.recordFieldLength(record, at: offset)
      if count > 0, buffer.writerIndex - start + length > limits.bytes { break }
      TopicMessages.writeRecord(record, at: offset, to: &buffer)
      next = offset.advanced(by: 1)
      count += 1
      upcoming = opened?.next()
      if upcoming == nil {
        opened = nil
        // A window may end before its batch does. The last offset of a batch always has a record.
        if batches.first?.nextOffset == next { batches.removeFirst() }
      }
    }
    return count
  }

  func writeOffsets(of partition: Partition, to buffer: inout ByteBuffer) {
    TopicMessages.writeOffsets(next: next, end: max(partition.extent?.end ?? next, next), to: &buffer)
  }

  /// Goes on to the next batch, unless that needs something first.
  private mutating func isAtRecord() -> Bool {
    while batches.first?.isHidden == true { next = batches.removeFirst().nextOffset }
    return if case .nothing = try? prepare() { true } else { false }
  }
}
