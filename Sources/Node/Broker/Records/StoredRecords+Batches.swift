package import CommitLog
package import LogFormat
import ReplicaInterface
import ReplicatedState

/// Stored batches of either format, for readers that know only that of topics.
extension StoredRecords {
  /// Whether ``converted()`` has to write the records anew.
  package var needsConversion: Bool { if case .log = self { true } else { false } }

  /// In the format of topics. Takes as long as the records need to be decompressed and copied if it ``needsConversion``.
  package func converted() throws -> TopicBatch {
    switch self {
    case .topic(let batch), .aborted(let batch): return batch
    case .log(let original):
      var (records, builder) = (try open(), TopicBatch.Builder(capacity: byteCount))
      while let (_, record) = records.next() { builder.append(record) }
      var batch = builder.finish()
      batch.stamp(baseOffset: original.baseOffset, term: original.term)
      return batch
    }
  }

  /// Its offsets, and the term of the leader that appended it. nil for an empty batch, which only stands for a gap.
  package var origin: (offsets: Range<Offset>, epoch: Int32)? {
    switch self {
    case .topic(let batch), .aborted(let batch):
      batch.count > 0 ? (batch.baseOffset..<batch.nextOffset, leaderEpoch) : nil
    case .log(let batch): (batch.baseOffset..<batch.nextOffset, leaderEpoch)
    }
  }

  /// The number of records for consumers from `offset` on. Holes that compaction has left can make it too high.
  package func recordCount(from offset: Offset = Offset(0)) -> Int {
    guard !isHidden, offset < nextOffset else { return 0 }
    let count =
      switch self {
      case .topic(let batch), .aborted(let batch): batch.count
      case .log(let batch): batch.count
      }
    return Int(min(UInt64(count), nextOffset.rawValue - offset.rawValue))
  }

  /// The epoch with which Fetch sends the batch.
  package var leaderEpoch: Int32 {
    switch self {
    case .topic(let batch), .aborted(let batch): batch.leaderEpoch
    case .log(let batch): Int32(clamping: batch.term.rawValue)
    }
  }

  /// Whether a record for consumers may be a better answer than the search has.
  package func mayImprove(_ search: TimeSearch) -> Bool {
    switch self {
    case .topic(let batch):
      // sarama leaves the maximum unset.
      let isUnset = batch.maximumTimestamp < batch.firstTimestamp
      let latest = isUnset ? .distantFuture : batch.maximumTimestamp
      return !isHidden && search.isImproved(by: latest, at: batch.baseOffset)
    case .aborted: return false
    case .log(let batch): return search.isImproved(by: batch.appendTime, at: batch.baseOffset)
    }
  }
}
