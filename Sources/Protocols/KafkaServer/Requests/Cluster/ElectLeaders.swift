import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  /// A request for all partitions gets those that needed an election: none. It lists their topics, as Kafka does.
  func electLeaders(_ request: ElectLeadersRequest, _ call: KafkaCall) {
    if let refusal = placementRefusal(call) {
      let topics = (request.topics ?? []).map { topic in
        topic.map { index in
          ExplainedPartition.with {
            $0.index = index.value
            $0.refuse(refusal)
          }
        }
      }
      return call.answer(ElectLeadersRequest.self, .with { ($0.error, $0.topics) = (refusal.code, topics) })
    }
    let notNeeded = KafkaFailure(
      .electionNotNeeded, "one member leads all partitions: 'logctl cluster transfer' chooses another")
    broker.catalog.awaitTopics(request.topics?.map(\.name) ?? []) { [self] unconfirmed in
      guard let topics = request.topics else {
        guard broker.catalog.table != nil else { return call.answer(ElectLeadersRequest.self, .init()) }
        let (catalog, caller) = (broker.catalog.view, call.caller)
        return call.answer(ElectLeadersRequest.self, rows: catalog.table.partitions.count) {
          let all = catalog.partitions(nil, shownTo: caller)
          return .with { $0.topics = all.map { TopicPartitions(name: $0.topic.rawValue, partitions: []) } }
        }
      }
      call.mapPartitions(topics) { [self] topic, index in
        administer(index.value, of: topic, call, unconfirmed: unconfirmed) { notNeeded }
      } then: { topics in
        call.answer(ElectLeadersRequest.self, .with { $0.topics = topics })
      }
    }
  }
}
