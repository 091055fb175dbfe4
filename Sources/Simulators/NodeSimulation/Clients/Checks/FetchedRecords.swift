import KafkaProtocol
import LogFormat
import NIOCore
import ReplicatedState

/// One partition of the answer to a Fetch, decoded as a consumer does it.
struct FetchedRecords {
  enum Content {
    /// - Parameter isAborted: by the answer's list of aborted transactions.
    case record(TopicRecord, isAborted: Bool)
    case marker
  }

  private(set) var entries: [(offset: Int64, content: Content)] = []
  /// From the offset that was asked for to the next one to ask for.
  let offsets: Range<Int64>

  init(_ result: FetchRequest.PartitionResult, from start: Int64) throws(TopicBatchError) {
    var bytes = result.records.parts?.joined() ?? ByteBuffer()
    var upcoming = (result.abortedTransactions ?? []).sorted { $0.firstOffset < $1.firstOffset }[...]
    var (aborting, next): (Set<Int64>, Int64) = ([], start)
    while bytes.readableBytes > 0 {
      if let end = bytes.readEmptyBatch() {
        next = max(next, end)
        continue
      }
      let batch = try TopicBatch(decoding: &bytes, mayHaveHoles: true)
      next = max(next, Int64(batch.nextOffset.rawValue))
      while let first = upcoming.first, first.firstOffset < next { aborting.insert(upcoming.removeFirst().producer) }
      if let marker = batch.marker {
        if !marker.commits { aborting.remove(marker.producer.id) }
        // A marker of producer 0 stands for records that compaction has removed.
        if marker.producer.id != 0 { entries.append((Int64(batch.baseOffset.rawValue), .marker)) }
        continue
      }
      let isAborted = batch.isTransactional && batch.producer.map { aborting.contains($0.id) } == true
      for (offset, record) in try batch.records {
        entries.append((Int64(offset.rawValue), .record(record, isAborted: isAborted)))
      }
    }
    offsets = start..<next
  }
}

extension ByteBuffer {
  /// Takes a batch without records, which stands for offsets that compaction has emptied and which no producer may send.
  ///
  /// - Returns: the offset after it; nil: the next batch is another.
  fileprivate mutating func readEmptyBatch() -> Int64? {
    let (lastOffsetDeltaPosition, countPosition, headerBytes) = (23, 57, 61)
    guard getInteger(at: readerIndex + countPosition, as: Int32.self) == 0,
      let base = getInteger(at: readerIndex, as: Int64.self),
      let delta = getInteger(at: readerIndex + lastOffsetDeltaPosition, as: Int32.self)
    else { return nil }
    moveReaderIndex(forwardBy: headerBytes)
    return base + Int64(delta) + 1
  }
}
