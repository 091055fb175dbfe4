import KafkaProtocol
import NIOCore

/// The topics that exist for a whole run.
enum WorkloadTopic: String, CaseIterable {
  case log
  /// Gains partitions, and loses records to DeleteRecords.
  case orders
  /// Compacted.
  case prices
  /// Has a short retention.
  case events

  static let retention = TimeAmount.milliseconds(1200)
  static let tombstoneAge = TimeAmount.milliseconds(800)

  var initialPartitions: Int32 { self == .orders ? 2 : 1 }

  var settings: [ConfigEntry] {
    switch self {
    case .log: []
    case .orders: [ConfigEntry("retention.ms", -1), ConfigEntry("retention.bytes", -1)]
    case .prices:
      [
        .with { ($0.name, $0.value) = ("cleanup.policy", "compact") }, ConfigEntry("max.compaction.lag.ms", 200),
        ConfigEntry("delete.retention.ms", Self.tombstoneAge.milliseconds),
      ]
    case .events: [ConfigEntry("retention.ms", Self.retention.milliseconds)]
    }
  }
}

struct PartitionKey: Hashable, CustomStringConvertible {
  var topic: String
  var index: Int32

  var description: String { "\(topic)/\(index)" }
}

extension PartitionKey {
  init(_ topic: WorkloadTopic, _ index: Int32) { self.init(topic: topic.rawValue, index: index) }

  func belongs(to topic: WorkloadTopic) -> Bool { self.topic == topic.rawValue }

  /// The list of topics of a request for this partition alone.
  func listing<Partition>(_ partition: Partition) -> [TopicPartitions<Partition>] {
    [TopicPartitions(name: topic, partitions: [partition])]
  }
}

extension [PartitionKey] {
  /// The list of topics of a request, in the order in which they first appear.
  func listing<Partition>(_ partition: (PartitionKey) -> Partition) -> [TopicPartitions<Partition>] {
    var topics: [TopicPartitions<Partition>] = []
    for key in self {
      if let index = topics.firstIndex(where: { $0.name == key.topic }) {
        topics[index].partitions.append(partition(key))
      } else {
        topics += key.listing(partition(key))
      }
    }
    return topics
  }
}

extension ConfigEntry {
  init(_ name: String, _ value: Int64) { self = .with { ($0.name, $0.value) = (name, "\(value)") } }
}

extension TimeAmount {
  var milliseconds: Int64 { nanoseconds / 1_000_000 }
}
