package import LogFormat
package import ReplicatedState

/// The jobs of one partition that stay on the disk though a queue has passed them.
package struct HeldJobs: Sendable {
  package var partition: PartitionNumber
  /// The record whose reason has to be removed first.
  package var first: KeptJob
  /// The queue that keeps it. If a consumer group does, this is the first of the topic's queues.
  package var queue: String
  /// The state of that job, if it is the partition's first and the queue has begun with it.
  package var state: UnfinishedRange.State?
  /// An estimate, which takes neighboring jobs to be of one size.
  package var bytes: UInt64
  /// The topic's unlimited age keeps all of them, whatever ``first`` is.
  package var isKeptForever: Bool
  /// In a compacted topic, finished jobs wait for the first kept record. This is the oldest of them.
  package var oldestWaiting: Waiting?

  package struct Waiting: Sendable {
    package var offset: Offset
    /// The survey knows only the times of its whole segment or run.
    package var appended: ClosedRange<Timestamp>
    /// The topic's own age keeps the jobs that were appended after this.
    package var youngestRemovable: Timestamp
  }
}

extension LogSurvey {
  /// Returns the held jobs of the topics that follow their queues, the largest first. A job counts once any queue has
  /// passed it, so that a forgotten second queue is found too.
  package func heldJobs(now: Timestamp) -> [HeldJobs] {
    var queues: [PartitionNumber: [String: QueueProgress]] = [:]
    for (name, group) in state.queues.groups {
      for (number, progress) in group.partitions { queues[number, default: [:]][name.text] = progress }
    }
    let retentions = state.jobRetentions
    var held: [HeldJobs] = []
    for (number, history) in PartitionHistories(self) {
      guard let retention = retentions[number], let all = queues[number] else { continue }
      let first = retention.firstKept
      let hasGaps = !history.settings.needsKeys
      // The history of a mirror's topic has an unlimited age too, but only until the promotion.
      let isKeptForever = state.topics.topic(of: number)?.settings.keepsFinishedJobsForever == true
      let going = hasGaps ? retention.removable : OffsetSet(Offset(0)..<first.offset)
      let offsets = isKeptForever ? retention.passed : retention.passed.subtracting(going)
      guard let largest = offsets.ranges.max(by: { $0.length < $1.length }) else { continue }
      var cause = hasGaps && !isKeptForever ? retention.keptJob(at: largest.lowerBound) : first
      // A trim would take the earlier records too.
      if cause.reason.needsTrim { cause = first }
      guard let queue = cause.reason.queue ?? all.keys.min() else { continue }
      held.append(
        HeldJobs(
          partition: number, first: cause, queue: queue,
          state: cause == first ? all[queue]?.unfinished.first(from: first.offset)?.state : nil,
          bytes: history.localBytes(
            of: offsets, appendedBefore: isKeptForever ? nil : history.youngestRemovable(now: now)),
          isKeptForever: isKeptForever,
          oldestWaiting: hasGaps ? nil : history.oldest(of: retention.finishedAfterFirstKept, now: now)))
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

  fileprivate var needsTrim: Bool {
    switch self {
    case .skipped, .notSentBack: true
    case .unfinished, .deadLetter, .unread, .unreviewed, .mayNotDelete: false
    }
  }
}

extension PartitionHistory {
  /// The topic's own age keeps the jobs that were appended later.
  fileprivate func youngestRemovable(now: Timestamp) -> Timestamp? {
    settings.retentionMilliseconds.map { now.advanced(by: .zero - .milliseconds($0)) }
  }

  /// Leaves out the jobs in object storage, which need no disk.
  fileprivate func localBytes(of offsets: OffsetSet, appendedBefore time: Timestamp?) -> UInt64 {
    let youngest = time ?? .distantFuture
    var bytes = 0.0
    for (run, _) in runs where run.times.upperBound < youngest && run.offsets.lowerBound >= storedEnd ?? start {
      let count = offsets.clamped(to: run.offsets).ranges.reduce(0) { $0 + $1.length }
      if count > 0 { bytes += Double(run.bytes) * Double(count) / Double(run.offsets.length) }
    }
    return UInt64(bytes)
  }

  /// Returns nil if the topic's own age keeps all of these jobs anyway.
  fileprivate func oldest(of offsets: OffsetSet, now: Timestamp) -> HeldJobs.Waiting? {
    for (run, _) in runs where run.bytes > 0 {
      guard let offset = offsets.first(from: run.offsets.lowerBound)?.lowerBound, run.offsets.contains(offset) else {
        continue
      }
      let youngest = youngestRemovable(now: now) ?? now
      guard run.times.lowerBound <= youngest else { return nil }
      return HeldJobs.Waiting(offset: offset, appended: run.times, youngestRemovable: youngest)
    }
    return nil
  }
}
