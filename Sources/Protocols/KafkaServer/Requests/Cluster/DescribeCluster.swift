import KafkaProtocol

extension KafkaHandlers {
  func describeCluster(_ request: DescribeClusterRequest, _ call: KafkaCall) {
    var response = DescribeClusterRequest.Response()
    if request.endpointType == DescribeClusterRequest.brokers {
      let cluster = cluster(for: call)
      (response.clusterID, response.controller) = (cluster.id ?? "", cluster.leader ?? -1)
      if request.includesOperations { response.operations = .onCluster(for: call.caller, broker) }
      response.brokers = (request.includesFenced ? cluster : cluster.withoutDownBrokers).brokers.map { broker in
        .with {
          $0.id = broker.id
          $0.host = broker.host
          $0.port = broker.port
          $0.rack = broker.rack
          $0.isFenced = !cluster.alive.contains(broker.id)
        }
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
