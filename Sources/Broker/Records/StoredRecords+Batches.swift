package import CommitLog
import ReplicaInterface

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
      batch.count > 0 ? (batch.baseOffset..<batch.nextOffset, batch.leaderEpoch) : nil
    case .log(let batch): (batch.baseOffset..<batch.nextOffset, Int32(clamping: batch.term.rawValue))
    }
  }

  /// Whether a record for consumers may pass a test that every time from some point on passes.
  package func mayHaveRecord(timed isLateEnough: (Timestamp) -> Bool) -> Bool {
    switch self {
    // sarama leaves the maximum unset.
    case .topic(let batch):
      !batch.isControl && (batch.maximumTimestamp < batch.firstTimestamp || isLateEnough(batch.maximumTimestamp))
    case .aborted: false
    case .log(let batch): isLateEnough(batch.appendTime)
    }
  }
}
