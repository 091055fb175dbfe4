import Algorithms
import Broker
import KafkaProtocol
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState

extension KafkaHandlers {
  /// The Raft log stands in for Kafka's metadata log, and its indexes for offsets.
  func describeQuorum(_ request: DescribeQuorumRequest, _ call: KafkaCall) {
    if let refusal = refusal(of: .seeReplicas, call) {
      return call.answer(DescribeQuorumRequest.self, .with { $0.refuse(refusal) })
    }
    broker.catalog.confirmEnd { [self] unconfirmed in
      let (status, cluster) = (broker.cluster.nodeStatus, cluster(for: call))
      var quorum = DescribeQuorumRequest.PartitionResult()
      if unconfirmed == nil, status.raft.role.role == .leader {
        // The quorum has all members, also for a client that sees one broker.
        quorum = KafkaCluster(status, addresses: [:]).quorum(status)
      } else {
        quorum.refuse(KafkaFailure(.notLeaderOrFollower, "only the leader knows how far the members are"))
      }
      var response = DescribeQuorumRequest.Response()
      response.topics = request.topics.uniqued(on: \.name).map { topic in
        TopicPartitions(name: topic.name, partitions: topic.partitions.uniqued(on: \.index)).map { wanted in
          if topic.name == DescribeQuorumRequest.topic, wanted.index == 0 { return quorum }
          return DescribeQuorumRequest.PartitionResult.with {
            ($0.index, $0.error) = (wanted.index, .unknownTopicOrPartition)
          }
        }
      }
      let hasQuorum = response.topics.contains { $0.partitions.contains { $0.error != .unknownTopicOrPartition } }
      response.nodes = (hasQuorum ? cluster.brokers : []).map { broker in
        var (node, listener) = (DescribeQuorumRequest.Node(), DescribeQuorumRequest.Listener())
        listener.name = call.session.security.protocolName
        listener.host = broker.host
        listener.port = UInt16(clamping: broker.port)
        (node.id, node.listeners) = (broker.id, [listener])
        return node
      }
      call.answer(DescribeQuorumRequest.self, response)
    }
  }
}

extension KafkaCluster {
  /// - Parameter status: of the leader.
  func quorum(_ status: NodeStatus) -> DescribeQuorumRequest.PartitionResult {
    var result = DescribeQuorumRequest.PartitionResult()
    (result.leaderEpoch, result.highWatermark) = (term, Int64(clamping: status.raft.commitIndex.rawValue))
    for (member, number) in zip(status.configuration?.members ?? [], replicas) {
      let leads = member.peer == status.peer
      let last = leads ? status.raft.lastIndex : status.raft.followers.first { $0.peer == member.peer }?.match
      var state = DescribeQuorumRequest.ReplicaState()
      (state.id, state.endOffset) = (number, last.map { Int64(clamping: $0.rawValue) } ?? -1)
      state.directoryID = KafkaID(high: member.peer.incarnation.high, low: member.peer.incarnation.low)
      if leads { result.leader = number }
      if member.role == .voter { result.voters.append(state) } else { result.observers.append(state) }
    }
    return result
  }
}
