import LogFormat
import PlantedFaults
import RegistryCore
import ReplicaInterface
package import ReplicatedState

/// A change of topics that an administrator asks for.
package struct TopicOperation: Sendable {
  let change: TopicChange
  /// For the administration log.
  let text: String

  package static func create(_ name: TopicName, id: TopicID, partitions: Int, settings: TopicSettings) -> Self {
    Self(
      change: .create(id: id, name: name, partitions: partitions, settings: settings),
      text: "create topic \(name) with \(partitions) partition\(partitions == 1 ? "" : "s")")
  }

  /// Returns an operation that alters a topic. A nil argument leaves that property unchanged.
  package static func alter(_ topic: Topic, partitions: Int?, settings: TopicSettings?) -> Self {
    Self(change: .alter(id: topic.id, partitions: partitions, settings: settings), text: "change topic \(topic.name)")
  }

  package static func grow(_ topic: Topic, to partitions: Int) -> Self {
    Self(
      change: .alter(id: topic.id, partitions: partitions, settings: nil),
      text: "change topic \(topic.name) to \(partitions) partitions")
  }

  package static func configure(_ topic: Topic, _ settings: TopicSettings) -> Self {
    Self(
      change: .alter(id: topic.id, partitions: nil, settings: settings), text: "change settings of topic \(topic.name)")
  }

  /// On a full disk, the leader makes it final.
  package static func delete(_ topic: Topic) -> Self {
    Self(change: .softDelete(id: topic.id), text: deletionText(topic.name))
  }

  static func deletionText(_ name: TopicName) -> String { "delete topic \(name)" }

  /// Returns the change with ``TopicSettings/succeeding(_:)`` applied to its settings.
  func change(after table: TopicTable) -> TopicChange {
    if PlantedSpaceFault.unlimitedAgeKeepsJobs.isPlanted { return change }
    return switch change {
    case .create(let id, let name, let partitions, let settings):
      .create(
        id: id, name: name, partitions: partitions, settings: settings.succeeding(table.topic(named: name)?.settings))
    case .alter(let id, let partitions, let settings?):
      table.topic(id).map { .alter(id: id, partitions: partitions, settings: settings.succeeding($0.settings)) }
        ?? change
    default: change
    }
  }

  /// Whether the topics and the limits allow it.
  func check(in table: TopicTable, _ gate: Gate, _ limits: ProducerBatch.Limits) throws(BrokerError) {
    if case .refused(let refusal) = table.verdict(on: change) { throw .topic(refusal) }
    try checkLimits(in: table, gate, limits)
  }

  /// The check of content that the operation begins or changes, and the topic before it, if there is one.
  func newContentCheck(in table: TopicTable) -> (check: ContentCheck, before: Topic?)? {
    switch change {
    case .create(_, let name, _, let settings) where table.topic(named: name) == nil:
      return ContentCheck(topic: name.rawValue, settings).map { ($0, nil) }
    case .alter(let id, _, let settings?):
      guard let topic = table.topic(id), let check = ContentCheck(topic: topic.name.rawValue, settings),
        check != ContentCheck(topic: topic.name.rawValue, topic.settings)
      else { return nil }
      return (check, topic)
    default: return nil
    }
  }

  /// A topic keeps the name and the `max.message.bytes` that it has, though they would be refused today.
  func checkLimits(in table: TopicTable, _ gate: Gate, _ limits: ProducerBatch.Limits) throws(BrokerError) {
    var newBatchLimit: UInt64?
    switch change {
    case .create(_, let name, _, let settings) where table.topic(named: name) == nil:
      try ReservedTopic.refuse(name.rawValue)
      newBatchLimit = settings.maximumBatchBytes
    case .undelete(let id, let name) where !table.deletedTopics.contains(where: { $0.id == id && $0.name == name }):
      try ReservedTopic.refuse(name.rawValue)
    case .alter(let id, _, let settings?)
    where settings.maximumBatchBytes != table.topic(id)?.settings.maximumBatchBytes:
      newBatchLimit = settings.maximumBatchBytes
    default: break
    }
    if let newBatchLimit, newBatchLimit > limits.largestTopicBatchBytes {
      throw .batchLimitTooHigh(newBatchLimit, maximum: limits.largestTopicBatchBytes)
    }
    do throws(UsageRefusal) { try gate.limiter?.check(change, in: table) } catch { throw .overLimit(error) }
  }
}
