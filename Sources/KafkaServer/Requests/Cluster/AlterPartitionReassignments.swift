import Broker
import KafkaProtocol

extension KafkaHandlers {
  /// A valid assignment is accepted without effect, as a replication factor is. Terraform's provider deletes a topic and creates it again
  /// if it finds another replication factor and the broker lacks this request.
  func alterReassignments(_ request: AlterPartitionReassignmentsRequest, _ call: KafkaCall) {
    broker.catalog.awaitTopics(request.topics.map(\.name)) { [self] unconfirmed in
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
}
