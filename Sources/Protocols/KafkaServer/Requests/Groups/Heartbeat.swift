import Broker
import KafkaProtocol

extension KafkaHandlers {
  func heartbeat(_ request: HeartbeatRequest, _ call: KafkaCall) {
    func answer(_ error: KafkaErrorCode) { call.answer(HeartbeatRequest.self, .with { $0.error = error }) }
    withGroup(request.group, call, orElse: answer) { answer($0.heartbeat(request)) }
  }
}
