import LogFormat
import ReplicaInterface

/// Finds the batches for a number of records with reads that are limited in bytes. A value: the shell reads.
///
/// The first read assumes small records. Later ones go by the size of those that have come.
struct ReadPlan {
  struct Step: Equatable {
    var offset: Offset
    var bytes: Int
  }

  /// A guess that is too low costs another read, and one that is too high costs every request.
  private static let assumedRecordBytes = 256
  /// One page: a smaller read is no cheaper.
  private static let leastBytes = 4 << 10

  let start: Offset
  private(set) var batches: [StoredRecords] = []
  /// nil: the batches are complete.
  private(set) var next: Step?
  private let maximumBytes: Int
  private let maximumRecords: Int?

  /// - Parameter records: nil: as many as fit.
  init(from offset: Offset, bytes: Int, records: Int?) {
    start = offset
    maximumBytes = bytes
    maximumRecords = records
    let expected = records.map { max($0 * Self.assumedRecordBytes, Self.leastBytes) } ?? bytes
    next = Step(offset: offset, bytes: min(expected, bytes))
  }

  private var byteCount: Int { batches.reduce(0) { $0 + $1.byteCount } }

  /// Takes the result of the next step.
  mutating func add(_ read: [StoredRecords]) {
    guard let step = next.take(), let last = read.last else { return }
    let before = byteCount
    // A read has one batch even if that is too large.
    if before > 0, before + read[0].byteCount > maximumBytes { return }
    batches += read
    guard let maximumRecords, before + step.bytes < maximumBytes, last.nextOffset > step.offset else { return }
    let missing = batches.reduce(maximumRecords) { $0 - $1.recordCount(from: start) }
    let bytes = byteCount
    // Another batch like the last would be read only to be dropped.
    guard missing > 0, bytes + last.byteCount <= maximumBytes else { return }
    let recordBytes = bytes / max(1, batches.reduce(0) { $0 + $1.recordCount() })
    let expected = max(missing * (recordBytes + recordBytes / 8), Self.leastBytes)
    next = Step(offset: last.nextOffset, bytes: min(expected, maximumBytes - bytes))
  }
}
