import Broker
import CommitLog
import KafkaProtocol

extension KafkaHandlers {
  func addOffsets(_ request: AddOffsetsToTxnRequest, _ call: KafkaCall) {
    let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
    broker.transactions.addGroup(request.group, to: name, by: producer, for: call.caller) { [self] error in
      let code = reportedCode(of: error, inTransaction: name, call)
      call.answer(AddOffsetsToTxnRequest.self, .with { $0.error = code })
    }
  }
}
