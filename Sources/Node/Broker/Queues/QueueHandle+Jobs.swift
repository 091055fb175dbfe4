package import GroupProtocols
import LogFormat
import ReplicaInterface
import ReplicatedState

/// The locked jobs of a queue, and then those that wait for a retry or a dead letter.
package struct JobList: Sendable {
  package var jobs: [(partition: PartitionName, job: OpenJob)] = []
  package var hasMore = false
}

/// Looks into a queue and empties it, while its workers go on.
extension QueueHandle {
  private static let usualListedJobs = 100
  /// The list is made on the event loop.
  private static let mostListedJobs = 10_000

  /// Leaves out the topics that the caller may not see.
  ///
  /// - Parameter limit: the most jobs of each of the two kinds; 0: a hundred.
  package func jobs(limit: Int) throws(BrokerError) -> JobList {
    try requireQueue()
    let limit = limit == 0 ? Self.usualListedJobs : min(limit, Self.mostListedJobs)
    var locked = JobList().jobs
    var retrying = JobList().jobs
    for topic in topics where gate.allows(.seeOffsets, on: topic.name.rawValue, to: caller) {
      for number in topic.partitions {
        guard let progress = coordinator.stored(name)?.partitions[number], !progress.unfinished.isEmpty,
          let partition = partition(number)
        else { continue }
        let core = partition.core
        locked += core.lockedJobs(limit: limit + 1 - locked.count, at: partition.now).map { (partition.name, $0) }
        retrying += core.retryingJobs(in: progress, limit: limit + 1 - retrying.count, at: log.queueClock).map {
          (partition.name, $0)
        }
      }
    }
    return JobList(
      jobs: Array(locked.prefix(limit) + retrying.prefix(limit)), hasMore: max(locked.count, retrying.count) > limit)
  }

  /// Drops the jobs that wait for a worker or a retry.
  ///
  /// - Parameter completion: gets the number of offsets that were dropped.
  package func purge(completion: @escaping (Result<UInt64, BrokerError>) -> Void) {
    var dropped: UInt64 = 0
    let finish: Completion = { completion($0.map { .failure($0) } ?? .success(dropped)) }
    submit(auditing: "purge queue \(name)", finish) { () throws(BrokerError) in
      try queues.groups.permit(name, to: caller, right: .deleteGroup)
      try requireQueue()
      for topic in topics { try gate.permit(.readTopic, on: topic.name.rawValue, to: caller) }
      var operations: [QueueChange.Operation] = []
      for number in topics.flatMap(\.partitions) {
        guard let extent = log.extent(of: number, settings.readsCommitted ? .readCommitted : .readUncommitted) else {
          continue
        }
        let known = coordinator.stored(name)?.partitions[number]
        var progress = known ?? QueueProgress(start: extent.start)
        let steps = progress.purging(before: max(extent.end, progress.next))
        guard !steps.isEmpty else { continue }
        if known == nil { operations.append(.start([number: extent.start], isCopied: false)) }
        operations.append(.advance(number, steps))
        let before = progress.totals.dropped
        for step in steps { progress.apply(step, at: log.environment.time) }
        dropped += progress.totals.dropped &- before
      }
      return operations
    }
  }
}
