import LogFormat
import ReplicatedState

/// Finds the removed records that no merge can erase yet, so that an erasure does not pass for complete.
extension LogSurvey {
  /// A partition whose first batch may have records from before its start. Only the batch can tell.
  package struct MovedStart: Sendable {
    fileprivate let partition: PartitionNumber
    fileprivate let name: String
    fileprivate let start: Offset
    fileprivate let appended: Timestamp
    fileprivate let found: Timestamp

    /// Blocks on the disk, and throws ``LogError/needsChunks(_:)`` for a batch in object storage.
    package func remainder(in log: Log) throws -> Erasure.Remainder? {
      guard let batch = try log.read(partition, from: start, maximumBytes: 1).first, batch.baseOffset < start,
        try !LogSurvey.offsetsOfRecords(in: batch).clamped(to: Offset(0)..<start).isEmpty
      else { return nil }
      return Erasure.Remainder(
        name, appended: appended, found: found,
        reason: "deleted records share a batch with offset \(start): they go when a trim, retention or the queues "
          + "remove the records before offset \(batch.nextOffset)")
    }
  }

  /// Returns the remainders that the directories show, and the partitions whose first batch must be read.
  package func remainders(of target: Erasure.Target) -> (found: [Erasure.Remainder], suspects: [MovedStart]) {
    var found: [Erasure.Remainder] = []
    var suspects: [MovedStart] = []
    for (number, history) in PartitionHistories(self) {
      guard let partition = state.topics.partition(number), let before = target.topics.partition(number),
        let (topic, indices) = state.topics.names(of: [number]).first,
        let first = history.runs.first(where: { $0.run.bytes > 0 })?.run
      else { continue }
      let name = "partition \(indices[0].index) of topic \(topic)"
      if before.startOffset > Offset(0) {
        suspects.append(
          MovedStart(
            partition: number, name: name, start: history.start, appended: first.times.upperBound, found: ages.now))
      }
      guard history.settings.needsKeys else { continue }
      let stableEnd = state.transactions.stableEnd(of: partition)
      let wantedEnd = min(before.nextOffset, history.cleanableEnd(stableEnd: Offset(.max), now: ages.now))
      if history.cleanableEnd(stableEnd: stableEnd, now: ages.now) < wantedEnd {
        let reason = "compaction waits for the open transaction at offset \(stableEnd): try again when that has ended"
        found.append(Erasure.Remainder(name, appended: ages.now, found: ages.now, reason: reason))
      }
      let finished = target.finishedJobs[number] ?? OffsetSet()
      if let run = history.runs.first(where: { $0.run.bytes > 0 && hasOldJobs(of: finished, in: $0.run) })?.run {
        let reason =
          "the topic is compacted, so its finished jobs wait for offset \(history.start): see 'logctl topics describe'"
        found.append(Erasure.Remainder(name, appended: run.times.upperBound, found: ages.now, reason: reason))
      }
    }
    return (found, suspects)
  }
}
