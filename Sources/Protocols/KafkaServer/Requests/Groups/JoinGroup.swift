import Broker
import KafkaProtocol

extension KafkaHandlers {
  func joinGroup(_ request: JoinGroupRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) {
      call.answer(JoinGroupRequest.self, .with { ($0.error, $0.member) = (error, request.member) })
    }
    withGroup(request.group, call, orElse: refuse) { group in
      group.join(request, version: call.header.version) { call.answer(JoinGroupRequest.self, $0) }
    }
  }
}
