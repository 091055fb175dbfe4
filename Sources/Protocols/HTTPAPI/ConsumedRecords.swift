import Broker
import LogFormat
import ReplicaInterface

/// The records that one request of the HTTP API reads.
struct ConsumedRecords {
  private(set) var records: [(offset: Offset, record: TopicRecord)] = []
  /// The offset to ask for next.
  private(set) var next: Offset
  /// The partition's end as of this answer.
  let end: Offset

  /// Takes one record at least, if there is one. If a batch is compressed, call it within a job of `decompressions`.
  init(
    _ batches: [StoredRecords], from offset: Offset, end: Offset, _ limits: ConsumeLimits,
    _ decompressions: Decompressions
  ) throws {
    (next, self.end) = (offset, end)
    var bytes = 0
    for batch in batches {
      if batch.isHidden {
        next = max(next, batch.nextOffset)
        continue
      }
      while next < batch.nextOffset, records.count < limits.records {
        var window = try decompressions.window(of: batch, from: next)
        let before = next
        while let found = window.next() {
          guard found.offset >= next else { continue }
          bytes += found.record.byteCount
          guard records.isEmpty || (records.count < limits.records && bytes <= limits.bytes) else { return }
          records.append(found)
          next = found.offset.advanced(by: 1)
        }
        if next == before { break }
      }
      if records.count == limits.records, next < batch.nextOffset { return }
    }
  }
}
