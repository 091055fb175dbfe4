import Broker
import KafkaProtocol

extension KafkaHandlers {
  func alterShareOffsets(_ request: AlterShareGroupOffsetsRequest, _ call: KafkaCall) {
    typealias Request = AlterShareGroupOffsetsRequest
    func refuse(_ error: BrokerError) {
      call.answer(Request.self, .with { $0.refuse(KafkaFailure(ofCoordinator: error)) })
    }
    withShareGroup(request.group, right: .useGroup, call, orElse: refuse) { [broker] queue in
      let offsets = request.topics.flatMap { topic in
        topic.partitions.map { (PartitionName(topic: topic.name, index: Int($0.index)), $0.startOffset) }
      }
      queue.resetEach(offsets) { errors in
        if let error = errors.shared { return refuse(error) }
        var response = Request.Response()
        response.topics = request.topics.outcomes(\.index, errors).map { outcomes in
          var topic = IdentifiedTopic<Request.PartitionResult>()
          topic.name = outcomes.name
          if outcomes.partitions.contains(where: { $0.error != .topicAuthorizationFailed }) {
            topic.id = broker.catalog.view.kafkaID(of: topic.name)
          }
          topic.partitions = outcomes.partitions.map { outcome in
            .with { ($0.index, $0.error) = (outcome.index, outcome.error) }
          }
          return topic
        }
        call.answer(Request.self, response)
      }
    }
  }
}
