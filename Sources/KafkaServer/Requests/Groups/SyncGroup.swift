import Broker
import KafkaProtocol

extension KafkaHandlers {
  func syncGroup(_ request: SyncGroupRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(SyncGroupRequest.self, .with { $0.error = error }) }
    withGroup(request.group, call, orElse: refuse) { group in
      group.sync(request) { call.answer(SyncGroupRequest.self, $0) }
    }
  }
}
