package import LogFormat
package import ReplicatedState

/// Finished jobs that stay on the disk, because a partition can only lose records from its start.
package struct HeldJobs: Sendable {
  package var partition: PartitionNumber
  /// The queue that keeps the start from moving, and the record at which it does.
  package var queue: String
  package var offset: Offset
  /// It is nil unless the queue has begun with that job.
  package var state: UnfinishedRange.State?
  /// An estimate, which takes neighboring jobs to be of one size.
  package var bytes: UInt64
}

extension LogSurvey {
  /// Returns the held jobs of the topics that follow their queues, the largest first. A job counts once any queue has
  /// finished it, so that a forgotten second queue is found too.
  package func heldJobs(now: Timestamp) -> [HeldJobs] {
    var queues: [PartitionNumber: [(name: String, progress: QueueProgress)]] = [:]
    for (name, group) in state.queues.groups {
      for (number, progress) in group.partitions { queues[number, default: []].append((name.text, progress)) }
    }
    var held: [HeldJobs] = []
    for (number, history) in PartitionHistories(self) where history.settings.followsQueues {
      guard let all = queues[number],
        let last = all.min(by: { ($0.progress.start, $0.name) < ($1.progress.start, $1.name) })
      else { continue }
      let offset = max(last.progress.start, history.start)
      let bytes = all.map { history.bytes(finishedIn: $0.progress, from: offset, now: now) }.max() ?? 0
      held.append(
        HeldJobs(
          partition: number, queue: last.name, offset: offset, state: last.progress.unfinished.first?.state,
          bytes: bytes))
    }
    return held.sorted { ($1.bytes, $0.partition) < ($0.bytes, $1.partition) }
  }
}

extension PartitionHistory {
  /// Leaves out the jobs that the topic's own age keeps, and those in object storage, which need no disk.
  fileprivate func bytes(finishedIn progress: QueueProgress, from start: Offset, now: Timestamp) -> UInt64 {
    let youngest = settings.retentionMilliseconds.map { now.advanced(by: .zero - .milliseconds($0)) } ?? .distantFuture
    let first = max(start, storedEnd ?? start)
    guard first < progress.next else { return 0 }
    var bytes = 0.0
    for (run, _) in runs where run.times.upperBound < youngest {
      let begun = run.offsets.clamped(to: first..<progress.next)
      var finished = begun.length
      var position = begun.lowerBound
      while let open = progress.unfinished.first(from: position)?.offsets, open.overlaps(begun) {
        finished -= open.clamped(to: begun).length
        position = open.upperBound
      }
      if finished > 0 { bytes += Double(run.bytes) * Double(finished) / Double(run.offsets.length) }
    }
    return UInt64(bytes)
  }
}
