import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func deleteTopics(_ request: DeleteTopicsRequest, _ call: KafkaCall) {
    var request = request
    let repeated = request.topics.removeRepeated(by: \.self)
    var response = DeleteTopicsRequest.Response()
    response.topics = request.topics.map { topic in
      var result = DeleteTopicsRequest.TopicResult()
      result.topic = topic
      return result
    }
    // By the name or the ID that the request has.
    var resolved: [DeleteTopicsRequest.Topic: DeleteTopicsRequest.Topic] = [:]
    carryOut(
      request.topics, call, onlyChecks: false,
      operation: { wanted throws(KafkaFailure) in
        guard !repeated.contains(wanted) else { throw .namedTwice("this topic") }
        guard wanted.name != nil || wanted.id != .none else {
          throw KafkaFailure(.invalidRequest, "give the name or the ID of the topic")
        }
        guard wanted.name == nil || wanted.id == .none else {
          throw KafkaFailure(.invalidRequest, "give only the name or only the ID of the topic")
        }
        guard let name = wanted.name ?? self.broker.catalog.name(of: TopicID(wanted.id))?.rawValue else {
          throw KafkaFailure(.unknownTopicID, "no topic has this ID")
        }
        if self.broker.gate.allows(.seeTopic, on: name, to: call.caller) {
          resolved[wanted] = .with { ($0.name, $0.id) = (name, wanted.id) }
          // As in Kafka, whoever may see a topic learns that it is missing before the right to delete it is asked for.
          if self.broker.catalog.lookUp(name) == nil, !self.broker.gate.allows(.deleteTopic, on: name, to: call.caller)
          {
            throw KafkaFailure(.unknownTopicOrPartition, "there is no such topic")
          }
        }
        // The usual refusal would name the topic.
        guard wanted.name != nil || (try? self.permitAdministering(name, .deleteTopic, call)) != nil else {
          throw KafkaFailure(.topicAuthorizationFailed, "not permitted to delete the topic with this ID")
        }
        let topic = try self.administeredTopic(name, .deleteTopic, call)
        let id = KafkaID(topic.id)
        guard wanted.id == .none || wanted.id == id else {
          throw KafkaFailure(.invalidRequest, "topic \"\(name)\" has another ID; give only the name or only the ID")
        }
        resolved[wanted] = .with { ($0.name, $0.id) = (name, id) }
        return .delete(topic)
      },
      completion: { outcomes in
        response.topics.take(outcomes)
        for (index, wanted) in request.topics.enumerated() { response.topics[index].topic = resolved[wanted] ?? wanted }
        call.answer(DeleteTopicsRequest.self, response)
      })
  }
}
