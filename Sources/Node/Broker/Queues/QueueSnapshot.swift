import CommitLog
package import GroupProtocols
package import LogFormat
import ReplicaInterface
package import ReplicatedState
import Synchronization

/// The state of a queue, for people and for metrics.
package struct QueueReport: Sendable {
  /// The part of a partition's state that only the leader's memory has.
  package struct Activity: Sendable {
    package var locked = 0
    package var inBackoff = 0
    /// The records that wait for their dead letters.
    package var retired = 0
    /// The reason why records are not delivered or dead letters are not written, with the remedy.
    package var problem: String?
  }

  package struct Partition: Sendable {
    package var number: PartitionNumber
    package var name: PartitionName
    /// The first unfinished offset, and the partition's end.
    package var start: Offset
    package var end: Offset
    /// All unfinished records: Kafka's lag. Markers and holes count until the queue has reached them.
    package var unfinished: Int
    package var totals: QueueProgress.Totals
    package var activity: Activity
    /// The estimated age of the first unfinished record. It is zero if there is none, and nil while it is not known.
    package var oldestAge: Duration?
    var heldSpace: HeldSpace?

    /// The reason why the partition is blocked, or else why it keeps finished jobs.
    package var problem: String? { activity.problem ?? heldSpace?.problem(namingGroups: false) }

    /// The records that wait for a worker, their delay or their key.
    package var waiting: Int { max(0, unfinished - activity.locked - activity.inBackoff - activity.retired) }
  }

  package var name: String
  package var settings: GroupSettings
  /// They are sorted by topic and index. Deleted topics are left out.
  package var partitions: [Partition]
  /// The number of Kafka's share consumers. Workers of the other protocols are not members.
  package var members = 0
}

/// The queues of one moment, for work off the event loop. It checks no rights. Let go of it soon: while it lives, writes copy
/// what they change.
package struct QueueSnapshot: Sendable {
  package let table: QueueTable
  fileprivate let topics: TopicTable
  fileprivate let logExtent: LogExtent
  fileprivate let time: Timestamp
  fileprivate let ages: (any QueueAges)?
  fileprivate var activities: [ExactText: [PartitionNumber: QueueReport.Activity]] = [:]
  fileprivate var members: [ExactText: Int] = [:]
  fileprivate var heldSpace: [PartitionNumber: HeldSpace] = [:]

  /// The names of the queues, sorted.
  package var names: [String] { table.groups.filter(\.value.isQueue).map(\.key).sorted().map(\.text) }

  /// Returns nil if there is no such queue.
  package func report(of name: String) -> QueueReport? {
    guard let group = table[name], group.isQueue else { return nil }
    var report = QueueReport(name: name, settings: GroupSettings(group.settings), partitions: [])
    report.members = members[ExactText(name)] ?? 0
    let activities = activities[ExactText(name)]
    for topic in topics.names(of: group.partitions.keys).compactMap({ topics.catalogTopic(named: $0.topic.rawValue) }) {
      for (index, number) in topic.partitions.enumerated() {
        let extent = topics.partition(number).map { LogExtent(start: $0.startOffset, end: $0.nextOffset) } ?? logExtent
        // A partition that was added to the topic has no progress until a worker asks for it.
        let progress = group.partitions[number] ?? QueueProgress(start: extent.start)
        // Removed records are unfinished until the leader has counted them as expired. It does not count a mirror's.
        let next = min(progress.isCopied ? max(progress.next, extent.start) : progress.next, extent.end)
        report.partitions.append(
          QueueReport.Partition(
            number: number, name: PartitionName(topic: topic.name.rawValue, index: index),
            start: max(progress.start, extent.start), end: extent.end,
            unfinished: progress.unfinished.recordCount + (next..<extent.end).length, totals: progress.totals,
            activity: activities?[number] ?? QueueReport.Activity(locked: progress.storedLockCount),
            heldSpace: heldSpace[number].flatMap { $0.queue == name ? $0 : nil }))
      }
    }
    return report.dated(by: ages, at: time)
  }
}

extension QueueProgress {
  /// A new leader may be asked before it has loaded the partition and its locks.
  fileprivate var storedLockCount: Int {
    unfinished.reduce(0) { $0 + ($1.state.holder == nil ? 0 : $1.offsets.length) }
  }
}

extension Queues {
  /// Returns nil unless this node leads. For an answer that has all acknowledged changes, confirm the leader's end first.
  ///
  /// - Parameter names: the queues whose reports will be asked for; nil: all.
  package func snapshot(of names: [String]? = nil) -> QueueSnapshot? {
    guard log.termAsLeader != nil, let table = log.committed(QueueTable.self), let topics = log.topics,
      let logExtent = log.extent(of: .log, .readUncommitted)
    else { return nil }
    var snapshot = QueueSnapshot(
      table: table, topics: topics, logExtent: logExtent, time: log.environment.time, ages: ages.withLock { $0 })
    snapshot.heldSpace = coordinator?.heldSpace ?? [:]
    let active = coordinator?.queues ?? [:]
    for queue in names?.compactMap({ active[ExactText($0)] }) ?? Array(active.values) {
      if !queue.members.isEmpty { snapshot.members[ExactText(queue.name)] = queue.members.count }
      guard !queue.partitions.isEmpty else { continue }
      snapshot.activities[ExactText(queue.name)] = queue.partitions.mapValues {
        QueueReport.Activity(
          locked: $0.core.lockedCount, inBackoff: $0.core.backoffCount, retired: $0.core.retired.recordCount,
          problem: $0.problem)
      }
    }
    return snapshot
  }
}
