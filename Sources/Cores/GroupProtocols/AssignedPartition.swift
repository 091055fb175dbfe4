import LogFormat
package import ReplicatedState

/// A partition as the members of an ``AssignedGroup`` know it. A topic that is created again has another ID, and so other partitions.
package struct AssignedPartition: Hashable {
  var topic: TopicID
  var index: Int32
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
  package func partitions(in assignment: ConsumerProtocol.Assignment) -> PartitionSet {
    PartitionSet(
      byTopic: assignment.compactMap { name, indices in shape(of: name).map { ($0.id, indices.map { Int32($0) }) } })
  }

  /// Without topics that were deleted.
  func named(_ partitions: PartitionSet) -> [(id: TopicID, name: String, indices: [Int32])] {
    partitions.byTopic.compactMap { id, indices in table.name(ofListed: id).map { (id, $0.rawValue, indices) } }
  }

  package func assignment(of partitions: PartitionSet) -> ConsumerProtocol.Assignment {
    Dictionary(uniqueKeysWithValues: named(partitions).map { ($0.name, $0.indices.map(Int.init)) })
  }
}
