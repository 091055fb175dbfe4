import CommitLog
import LogFormat
package import NIOCore
import ReplicaInterface
import ReplicatedState

/// A warning that finished jobs are filling the disk, because an earlier record of their partition has to stay.
package struct HeldSpace: Sendable {
  /// The warnings begin when such jobs take a twentieth as much as is free, which leaves most of the time to act.
  private static let freeBytesPerHeldByte: UInt64 = 20
  /// Only the largest partitions are named, because a status must stay short.
  private static let maximumWarnings = 5
  /// A partition is not named beside one that holds this many times as much.
  private static let negligibleRatio: UInt64 = 10

  package let name: PartitionName
  let jobs: HeldJobs

  package var queue: String { jobs.queue }
  package var bytes: UInt64 { jobs.bytes }

  /// - Parameter all: sorted with the largest first.
  static func worthAWarning(_ all: [HeldJobs], freeBytes: UInt64) -> [HeldJobs] {
    let total = all.reduce(0) { $0 + $1.bytes }
    guard let largest = all.first?.bytes, total > freeBytes / freeBytesPerHeldByte else { return [] }
    return all.prefix(maximumWarnings).filter { $0.bytes > largest / negligibleRatio }
  }

  var problem: String {
    let size = bytes < 10 << 20 ? "\(bytes >> 10) KiB" : "\(bytes >> 20) MiB"
    return "about \(size) of finished jobs cannot be deleted from partition \(name.index) of topic \"\(name.topic)\", "
      + "and will fill the disk, because \(cause)"
  }

  private var cause: String {
    let cause = "queue \(queue.debugDescription) has not finished the job at offset \(jobs.offset)"
    guard let state = jobs.state else { return "\(cause): start or add workers, or delete the queue" }
    guard state.deliveries == 0, state.backoffMilliseconds > 0 else {
      return "\(cause): see it with 'logctl queues jobs', and have a worker accept or reject it"
    }
    return "\(cause), which waits for its time: produce it again to a separate queue for distant jobs, then run "
      + "'logctl topics trim \(name.topic) --partition \(name.index) --before \(jobs.offset.advanced(by: 1))'"
  }
}

extension Queues {
  /// Measures the held jobs for the status and for descriptions of queues, and logs each new warning. Call it on the
  /// event loop. Only a leader has warnings.
  package func reviewHeldSpace(with diskUsage: DiskUsage) -> EventLoopFuture<[HeldSpace]> {
    let environment = log.environment
    let survey = environment.eventLoop.makePromise(of: DiskSurvey?.self)
    if coordinator != nil, log.topics?.topicsByName.contains(where: \.settings.followsQueues) == true {
      diskUsage.measure { survey.succeed($0) }
    } else {
      survey.succeed(nil)
    }
    return survey.futureResult.flatMap { survey in
      environment.runComputing { () -> [HeldJobs] in
        guard let survey, let volume = survey.volume else { return [] }
        return HeldSpace.worthAWarning(survey.log.heldJobs(now: environment.time), freeBytes: volume.free)
      }
    }.map { [self] in coordinator?.warn(of: $0) ?? [] }
  }
}
