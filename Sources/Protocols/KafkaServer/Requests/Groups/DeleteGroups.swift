import Broker
import KafkaProtocol

extension KafkaHandlers {
  func deleteGroups(_ request: DeleteGroupsRequest, _ call: KafkaCall) {
    let names = request.groups.map(\.value)
    broker.groups.administer(for: call.caller) { admin in
      admin.deleteExisting(names, as: call.work) { errors in
        var results = zip(names, errors).map { name, error in
          DeleteGroupsRequest.Result.with { ($0.group, $0.error) = (name, KafkaErrorCode(ofCoordinator: error)) }
        }
        let queues = names.indices.filter { if case .queue(.isQueue)? = errors[$0] { true } else { false } }
        call.inTurn(queues) { (position, done: @escaping (BrokerError?) -> Void) in
          self.withShareGroup(names[position], right: .deleteGroup, call, orElse: done) {
            $0.delete(keepingSettings: true, completion: done)
          }
        } then: { errors in
          for (position, error) in zip(queues, errors) {
            results[position].error = KafkaErrorCode(ofCoordinator: error)
          }
          call.answer(DeleteGroupsRequest.self, .with { $0.results = results })
        }
      }
    }
  }
}
