import Broker
import KafkaProtocol
import LogFormat
import ReplicaInterface
import ReplicatedState
import Synchronization

extension KafkaHandlers {
  func addOffsets(_ request: AddOffsetsToTxnRequest, _ call: KafkaCall) {
    let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
    broker.transactions.addGroup(request.group, to: name, by: producer, for: call.caller) { [self] error in
      let code = reportedCode(of: error, inTransaction: name, call)
      if code == .none, call.session.workarounds.closesIfOffsetsAreOverdue {
        let sender = AwaitedOffsets.Producer(transactionalID: name, user: call.caller.user)
        awaitedOffsets.withLock { $0.expect(from: sender, on: call.session.number, at: environment.now) }
      }
      call.answer(AddOffsetsToTxnRequest.self, .with { $0.error = code })
    }
  }
}
