import Broker
import KafkaProtocol

extension KafkaHandlers {
  /// A request for all partitions gets those that needed an election: none.
  func electLeaders(_ request: ElectLeadersRequest, _ call: KafkaCall) {
    let notNeeded = KafkaFailure(
      .electionNotNeeded, "one member leads all partitions: 'logctl cluster transfer' chooses another")
    broker.catalog.awaitTopics(request.topics?.map(\.name) ?? []) { [self] unconfirmed in
      let topics = (request.topics ?? []).map { topic in
        topic.map { index in administer(index.value, of: topic.name, call, unconfirmed: unconfirmed) { notNeeded } }
      }
      call.answer(ElectLeadersRequest.self, .with { $0.topics = topics })
    }
  }
}
