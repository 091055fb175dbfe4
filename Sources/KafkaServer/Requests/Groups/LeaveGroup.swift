import Broker
import KafkaProtocol

extension KafkaHandlers {
  func leaveGroup(_ request: LeaveGroupRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(LeaveGroupRequest.self, .with { $0.error = error }) }
    withGroup(request.group, call, orElse: refuse) { group in
      var response = LeaveGroupRequest.Response()
      response.members = request.members.map { member in
        .with { ($0.id, $0.instance, $0.error) = (member.id, member.instance, group.leave(member)) }
      }
      // Before version 3 there is one, and its error is that of the answer.
      if call.header.version < 3 { response.error = response.members.first?.error ?? .none }
      call.answer(LeaveGroupRequest.self, response)
    }
  }
}
