import KafkaProtocol

extension KafkaHandlers {
  /// Every member has all partitions, so none is ever moved.
  func listReassignments(_ request: ListPartitionReassignmentsRequest, _ call: KafkaCall) {
    call.answer(ListPartitionReassignmentsRequest.self, .init())
  }
}
