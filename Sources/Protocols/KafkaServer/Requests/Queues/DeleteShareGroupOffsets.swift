import Broker
import KafkaProtocol

extension KafkaHandlers {
  func deleteShareOffsets(_ request: DeleteShareGroupOffsetsRequest, _ call: KafkaCall) {
    typealias Request = DeleteShareGroupOffsetsRequest
    func refuse(_ error: BrokerError) {
      call.answer(Request.self, .with { $0.refuse(KafkaFailure(ofCoordinator: error)) })
    }
    withShareGroup(request.group, right: .deleteGroup, call, orElse: refuse) { [broker] queue in
      queue.removeEach(request.topics.map(\.name)) { errors in
        if let error = errors.shared { return refuse(error) }
        var response = Request.Response()
        response.topics = request.topics.enumerated().map { position, wanted in
          var topic = Request.TopicResult()
          (topic.name, topic.error) = (wanted.name, KafkaErrorCode(ofCoordinator: errors.byPosition[position]))
          if topic.error == .none { topic.id = broker.catalog.view.kafkaID(of: topic.name) }
          if topic.error == .unknownTopicOrPartition { topic.message = "the group has no offsets in this topic" }
          return topic
        }
        call.answer(Request.self, response)
      }
    }
  }
}
