import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func endTransaction(_ request: EndTxnRequest, _ call: KafkaCall) {
    let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
    guard call.header.version < EndTxnRequest.firstVersionThatRaisesEpoch else {
      return broker.transactions.endAndAdvance(name, by: producer, commits: request.commits, for: call.caller) {
        [self] result in
        var response = EndTxnRequest.Response()
        switch result {
        case .success(let next): (response.producerID, response.epoch) = (next.id, next.epoch)
        case .failure(let error): response.error = reportedCode(of: error, inTransaction: name, call)
        }
        call.answer(EndTxnRequest.self, response)
      }
    }
    broker.transactions.end(name, by: producer, commits: request.commits, for: call.caller) { [self] error in
      let code = reportedCode(of: error, inTransaction: name, call)
      call.answer(EndTxnRequest.self, .with { $0.error = code })
    }
  }
}
