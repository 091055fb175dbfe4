import Broker
import KafkaProtocol

extension KafkaHandlers {
  /// Every member has all partitions, so none is ever moved.
  func listReassignments(_ request: ListPartitionReassignmentsRequest, _ call: KafkaCall) {
    var response = ListPartitionReassignmentsRequest.Response()
    if let refusal = refusal(of: .seeReplicas, call) { response.refuse(refusal) }
    call.answer(ListPartitionReassignmentsRequest.self, response)
  }
}
