import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func addPartitions(_ request: AddPartitionsToTxnRequest, _ call: KafkaCall) {
    let (name, producer) = (request.transactionalID, ProducerEpoch(id: request.producerID, epoch: request.epoch))
    broker.transactions.addPartitions(request.topics.partitionNames, to: name, by: producer, for: call.caller) {
      [self] errors in
      for case .coordinator(.topicWithoutTransactions) in errors.byPosition.values {
        report(CoordinatorError.topicWithoutTransactions.description, "transaction", call.address)
        break
      }
      let shared = reportedCode(of: errors.shared, inTransaction: name, call)
      call.answer(
        AddPartitionsToTxnRequest.self,
        .with { $0.topics = request.topics.outcomes(\.value, errors).failing(with: shared) })
    }
  }
}
