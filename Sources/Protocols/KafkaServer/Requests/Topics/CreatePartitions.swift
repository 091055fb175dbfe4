import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func createPartitions(_ request: CreatePartitionsRequest, _ call: KafkaCall) {
    var request = request
    let repeated = request.topics.removeRepeated(by: \.name)
    var response = CreatePartitionsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = CreatePartitionsRequest.TopicResult()
      result.name = topic.name
      return result
    }
    carryOut(
      request.topics, call, onlyChecks: request.onlyChecks,
      operation: { wanted throws(KafkaFailure) in
        guard !repeated.contains(wanted.name) else { throw .namedTwice("this topic") }
        let topic = try self.administeredTopic(wanted.name, .addPartitions, call)
        guard Int(wanted.partitions) > topic.partitions.count else {
          throw KafkaFailure(
            .invalidPartitions, "topic \"\(topic.name)\" has \(topic.partitions.count) partitions already")
        }
        if let assignments = wanted.assignments {
          let added = Int(wanted.partitions) - topic.partitions.count
          guard assignments.count == added else {
            throw KafkaFailure(
              .invalidReplicaAssignment, "give one assignment for each of the \(added) new partitions, or none")
          }
          try self.cluster(for: call).check(assignments: assignments.map(\.brokers))
        }
        return .grow(topic, to: Int(wanted.partitions))
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        call.answer(CreatePartitionsRequest.self, response)
      })
  }
}
