import Broker
import GroupProtocols
import KafkaProtocol
import LogFormat
import ReplicatedState
import Synchronization

extension KafkaHandlers {
  func commitOffsetsInTransaction(_ request: TxnOffsetCommitRequest, _ call: KafkaCall) {
    func answer(_ shared: KafkaErrorCode, _ errors: PartitionErrors = PartitionErrors()) {
      call.answer(
        TxnOffsetCommitRequest.self,
        .with { $0.topics = request.topics.outcomes(\.index, errors).failing(with: shared) })
    }
    func refuse(_ code: KafkaErrorCode) { answer(code) }
    awaitedOffsets.withLock {
      $0.arrived(from: .init(transactionalID: request.transactionalID, user: call.caller.user))
    }
    if let denial = broker.transactions.denial(of: request.transactionalID, to: call.caller) {
      return refuse(KafkaErrorCode(ofCoordinator: denial))
    }
    withGroup(request.group, call, orElse: refuse) { [self] group in
      let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
      let member = GroupMember(id: request.member, instance: request.instance, generation: request.generation)
      broker.transactions.commitOffsets(
        request.topics.committedOffsets(), of: group, as: member, in: name, by: producer,
        opens: call.header.version >= TxnOffsetCommitRequest.firstVersionThatAddsGroup
      ) { errors in
        answer(self.reportedCode(of: errors.shared, inTransaction: name, call, saysFencedFrom: .max), errors)
      }
    }
  }
}
