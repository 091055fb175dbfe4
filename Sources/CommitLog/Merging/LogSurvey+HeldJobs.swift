package import LogFormat
package import ReplicatedState

/// Finished jobs that stay on the disk, because a partition can only lose records from its start.
package struct HeldJobs: Sendable {
  package var partition: PartitionNumber
  /// The record that keeps the start from moving.
  package var first: KeptJob
  /// The queue that keeps it. If a consumer group does, this is the first of the topic's queues.
  package var queue: String
  /// The state of the queue's first unfinished job, if it has begun with one.
  package var state: UnfinishedRange.State?
  /// An estimate, which takes neighboring jobs to be of one size.
  package var bytes: UInt64
  /// The topic's unlimited age keeps all of them, whatever ``first`` is.
  package var isKeptForever = false
}

extension LogSurvey {
  /// Returns the held jobs of the topics that follow their queues, the largest first. A job counts once any queue has
  /// finished it, so that a forgotten second queue is found too.
  package func heldJobs(now: Timestamp) -> [HeldJobs] {
    var queues: [PartitionNumber: [String: QueueProgress]] = [:]
    for (name, group) in state.queues.groups {
      for (number, progress) in group.partitions { queues[number, default: [:]][name.text] = progress }
    }
    let kept = state.firstKeptJobs
    var held: [HeldJobs] = []
    for (number, history) in PartitionHistories(self) {
      guard let first = kept[number], let all = queues[number], let queue = first.reason.queue ?? all.keys.min() else {
        continue
      }
      // The history of a mirror's topic has an unlimited age too, but only until the promotion.
      let isKeptForever = state.topics.topic(of: number)?.settings.keepsFinishedJobsForever == true
      let start = isKeptForever ? history.start : first.offset
      let age = isKeptForever ? nil : history.settings.retentionMilliseconds
      let bytes = all.values.map { history.bytes(finishedIn: $0, from: start, olderThan: age, now: now) }.max() ?? 0
      let state = all[queue]?.unfinished.first(from: first.offset)?.state
      held.append(
        HeldJobs(
          partition: number, first: first, queue: queue, state: state, bytes: bytes, isKeptForever: isKeptForever))
    }
    return held.sorted { ($1.bytes, $0.partition) < ($0.bytes, $1.partition) }
  }
}

extension KeptJob.Reason {
  fileprivate var queue: String? {
    switch self {
    case .unfinished(let queue), .deadLetter(let queue), .skipped(let queue, _), .notSentBack(let queue),
      .unreviewed(let queue), .mayNotDelete(let queue):
      queue
    case .unread: nil
    }
  }
}

extension PartitionHistory {
  /// Leaves out the jobs within `age`, in milliseconds, and those in object storage, which need no disk.
  fileprivate func bytes(
    finishedIn progress: QueueProgress, from start: Offset, olderThan age: UInt64?, now: Timestamp
  ) -> UInt64 {
    let youngest = age.map { now.advanced(by: .zero - .milliseconds($0)) } ?? .distantFuture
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
