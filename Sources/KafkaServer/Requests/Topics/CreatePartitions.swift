import Broker
import CommitLog
import KafkaProtocol

extension KafkaHandlers {
  func createPartitions(_ request: CreatePartitionsRequest, _ call: KafkaCall) {
    var response = CreatePartitionsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = CreatePartitionsRequest.TopicResult()
      result.name = topic.name
      return result
    }
    carryOut(
      request.topics, call, onlyChecks: request.onlyChecks,
      operation: { wanted throws(KafkaFailure) in
        let topic = try self.administeredTopic(wanted.name, .alter, call)
        guard Int(wanted.partitions) > topic.partitions.count else {
          throw KafkaFailure(
            .invalidPartitions, "topic \"\(topic.name)\" has \(topic.partitions.count) partitions already")
        }
        return .grow(topic, to: Int(wanted.partitions))
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        call.answer(CreatePartitionsRequest.self, response)
      })
  }
}
