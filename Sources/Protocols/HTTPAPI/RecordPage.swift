import Broker
import LogFormat
import NIOCore
import ReplicaInterface

/// The answer to one read, which is written straight from the stored batches into one buffer.
struct RecordPage {
  enum Form {
    /// That of `/topics/NAME/records`.
    case json
    /// That of `/topics/NAME`.
    case encoded(HTTPValues)
    /// That of proglog's API, with `record` in place of `records` if it `isSingle`.
    case log(HTTPValues, isSingle: Bool, hasOffsets: Bool)
  }

  /// Space for what precedes the records: three names and two offsets, of which one is known only at the end.
  private static let headBytes = 96
  /// About the size of a record's names, offset and timestamp.
  private static let recordOverheadBytes = 80

  private(set) var json: ByteBuffer
  private(set) var recordCount = 0
  /// The bytes of the records' keys, values and headers.
  private(set) var recordBytes = 0
  /// The offset to ask for next.
  private var next: Offset
  private let form: Form
  private let limits: ConsumeLimits

  /// Takes one record at least, if there is one.
  ///
  /// - Parameters:
  ///   - end: the partition's end as of this answer.
  ///   - open: gives the records of a batch from an offset on.
  init(
    _ batches: [StoredRecords], from offset: Offset, end: Offset, _ limits: ConsumeLimits, as form: Form,
    open: (StoredRecords, Offset) throws -> RecordWindow
  ) throws {
    next = offset
    self.form = form
    self.limits = limits
    json = ByteBufferAllocator().buffer(capacity: Self.headBytes + Self.expectedBytes(of: batches, limits))
    json.writeRepeatingByte(0, count: Self.headBytes)
    try add(batches, open)
    finish(end: end)
  }

  /// The size in base64 of as many average records as the limits allow.
  private static func expectedBytes(of batches: [StoredRecords], _ limits: ConsumeLimits) -> Int {
    let available = max(1, batches.reduce(0) { $0 + $1.recordCount() })
    let average = batches.reduce(0) { $0 + $1.byteCount } / available + 1
    return min(available, limits.records, limits.bytes / average + 1) * (average + average / 3 + recordOverheadBytes)
  }

  private mutating func add(_ batches: [StoredRecords], _ open: (StoredRecords, Offset) throws -> RecordWindow) throws {
    for batch in batches {
      let end = batch.nextOffset
      if batch.isHidden { next = max(next, end) }
      while next < end {
        guard recordCount < limits.records else { return }
        let start = next
        var window = try open(batch, start)
        guard window.visit(from: start, { add($0) }) else { return }
        if next == start { break }
      }
    }
  }

  /// - Returns: false if the limits allow no more.
  private mutating func add(_ record: RecordView) -> Bool {
    let bytes = recordBytes + record.byteCount
    if recordCount > 0 {
      guard recordCount < limits.records, bytes <= limits.bytes else { return false }
      json.write(",")
    }
    switch form {
    case .json:
      json.write("{")
      JSONRecords.finishObject(with: record, in: &json)
    case .encoded(let values): EncodedRecords.write(record, values, to: &json)
    case .log(let values, _, _): EncodedRecords.write(valueOf: record, values, to: &json)
    }
    recordCount += 1
    recordBytes = bytes
    next = record.offset.advanced(by: 1)
    return true
  }

  private mutating func finish(end: Offset) {
    var members = [#""end_offset":\#(end)"#, #""next_offset":\#(next)"#]
    if case .log(_, _, hasOffsets: false) = form { members = [] }
    if case .log(_, isSingle: true, _) = form {
      if recordCount > 0 { members.append(#""record":"#) }
      json.write("}\n")
    } else {
      members.append(#""records":["#)
      json.write("]}\n")
    }
    let head = "{" + members.joined(separator: ",")
    let start = Self.headBytes - head.utf8.count
    json.setString(head, at: start)
    json.moveReaderIndex(to: start)
  }
}
