import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// Nothing moves. The number of replicas in a valid assignment becomes the topic's replication factor, which
  /// is how Terraform's provider changes it. That provider deletes a topic and creates it again if the broker lacks this request.
  func alterReassignments(_ request: AlterPartitionReassignmentsRequest, _ call: KafkaCall) {
    if let refusal = placementRefusal(call) {
      return call.answer(AlterPartitionReassignmentsRequest.self, .with { $0.refuse(refusal) })
    }
    broker.catalog.awaitTopics(request.topics.map(\.name)) { [self] unconfirmed in
      let cluster = cluster(for: call)
      call.mapPartitions(request.topics) { [self] topic, wanted in
        administer(wanted.index, of: topic, call, unconfirmed: unconfirmed) {
          cluster.refusal(
            ofReplicas: wanted.replicas?.map(\.value),
            keepingCount: request.allowsReplicationFactorChange ? nil : replicationFactor(of: topic, in: cluster))
        }
      } then: { [self] results in
        reassign(request, results, in: cluster, call)
      }
    }
  }

  private func replicationFactor(of topic: String, in cluster: KafkaCluster) -> Int {
    cluster.replicas(factor: broker.catalog.lookUp(topic)?.settings.listedReplicas).count
  }

  private func reassign(
    _ request: AlterPartitionReassignmentsRequest, _ results: [TopicPartitions<ExplainedPartition>],
    in cluster: KafkaCluster, _ call: KafkaCall
  ) {
    var response = AlterPartitionReassignmentsRequest.Response()
    response.allowsReplicationFactorChange = request.allowsReplicationFactorChange
    response.topics = results
    var changes: [(index: Int, factor: Int)] = []
    for (index, topic) in request.topics.enumerated() where topic.name != TopicName.log.rawValue {
      let counts = zip(topic.partitions, results[index].partitions).compactMap {
        $1.error == .none ? $0.replicas?.count : nil
      }
      if let factor = counts.max(), factor != replicationFactor(of: topic.name, in: cluster) {
        changes.append((index, factor))
      }
    }
    guard !changes.isEmpty else { return call.answer(AlterPartitionReassignmentsRequest.self, response) }
    setFactors(changes.map { (request.topics[$0.index].name, $0.factor) }, call) { outcomes in
      for (change, outcome) in zip(changes, outcomes) {
        guard case .failure(let failure) = outcome else { continue }
        response.topics[change.index] = response.topics[change.index].map { partition in
          var partition = partition
          if partition.error == .none { partition.refuse(failure) }
          return partition
        }
      }
      call.answer(AlterPartitionReassignmentsRequest.self, response)
    }
  }

  private func setFactors(
    _ wanted: [(topic: String, factor: Int)], _ call: KafkaCall, completion: @escaping ([Outcome]) -> Void
  ) {
    carryOut(
      wanted, call, onlyChecks: false,
      operation: { wanted throws(KafkaFailure) in
        let topic = try self.administeredTopic(wanted.topic, .placeTopic, call)
        var settings = self.broker.topicAdmin.latestSettings(of: topic)
        settings.listedReplicas = wanted.factor
        return .configure(topic, settings)
      }, completion: completion)
  }
}

extension KafkaCluster {
  /// - Parameter assignments: the brokers of each new partition of a topic.
  func check(assignments: [[Number<Int32>]]) throws(KafkaFailure) {
    for brokers in assignments {
      if let refusal = refusal(ofReplicas: brokers.map(\.value), keepingCount: nil) { throw refusal }
      guard brokers.count == assignments[0].count else {
        throw KafkaFailure(.invalidReplicaAssignment, "give all partitions the same number of brokers")
      }
    }
  }

  /// Why Kafka would not assign a partition to these brokers; nil: it would.
  ///
  /// - Parameters:
  ///   - wanted: nil cancels a reassignment.
  ///   - count: of the topic's replicas, if the request forbids changing it.
  func refusal(ofReplicas wanted: [Int32]?, keepingCount count: Int?) -> KafkaFailure? {
    guard let wanted else { return KafkaFailure(.noReassignmentInProgress, "no reassignment is in progress") }
    guard !wanted.isEmpty, Set(wanted).count == wanted.count, wanted.allSatisfy(replicas.contains) else {
      return KafkaFailure(.invalidReplicaAssignment, "name one or more of the brokers \(replicas), each only once")
    }
    guard let count, wanted.count != count else { return nil }
    return KafkaFailure(
      .invalidReplicationFactor, "the replication factor is \(count), and the request forbids changing it")
  }
}
