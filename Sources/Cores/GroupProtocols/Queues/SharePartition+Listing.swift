package import LogFormat
package import NIOCore
package import ReplicatedState

/// An unfinished record that a queue has begun with.
package struct OpenJob: Equatable, Sendable {
  package enum State: String, Sendable {
    case locked
    /// It waits for a retry, or for its own time.
    case retrying
    /// It waits for its dead letter.
    case retired
  }

  package var offset: Offset
  package var state: State
  package var deliveries: Int
  /// The time until its lock or its backoff ends.
  package var remaining: TimeAmount

  fileprivate static func each(
    of offsets: Range<Offset>, _ state: State, deliveries: UInt16, remaining: TimeAmount
  ) -> [OpenJob] {
    (0..<offsets.length).map {
      OpenJob(
        offset: offsets.lowerBound.advanced(by: $0), state: state, deliveries: Int(deliveries), remaining: remaining)
    }
  }
}

/// Both lists begin with the lowest offsets.
extension SharePartition {
  package func lockedJobs(limit: Int, at now: NIODeadline) -> [OpenJob] {
    var jobs: [OpenJob] = []
    for lock in limit > 0 ? locks.sorted : [] {
      let remaining = lock.deadline == .distantFuture ? settings.lockDuration : max(.zero, lock.deadline - now)
      jobs += OpenJob.each(
        of: lock.offsets.limited(to: limit - jobs.count), .locked, deliveries: lock.deliveries, remaining: remaining)
    }
    return jobs
  }

  /// It reads the table, because the backoffs in memory are in no order.
  package func retryingJobs(in progress: QueueProgress, limit: Int, at clock: QueueClock) -> [OpenJob] {
    guard limit > 0 else { return [] }
    var unlocked = progress.unfinished
    for lock in locks.sorted { unlocked.remove(lock.offsets) }
    var jobs: [OpenJob] = []
    for range in unlocked where range.state != .init() && range.state.holder == nil {
      jobs += OpenJob.each(
        of: range.offsets.limited(to: limit - jobs.count), range.state.retirement == nil ? .retrying : .retired,
        deliveries: range.state.deliveries, remaining: clock.rest(of: range.state))
      if jobs.count == limit { break }
    }
    return jobs
  }
}
