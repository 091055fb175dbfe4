import Broker
import KafkaProtocol
import LogFormat

extension KafkaHandlers {
  func leaveGroup(_ request: LeaveGroupRequest, _ call: KafkaCall) {
    func refuse(_ error: KafkaErrorCode) { call.answer(LeaveGroupRequest.self, .with { $0.error = error }) }
    withGroup(request.group, call, orElse: refuse) { [broker] group in
      let term = broker.termAsLeader
      call.work.compactMap(request.members) { member -> KafkaErrorCode? in
        broker.termAsLeader == term ? group.leave(member) : .notCoordinator
      } then: { errors in
        guard !errors.contains(.notCoordinator) else { return refuse(.notCoordinator) }
        var response = LeaveGroupRequest.Response()
        response.members = zip(request.members, errors).map { member, error in
          .with { ($0.id, $0.instance, $0.error) = (member.id, member.instance, error) }
        }
        // Before version 3 there is one, and its error is that of the answer.
        if call.header.version < 3 { response.error = errors.first ?? .none }
        call.answer(LeaveGroupRequest.self, response)
      }
    }
  }
}
