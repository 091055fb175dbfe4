package import LogFormat

/// The topics that are copies of another cluster's. It follows from the entries alone, like the other tables.
package struct MirrorTable: Hashable, Sendable {
  /// A promoted topic stays until it is deleted, so that a producer that goes on at the source can be noticed.
  package internal(set) var topics: [TopicID: MirroredTopic] = [:]
  /// The last entry with copied batches, and the last promotion. Merges are planned by them.
  package var lastCopy = LogIndex(0)
  package var lastPromotion = LogIndex(0)

  package init() {}

  /// The mirror that alone may write to the topic; nil: the topic is open.
  package func owner(of topic: TopicID) -> String? {
    topics[topic].flatMap { $0.isPromoted ? nil : $0.source.mirror }
  }

  /// Why nobody else may write to the partition or change its topic; nil: they may.
  package func refusal(toWrite partition: PartitionNumber, in table: TopicTable) -> String? {
    topics.isEmpty ? nil : table.topic(of: partition).flatMap(refusal(toChange:))
  }

  /// A closed topic can be deleted, and brought back.
  package func refusal(of change: TopicChange, in table: TopicTable) -> String? {
    switch change {
    case .alter(let id, _, _): table.topic(id).flatMap(refusal(toChange:))
    case .moveStarts(_, _, let starts): starts.keys.sorted().lazy.compactMap { refusal(toWrite: $0, in: table) }.first
    case .create, .delete, .softDelete, .undelete: nil
    }
  }

  private func refusal(toChange topic: Topic) -> String? {
    owner(of: topic.id).map {
      "topic \"\(topic.name)\" is being copied from another cluster: write and change it there, or open it with "
        + "'logctl mirror promote \($0)'"
    }
  }

  /// nil: nothing was copied to it.
  package func partition(_ number: PartitionNumber, in table: TopicTable) -> MirroredPartition? {
    guard !topics.isEmpty, let topic = table.topic(of: number), let mirrored = topics[topic.id] else { return nil }
    let index = topic.partitions.sortedIndex { $0 < number }
    return index < mirrored.partitions.count ? mirrored.partitions[index] : nil
  }

  /// A change that does not fit what is there changes nothing.
  package mutating func apply(_ change: MirrorChange, of entry: RecordBatch, to table: inout TopicTable) {
    switch change {
    case .declare(let id, let source):
      guard let topic = table.topic(id), topics[id]?.isPromoted != true else { return }
      var mirrored = topics[id] ?? MirroredTopic(source: source)
      mirrored.source = source
      mirrored.partitions += repeatElement(
        MirroredPartition(), count: topic.partitions.count - mirrored.partitions.count)
      topics[id] = mirrored
    case .advance(let id, let index, let start, let progress):
      guard owner(of: id) != nil, topics[id]?.partitions.indices.contains(index) == true, let topic = table.topic(id)
      else { return }
      topics[id]?.partitions[index] = progress
      table.skip(topic.partitions[index], to: start)
    case .promote(let id):
      guard owner(of: id) != nil, let topic = table.topic(id), var mirrored = topics[id] else { return }
      for (index, end) in zip(mirrored.partitions.indices, table.nextOffsets(of: Array(topic.partitions))) {
        mirrored.partitions[index].promotedEnd = end
      }
      mirrored.isPromoted = true
      topics[id] = mirrored
      lastPromotion = entry.index
    }
  }

  package mutating func removeDeleted(from table: TopicTable) {
    topics = topics.filter { table.topicIndex(of: $0.key) != nil }
  }
}

/// A change of a mirrored topic, as an entry of the log has it.
package enum MirrorChange: Hashable, Sendable {
  /// Follows the change that creates or alters the topic.
  case declare(TopicID, MirrorSource)
  /// The partition starts at `start` unless it starts later, and ends there unless it ends later.
  case advance(TopicID, index: Int, start: Offset, MirroredPartition)
  case promote(TopicID)
}

extension TopicTable {
  fileprivate mutating func skip(_ number: PartitionNumber, to start: Offset) {
    guard let index = rowIndex(of: number) else { return }
    var row = rows[index]
    row.partition.startOffset = max(row.partition.startOffset, start)
    row.partition.nextOffset = max(row.partition.nextOffset, start)
    rows[index] = row
  }
}
