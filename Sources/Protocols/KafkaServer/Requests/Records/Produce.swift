import KafkaProtocol

extension KafkaHandlers {
  func produce(_ request: ProduceRequest, _ call: KafkaCall) { ProduceCall(request, self, call).start() }
}
