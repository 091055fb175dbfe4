import Broker
import GroupProtocols
import KafkaProtocol

extension KafkaHandlers {
  func commitOffsets(_ request: OffsetCommitRequest, _ call: KafkaCall) {
    func answer(_ shared: KafkaErrorCode, _ errors: PartitionErrors = PartitionErrors()) {
      call.answer(
        OffsetCommitRequest.self, .with { $0.topics = request.topics.outcomes(\.index, errors).failing(with: shared) })
    }
    func refuse(_ code: KafkaErrorCode) { answer(code) }
    // Java before 2.2 commits under the empty name if its program assigns partitions itself and sets no group.id.
    withGroup(request.group, allowingEmptyName: true, call, orElse: refuse) { group in
      // The client would not know the error for an epoch that is out of date.
      if call.header.version < OffsetCommitRequest.firstVersionWithMemberEpoch,
        group.usesConsumerProtocol(request.member)
      {
        return refuse(.unsupportedVersion)
      }
      let member = GroupMember(id: request.member, instance: request.instance, generation: request.generation)
      group.commit(request.topics.committedOffsets(), as: member) {
        answer(KafkaErrorCode(ofCoordinator: $0.shared), $0)
      }
    }
  }
}
