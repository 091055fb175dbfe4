import Broker
import GroupProtocols
import KafkaProtocol

extension KafkaHandlers {
  func syncGroup(_ request: SyncGroupRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(SyncGroupRequest.self, .with { $0.error = error }) }
    withGroup(request.group, call, orElse: refuse) { group in
      // Version 5 has these fields so that a member with another idea of the protocol is noticed.
      if call.header.version >= 5, request.protocolType == nil || request.protocolName == nil {
        return refuse(.inconsistentGroupProtocol)
      }
      group.sync(request) { call.answer(SyncGroupRequest.self, $0) }
    }
  }
}
