package import KafkaProtocol

extension AssignedGroup {
  package func description(named name: String, _ topics: GroupTopics) -> ConsumerGroupDescribeRequest.Group {
    func describe(_ partitions: PartitionSet) -> ConsumerGroupDescribeRequest.Assignment {
      let topics = topics.named(partitions).map { id, name, indices in
        ConsumerGroupDescribeRequest.Topic.with {
          ($0.id, $0.name, $0.partitions) = (KafkaID(id), name, indices.map { Number($0) })
        }
      }
      return .with { $0.topics = topics }
    }
    var group = ConsumerGroupDescribeRequest.Group()
    (group.name, group.state, group.assignor) = (name, state, assignor)
    (group.epoch, group.targetEpoch) = (header.epoch, header.targetEpoch)
    group.members = members.sorted { $0.key < $1.key }.map { id, member in
      .with {
        ($0.id, $0.instance, $0.rack, $0.epoch) = (id, member.instance, member.rack, member.epoch)
        ($0.client, $0.host, $0.type) = (member.client, member.host, member.classicProtocol == nil ? 1 : 0)
        ($0.topics, $0.pattern) = (
          member.subscription.topics.sorted().map { Text($0) }, member.subscription.pattern ?? ""
        )
        // Until it has released a partition, tools show it as the one that reads it.
        ($0.assignment, $0.target) = (describe(member.owned), describe(targets[id] ?? []))
      }
    }
    return group
  }
}
