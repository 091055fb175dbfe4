import Authorization
import GroupProtocols
import LogFormat

extension GroupAdmin {
  /// The partitions that each member reads, of the topics that the caller may read.
  ///
  /// Empty during a rebalance, and for members that are not consumers: only their clients know what their assignments mean.
  package func assignments(in name: String) throws(BrokerError) -> [(member: String, partition: PartitionName)] {
    guard let group = try describe(name), group.protocolType == ConsumerProtocol.type else { return [] }
    return group.members.flatMap { member in
      ConsumerProtocol.assignment(in: member.assignment).sorted { $0.key < $1.key }
        .filter { groups.gate.allows(.seeOffsets, on: $0.key, to: caller) }
        .flatMap { topic, indices in indices.map { (member.id, PartitionName(topic: topic, index: $0)) } }
    }
  }
}
