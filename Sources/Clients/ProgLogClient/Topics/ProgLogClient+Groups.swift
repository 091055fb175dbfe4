package import ProgLogAPI
import SwiftProtobuf

/// A reader's place, kept by the cluster under a name: the offsets of a consumer group, which Kafka's clients and tools see, too.
///
/// ```swift
/// let offsets = try await client.committedOffsets(group: "billing", topic: "orders")
/// for try await batch in client.consume(topic: "orders", from: .earliest, continuing: offsets, follow: true).batches {
///   try await bill(batch)
///   try await client.commit(batch, group: "billing")
/// }
/// ```
///
/// Nothing divides partitions among readers: two that use one name for one partition overwrite each other's place. To share
/// the work, use ``withConsumer(group:topics:from:follow:limit:configuration:_:)``.
extension ProgLogClient {
  /// Where the group goes on in each partition for which it has committed an offset.
  ///
  /// - Throws: the errors of every call.
  public func committedOffsets(group: String, topic: String) async throws -> [Int: UInt64] {
    let offsets = try await self.groups(named: group).flatMap(\.offsets).filter { $0.topic == topic }
    return Dictionary(offsets.map { (Int($0.partition), $0.offset) }) { $1 }
  }

  /// Keeps the offset of the next record that the group wants, by partition.
  ///
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `GROUP_NOT_EMPTY` while the group has members, and the
  ///   errors of every call.
  public func commit(_ offsets: [Int: UInt64], group: String, topic: String) async throws {
    let request = Proglog_Admin_V1_CommitOffsetsRequest.with {
      ($0.group, $0.topic) = (group, topic)
      // No topic has such a partition, so the server refuses it.
      $0.offsets = Dictionary(offsets.map { (UInt32(exactly: $0) ?? .max, $1) }) { $1 }
    }
    _ = try await self.routed(.leader, appends: 0) { node, options in
      try await node.groups.commitOffsets(request, options: options)
    }
  }

  /// Lets the group go on after these records.
  ///
  /// - Throws: the same as ``commit(_:group:topic:)``.
  public func commit(_ records: [ConsumedRecord], group: String) async throws {
    for (topic, records) in Dictionary(grouping: records, by: \.topic) {
      try await self.commit(
        Dictionary(records.map { ($0.partition, $0.offset + 1) }, uniquingKeysWith: max), group: group, topic: topic)
    }
  }

  /// - Parameter name: nil: all that this client may use.
  package func groups(named name: String? = nil) async throws -> [Proglog_Admin_V1_Group] {
    let request = Proglog_Admin_V1_ListGroupsRequest.with { if let name { $0.name = name } }
    return try await self.routed(.leader) { node, options in
      try await node.groups.listGroups(request, options: options).groups
    }
  }

  package func deleteGroup(_ name: String) async throws {
    let request = Proglog_Admin_V1_DeleteGroupRequest.with { $0.name = name }
    _ = try await self.routed(.leader, appends: 0) { node, options in
      try await node.groups.deleteGroup(request, options: options)
    }
  }
}
