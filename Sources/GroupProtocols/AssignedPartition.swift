import KafkaProtocol
import LogFormat
package import ReplicatedState

/// A partition as the members of an ``AssignedGroup`` know it. A topic that is created again has another ID, and so other partitions.
package struct AssignedPartition: Hashable, Comparable {
  var topic: TopicID
  var index: Int32

  package static func < (left: Self, right: Self) -> Bool { (left.topic, left.index) < (right.topic, right.index) }
}

extension Sequence<AssignedPartition> {
  /// In order.
  var byTopic: [(topic: TopicID, indices: [Int32])] {
    Dictionary(grouping: self, by: \.topic).map { ($0, $1.map(\.index).sorted()) }.sorted { $0.topic < $1.topic }
  }

  var asHeartbeatTopics: [ConsumerGroupHeartbeatRequest.Topic] {
    byTopic.map { topic, indices in .with { ($0.id, $0.partitions) = (KafkaID(topic), indices.map { Number($0) }) } }
  }
}

extension Set<AssignedPartition> {
  init(_ topics: [ConsumerGroupHeartbeatRequest.Topic]) {
    self.init(
      topics.lazy.flatMap { topic in topic.partitions.map { Element(topic: TopicID(topic.id), index: $0.value) } })
  }
}

/// The topics that a group's members can read, `log` included.
package struct GroupTopics {
  let table: TopicTable

  package init(table: TopicTable) {
    self.table = table
  }

  /// nil: there is no such topic.
  func shape(of name: String) -> (id: TopicID, partitions: Int)? {
    table.catalogTopic(named: name).map { ($0.listedID, $0.partitions.count) }
  }

  /// Without topics that do not exist.
  package func partitions(in assignment: ConsumerProtocol.Assignment) -> Set<AssignedPartition> {
    Set(
      assignment.flatMap { name, indices in
        shape(of: name).map { id, _ in indices.map { AssignedPartition(topic: id, index: Int32($0)) } } ?? []
      })
  }

  /// Without topics that were deleted.
  func named(_ partitions: some Sequence<AssignedPartition>) -> [(id: TopicID, name: String, indices: [Int32])] {
    partitions.byTopic.compactMap { id, indices in table.name(ofListed: id).map { (id, $0.rawValue, indices) } }
  }

  package func assignment(of partitions: some Sequence<AssignedPartition>) -> ConsumerProtocol.Assignment {
    Dictionary(uniqueKeysWithValues: named(partitions).map { ($0.name, $0.indices.map(Int.init)) })
  }
}
