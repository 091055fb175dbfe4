import Broker
import KafkaProtocol

extension KafkaHandlers {
  func consumerHeartbeat(_ request: ConsumerGroupHeartbeatRequest, _ call: KafkaCall) {
    broker.groups.heartbeat(request, version: call.header.version, for: call.caller, clientID: call.header.client ?? "")
    { result in
      switch result {
      case .success(let response): call.answer(ConsumerGroupHeartbeatRequest.self, response)
      case .failure(let error):
        call.answer(ConsumerGroupHeartbeatRequest.self, .init(KafkaErrorCode(ofCoordinator: error), error.description))
      }
    }
  }
}
