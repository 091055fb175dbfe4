import Authorization
import CommitLog
import KafkaProtocol
import NIOCore
import Raft

/// Requests about where partitions are. Every member has all of them and one leads them all, so there is nothing to move or to elect.
extension KafkaHandlers {
  /// A valid assignment is accepted without effect, as a replication factor is. Terraform's provider deletes a topic and creates it again
  /// if it finds another replication factor and the broker lacks this request.
  func alterReassignments(_ request: AlterPartitionReassignmentsRequest, _ call: KafkaCall) {
    awaitTopics(request.topics.map(\.name)) { [self] unconfirmed in
      let cluster = cluster(for: call)
      var response = AlterPartitionReassignmentsRequest.Response()
      response.allowsReplicationFactorChange = request.allowsReplicationFactorChange
      response.topics = request.topics.map { topic in
        topic.map { wanted in
          administer(wanted.index, of: topic.name, call, unconfirmed: unconfirmed) {
            cluster.refusal(
              ofReplicas: wanted.replicas?.map(\.value), keepingCount: !request.allowsReplicationFactorChange)
          }
        }
      }
      call.answer(AlterPartitionReassignmentsRequest.self, response)
    }
  }

  func listReassignments(_ request: ListPartitionReassignmentsRequest, _ call: KafkaCall) {
    call.answer(ListPartitionReassignmentsRequest.self, .init())
  }

  /// A request for all partitions gets those that needed an election: none.
  func electLeaders(_ request: ElectLeadersRequest, _ call: KafkaCall) {
    let notNeeded = KafkaFailure(
      .electionNotNeeded, "one member leads all partitions: 'logctl cluster transfer' chooses another")
    awaitTopics(request.topics?.map(\.name) ?? []) { [self] unconfirmed in
      let topics = (request.topics ?? []).map { topic in
        topic.map { index in administer(index.value, of: topic.name, call, unconfirmed: unconfirmed) { notNeeded } }
      }
      call.answer(ElectLeadersRequest.self, .with { $0.topics = topics })
    }
  }

  /// - Parameter refusal: asked if the partition exists and the caller administers it.
  private func administer(
    _ index: Int32, of topic: String, _ call: KafkaCall, unconfirmed: KafkaFailure?, refusal: () -> KafkaFailure?
  ) -> ExplainedPartition {
    var result = ExplainedPartition.with { $0.index = index }
    do throws(KafkaFailure) {
      _ = try partition(index, of: topic, for: .admin, call, unconfirmed: unconfirmed)
      if let refusal = refusal() { throw refusal }
    } catch { result.refuse(error) }
    return result
  }

  func describeLogDirs(_ request: DescribeLogDirsRequest, _ call: KafkaCall) {
    confirmEnd { [self] _ in
      broker.diskUsage.measure { [self] measurement in
        guard !call.isEnded else { return }
        var result = DescribeLogDirsRequest.LogDirectory()
        result.path = broker.diskUsage.path
        if let measurement {
          result.topics = sizes(of: request.topics, measurement.log.partitionBytes, call)
        } else {
          result.error = .storageError
        }
        // As over gRPC, the disk as a whole is for the cluster's administrators.
        if let volume = measurement?.volume, access.allows(.admin, on: TopicName.log.rawValue, call) {
          (result.totalBytes, result.usableBytes) = (Int64(clamping: volume.all), Int64(clamping: volume.free))
        }
        call.answer(DescribeLogDirsRequest.self, .with { $0.directories = [result] })
      }
    }
  }

  /// Partitions that do not exist, or that the caller may not see, are left out.
  private func sizes(
    of wanted: [TopicPartitions<Number<Int32>>]?, _ bytes: [PartitionNumber: UInt64], _ call: KafkaCall
  ) -> [TopicPartitions<DescribeLogDirsRequest.Partition>] {
    guard let table = directory.topics.topics else { return [] }
    var numbers: Set<PartitionNumber> = wanted == nil ? Set(table.partitions.map(\.number) + [.log]) : []
    for topic in wanted ?? [] {
      numbers.formUnion(topic.partitions.compactMap { table.number(of: Int($0.value), in: topic.name) })
    }
    return table.names(of: numbers).filter { access.shows($0.topic.rawValue, to: call) }.map { topic, partitions in
      TopicPartitions(
        name: topic.rawValue,
        partitions: partitions.map { index, number in
          DescribeLogDirsRequest.Partition.with {
            ($0.index, $0.bytes) = (Int32(index), Int64(clamping: bytes[number] ?? 0))
          }
        })
    }
  }

  /// The Raft log stands in for Kafka's metadata log, and its indexes for offsets.
  func describeQuorum(_ request: DescribeQuorumRequest, _ call: KafkaCall) {
    confirmEnd { [self] unconfirmed in
      let (status, cluster) = (control.nodeStatus, cluster(for: call))
      var quorum = DescribeQuorumRequest.PartitionResult()
      if unconfirmed == nil, status.raft.role.role == .leader {
        quorum = cluster.quorum(status)
      } else {
        quorum.refuse(KafkaFailure(.notLeaderOrFollower, "only the leader knows how far the members are"))
      }
      var response = DescribeQuorumRequest.Response()
      response.topics = request.topics.distinct(by: \.name).map { topic in
        TopicPartitions(name: topic.name, partitions: topic.partitions.distinct(by: \.index)).map { wanted in
          if topic.name == DescribeQuorumRequest.topic, wanted.index == 0 { return quorum }
          return DescribeQuorumRequest.PartitionResult.with {
            ($0.index, $0.error) = (wanted.index, .unknownTopicOrPartition)
          }
        }
      }
      response.nodes = cluster.brokers.map { broker in
        var (node, listener) = (DescribeQuorumRequest.Node(), DescribeQuorumRequest.Listener())
        (listener.name, listener.host, listener.port) = (listenerName, broker.host, UInt16(clamping: broker.port))
        (node.id, node.listeners) = (broker.id, [listener])
        return node
      }
      call.answer(DescribeQuorumRequest.self, response)
    }
  }

  /// Kafka's name for the security of the port.
  var listenerName: String { (users == nil ? "" : "SASL_") + (broker.gate.hasAccessRules ? "SSL" : "PLAINTEXT") }
}

extension KafkaCluster {
  /// Why Kafka would not assign a partition to these brokers; nil: it would.
  ///
  /// - Parameter wanted: nil cancels a reassignment.
  func refusal(ofReplicas wanted: [Int32]?, keepingCount: Bool) -> KafkaFailure? {
    guard let wanted else { return KafkaFailure(.noReassignmentInProgress, "no reassignment is in progress") }
    guard !wanted.isEmpty, Set(wanted).count == wanted.count, wanted.allSatisfy(replicas.contains) else {
      return KafkaFailure(.invalidReplicaAssignment, "name one or more of the brokers \(replicas), each only once")
    }
    guard keepingCount, wanted.count != replicas.count else { return nil }
    return KafkaFailure(
      .invalidReplicationFactor, "the replication factor is \(replicas.count), and the request forbids changing it")
  }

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
