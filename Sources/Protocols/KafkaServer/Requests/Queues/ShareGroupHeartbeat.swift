import Broker
import KafkaProtocol

extension KafkaHandlers {
  func shareHeartbeat(_ request: ShareGroupHeartbeatRequest, _ call: KafkaCall) {
    broker.queues.heartbeat(request, for: call.caller, clientID: call.header.client ?? "") { result in
      switch result {
      case .success(let response): call.answer(ShareGroupHeartbeatRequest.self, response)
      case .failure(let error):
        call.answer(ShareGroupHeartbeatRequest.self, .with { $0.refuse(KafkaFailure(ofCoordinator: error)) })
      }
    }
  }
}
