import Broker
import KafkaProtocol
import LogFormat
import ReplicatedState

extension KafkaHandlers {
  func initProducer(_ request: InitProducerIDRequest, _ call: KafkaCall) {
    // Taken for a new instance, it would fence the producer that it may have come from.
    if (request.producerID < 0) != (request.epoch < 0) {
      return call.answer(
        InitProducerIDRequest.self, .with { ($0.error, $0.producerID, $0.epoch) = (.invalidRequest, -1, -1) })
    }
    let current =
      request.producerID < 0 || request.epoch < 0 ? nil : ProducerEpoch(id: request.producerID, epoch: request.epoch)
    broker.transactions.initProducer(
      request.transactionalID, current: current, timeoutMilliseconds: request.transactionTimeoutMilliseconds,
      for: call.caller
    ) { [self] result in
      var response = InitProducerIDRequest.Response()
      switch result {
      case .success(let producer): (response.producerID, response.epoch) = (producer.id, producer.epoch)
      case .failure(let error):
        (response.producerID, response.epoch) = (-1, -1)
        response.error = reportedCode(of: error, inTransaction: request.transactionalID ?? "", call, saysFencedFrom: 4)
        if response.error == .topicAuthorizationFailed { response.error = .clusterAuthorizationFailed }
      }
      call.answer(InitProducerIDRequest.self, response)
    }
  }
}
