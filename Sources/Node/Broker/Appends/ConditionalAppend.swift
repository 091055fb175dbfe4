package import LogFormat
import ReplicatedState

/// A decoded request to append to partitions of any topics, and to commit a group's offsets, only if partitions end as expected.
package struct ConditionalAppend: Equatable, Sendable {
  /// A refusal has the end of each in gRPC's trailers, of which clients accept 8 KiB.
  package static let maximumConditions = 128
  /// The most partitions, and the most offsets, in a request: enough for the largest topic. Each costs a lookup on the
  /// event loop.
  package static let maximumPartitions = TopicTable.maximumPartitionsOfTopic

  package struct Part: Equatable, Sendable {
    package var partition: PartitionName
    /// The offset that the partition's next record must get; nil: any.
    package var expectedEnd: Offset?
    /// Empty: the partition is only a condition.
    package var records: [TopicRecord]

    package init(_ partition: PartitionName, expectedEnd: Offset? = nil, records: [TopicRecord] = []) {
      (self.partition, self.expectedEnd, self.records) = (partition, expectedEnd, records)
    }
  }

  package var parts: [Part]
  package var commit: GroupCommit?

  package init(parts: [Part] = [], commit: GroupCommit? = nil) { (self.parts, self.commit) = (parts, commit) }

  /// The reason why the request is invalid regardless of the cluster's state, if any. Positions count from 0, as in the
  /// request.
  package var problem: String? {
    guard parts.count <= Self.maximumPartitions, commit?.offsets.count ?? 0 <= Self.maximumPartitions else {
      return "an append can name at most \(Self.maximumPartitions) partitions"
    }
    let conditions = parts.count { $0.expectedEnd != nil }
    guard conditions <= Self.maximumConditions else {
      return "\(conditions) partitions have an expected end, but the limit is \(Self.maximumConditions)"
    }
    var seen = Set<PartitionName>()
    for (position, part) in parts.enumerated() {
      if part.partition.topic == TopicName.log.rawValue {
        return "topic \"\(TopicName.log)\" does not support conditional appends; use another topic"
      }
      if part.records.isEmpty, part.expectedEnd == nil {
        return "partitions.\(position) has neither records nor an expected end"
      }
      guard seen.insert(part.partition).inserted else {
        return "partitions.\(position) repeats an earlier partition; name each once"
      }
    }
    if let commit { return commit.problem }
    return parts.allSatisfy(\.records.isEmpty) ? "there are no records; send at least one" : nil
  }
}
