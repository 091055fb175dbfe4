package import LogFormat
package import ReplicaInterface
import ReplicatedState

/// How far groups had read at one moment, as a caller sees it. From any thread.
package struct GroupProgress: Sendable {
  package struct Position: Sendable {
    package let partition: PartitionName
    package let offset: Offset
    /// The partition's readable offsets.
    package let extent: LogExtent
  }

  let topics: CatalogView
  let groups: GroupTable
  let transactions: TransactionTable
  let logExtent: LogExtent?
  let caller: Caller

  /// In the topics that the caller may read, in order.
  package func positions(of group: String) -> [Position] {
    guard topics.gate.allows(.seeGroup, on: group, to: caller) else { return [] }
    let committed = groups.groups[group]?.offsets ?? [:]
    let shown = topics.table.names(of: committed.keys).filter {
      topics.gate.allows(.seeOffsets, on: $0.topic.rawValue, to: caller)
    }
    return shown.flatMap { topic, partitions in
      partitions.compactMap { index, number in
        guard let offset = committed[number].flatMap({ UInt64(exactly: $0.offset) }), let extent = extent(of: number)
        else { return nil }
        return Position(
          partition: PartitionName(topic: topic.rawValue, index: index), offset: Offset(offset), extent: extent)
      }
    }
  }

  private func extent(of number: PartitionNumber) -> LogExtent? {
    guard number != .log else { return logExtent }
    return topics.table.livePartition(number).map {
      LogExtent(start: $0.startOffset, end: transactions.stableEnd(of: $0))
    }
  }
}
