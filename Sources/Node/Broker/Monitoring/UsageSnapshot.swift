import GroupProtocols
import KafkaProtocol
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// The tables of one moment, for work off the event loop. Let go of it soon: while it lives, writes copy what they change.
struct UsageSnapshot: Sendable {
  var time: Timestamp
  var topics: TopicTable
  var logExtent: LogExtent
  /// nil: this node does not lead.
  var groups: GroupTable?
  var activities: [String: GroupActivity] = [:]
  var counters: [PartitionNumber: TopicCounters] = [:]
  /// nil: this node does not lead.
  var queues: QueueSnapshot?

  /// With the records of open transactions. nil: the topic was deleted.
  func extent(of number: PartitionNumber) -> LogExtent? {
    guard number != .log else { return logExtent }
    guard topics.isLive(number), let partition = topics.partition(number) else { return nil }
    return LogExtent(start: partition.startOffset, end: partition.nextOffset)
  }

  func activity(of name: String) -> GroupActivity {
    if let known = activities[name] { return known }
    let stored = groups?.groups[name].flatMap { try? StoredGroup(decoding: $0.generation, now: .distantPast) }
    return stored.map { GroupActivity($0.group) } ?? GroupActivity()
  }

  /// - Parameter keptBytes: nil: not measured.
  func topicUsage(keptBytes: [PartitionNumber: UInt64]?) -> [UsageReport.Topic] {
    let created = topics.topicsByName.map(CatalogTopic.init).sorted { $0.partitions[0] < $1.partitions[0] }
    return ([.log] + created).map { topic in
      UsageReport.Topic(
        name: topic.name, traffic: counters[topic.partitions[0]]?.totals ?? TopicCounters.Totals(),
        keptBytes: keptBytes.map { bytes in topic.partitions.reduce(0) { $0 + (bytes[$1] ?? 0) } })
    }
  }
}

extension Broker {
  /// On the event loop. nil until this node knows what is committed.
  var usageSnapshot: UsageSnapshot? {
    let log = catalog.log
    guard let topics = log.topics, let logExtent = log.extent(of: .log, .readUncommitted) else { return nil }
    var snapshot = UsageSnapshot(time: environment.time, topics: topics, logExtent: logExtent)
    snapshot.counters = catalog.traffic.all
    snapshot.queues = queues.snapshot()
    if log.termAsLeader != nil { (snapshot.groups, snapshot.activities) = (log.groups, groups.coordinator.activities) }
    return snapshot
  }
}
