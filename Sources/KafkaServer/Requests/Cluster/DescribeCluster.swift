import KafkaProtocol

extension KafkaHandlers {
  func describeCluster(_ request: DescribeClusterRequest, _ call: KafkaCall) {
    var response = DescribeClusterRequest.Response()
    if request.endpointType == DescribeClusterRequest.brokers {
      let cluster = cluster(for: call)
      (response.clusterID, response.controller) = (cluster.id ?? "", cluster.leader ?? -1)
      if request.includesOperations { response.operations = .onCluster(for: call.caller, broker) }
      response.brokers = cluster.liveBrokers.map { broker in
        .with { ($0.id, $0.host, $0.port, $0.rack) = (broker.id, broker.host, broker.port, broker.rack) }
      }
    } else {
      let isKnown = request.endpointType == DescribeClusterRequest.controllers
      response.refuse(
        KafkaFailure(
          isKnown ? .mismatchedEndpointType : .unsupportedEndpointType,
          "there are no separate controllers: use bootstrap.servers"))
    }
    call.answer(DescribeClusterRequest.self, response)
  }
}
