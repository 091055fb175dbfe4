import Broker
import CommitLog
import KafkaProtocol

extension KafkaHandlers {
  func endTransaction(_ request: EndTxnRequest, _ call: KafkaCall) {
    let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
    broker.transactions.end(name, by: producer, commits: request.commits, for: call.caller) { [self] error in
      let code = reportedCode(of: error, inTransaction: name, call)
      call.answer(EndTxnRequest.self, .with { $0.error = code })
    }
  }
}
