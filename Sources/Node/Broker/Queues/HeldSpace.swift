import CommitLog
import GroupProtocols
import LogFormat
package import NIOCore
import ReplicaInterface
import ReplicatedState

/// Finished jobs that stay on the disk, and the reason.
package struct HeldSpace: Sendable {
  /// A reason for a warning in the cluster's status, and for an alert.
  enum Concern {
    case fillsDisk
    case pastErasureDeadline
  }

  /// The warnings begin when such jobs take a twentieth as much as is free, which leaves most of the time to act.
  private static let freeBytesPerHeldByte: UInt64 = 20
  /// Only the largest partitions are named, because a status must stay short.
  static let maximumWarnings = 5
  /// The age of a job is looked up in only so many partitions, the largest first, because each search reads the disk.
  fileprivate static let maximumSearches = 20
  /// A partition is not named beside one that holds this many times as much.
  private static let negligibleRatio: UInt64 = 10

  package let name: PartitionName
  let jobs: HeldJobs
  let concern: Concern?

  /// Returns nil if the jobs are not worth a word, as when they wait behind one that is running.
  init?(_ name: PartitionName, _ jobs: HeldJobs, concern: Concern?) {
    self.name = name
    self.jobs = jobs
    self.concern = concern
    guard concern == nil else { return }
    switch jobs.first.reason {
    case .deadLetter, .skipped, .notSentBack: if jobs.oldestWaiting == nil { return nil }
    case .unfinished, .unread, .unreviewed, .mayNotDelete: return nil
    }
  }

  package var queue: String { jobs.queue }
  /// It is never 0, which would silence the alert for jobs in object storage.
  package var bytes: UInt64 { max(1, jobs.bytes) }

  /// - Parameter all: sorted with the largest first.
  static func fillingDisk(_ all: [HeldJobs], freeBytes: UInt64) -> [HeldJobs] {
    let total = all.reduce(0) { $0 + $1.bytes }
    guard let largest = all.first?.bytes, total > freeBytes / freeBytesPerHeldByte else { return [] }
    return all.prefix(maximumWarnings).filter { $0.bytes > largest / negligibleRatio }
  }

  /// - Parameter namingGroups: False for a reader who may only be allowed to see the queue.
  func problem(namingGroups: Bool) -> String {
    let size = bytes < 10 << 20 ? "\(max(1, bytes >> 10)) KiB" : "\(bytes >> 20) MiB"
    let consequence =
      switch concern {
      case .fillsDisk: "and will fill the disk, "
      case .pastErasureDeadline: "and are older than the deadline for erasure, "
      case nil: ""
      }
    return "about \(size) of finished jobs cannot be deleted from partition \(name.index) of topic \"\(name.topic)\", "
      + "\(consequence)because \(cause(namingGroups: namingGroups))"
  }

  private func cause(namingGroups: Bool) -> String {
    if jobs.isKeptForever { return RetentionExplanation.unlimitedAge(of: name.topic) }
    let subject = "queue \(queue.debugDescription)"
    let offset = jobs.first.offset
    switch jobs.first.reason {
    case .unfinished: return "\(subject) has not finished the job at offset \(offset)\(remedyForUnfinished)"
    case .deadLetter:
      return "the job at offset \(offset) is a dead letter of \(subject): "
        + "send it back with 'logctl queues redrive', or trim the dead-letter topic that has it. If the queue had another one then, "
        + "set that again first"
    case .unread(let group):
      let reader = namingGroups ? "group \(group.debugDescription)" : "a group that 'logctl cluster status' names"
      return "\(reader) has not read offset \(offset): start its consumers, or delete the group"
    case .skipped(_, let end):
      return "\(subject) has skipped records from offset \(offset): "
        + "delete them with \(trim(before: end)), or reset the queue, which also repeats all later jobs"
    case .notSentBack:
      return "no redrive has sent back the dead letter at offset \(offset): "
        + "redrive its queue as a user who may trim this topic, or delete it with \(trim(before: offset.advanced(by: 1)))"
    case .unreviewed: return "the leader has yet to read the dead letters of \(subject): see its log"
    case .mayNotDelete:
      return "\(subject) may not delete there: "
        + "have a user who may trim the topic run 'logctl queues alter --delete-finished' on the queue"
    }
  }

  private var remedyForUnfinished: String {
    if queue.hasSuffix(GroupSettings.redriveQueue(of: "")) { return ": run 'logctl queues redrive' for its queue" }
    guard let state = jobs.state else { return ": start or add workers, or delete the queue" }
    guard state.deliveries == 0, state.backoffMilliseconds > 0 else {
      return ": see it with 'logctl queues jobs', and have a worker finish it"
    }
    return ", which waits for its time: produce it again to a separate queue for distant jobs, then run "
      + trim(before: jobs.first.offset.advanced(by: 1))
  }

  private func trim(before end: Offset) -> String {
    "'logctl topics trim \(name.topic) --partition \(name.index) --before \(end)'"
  }
}

extension Queues {
  /// Measures the held jobs for the status and for descriptions of queues, and logs each new warning. Call it on the
  /// event loop. Only a leader has warnings.
  package func reviewHeldSpace(with diskUsage: DiskUsage, erasureDeadline: Duration?) -> EventLoopFuture<[HeldSpace]> {
    let environment = log.environment
    let survey = environment.eventLoop.makePromise(of: DiskSurvey?.self)
    if coordinator != nil, log.topics?.topicsByName.contains(where: \.settings.followsQueues) == true {
      diskUsage.measure { survey.succeed($0) }
    } else {
      survey.succeed(nil)
    }
    return survey.futureResult.flatMap { [self] survey in
      let freeBytes = survey?.volume?.free ?? .max
      return environment.runComputing { survey?.log.heldJobs(now: environment.time) ?? [] }.flatMap { [self] held in
        findOverdue(among: coordinator?.stuck(among: held) ?? [], deadline: erasureDeadline).map { [self] overdue in
          coordinator?.warn(of: held, freeBytes: freeBytes, overdue: overdue) ?? []
        }
      }
    }
  }

  /// Returns the partitions with a finished job that has waited for longer than the deadline.
  private func findOverdue(among held: [HeldJobs], deadline: Duration?) -> EventLoopFuture<Set<PartitionNumber>> {
    var overdue = Set<PartitionNumber>()
    var searches: [EventLoopFuture<PartitionNumber?>] = []
    for jobs in held {
      guard let deadline, let job = jobs.oldestWaiting else { continue }
      let latest = job.youngestRemovable.advanced(by: .zero - deadline)
      if job.appended.upperBound < latest {
        overdue.insert(jobs.partition)
      } else if job.appended.lowerBound < latest, searches.count < HeldSpace.maximumSearches {
        // The last segment of a quiet cluster spans months.
        let found = catalog.partition(jobs.partition, .readUncommitted).offset(at: latest)
        searches.append(found.map { job.offset < $0 ? jobs.partition : nil }.recover { _ in nil })
      }
    }
    return EventLoopFuture.whenAllSucceed(searches, on: log.environment.eventLoop).map { [overdue] in
      overdue.union($0.compactMap(\.self))
    }
  }
}
