import TestSupport

extension ServerCluster {
  /// Ours, with the defaults. The first node begins the cluster and the others join it.
  static func logd(
    _ environment: BenchmarkEnvironment, program: String = Products.path("logd"), name: String = "logd",
    size: Int = size,
    opsPorts: [Int]? = nil, variables: (Int) -> [String: String] = { _ in [:] }
  ) async throws -> ServerCluster {
    // All of them: a node that chose a port itself could take one that is meant for the next node.
    let kinds = 5
    let ports = try freePorts(kinds * size)
    let nodes = (0..<size).map { index in
      let own = Array(ports[(kinds * index)...])
      let (rpc, gossip, http, kafka, ops) = (own[0], own[1], own[2], own[3], opsPorts?[index] ?? own[4])
      return Node(
        executable: program,
        arguments: [
          "--node-name", "node-\(index + 1)", "--data-dir", "\(environment.directory)/\(name)-\(index + 1)",
          "--bind-addr", "127.0.0.1:\(gossip)", "--rpc-port", "\(rpc)", "--http-port", "\(http)", "--ops-port",
          "\(ops)",
        ] + (index == 0 ? ["--bootstrap"] : ["--start-join-addrs", "127.0.0.1:\(ports[0])"]),
        // By the name that earlier releases ignore.
        environment: variables(index).merging(["PROGLOG_KAFKA_PORT": "\(kafka)"]) { $1 }, address: "127.0.0.1:\(rpc)",
        statusAddress: "127.0.0.1:\(rpc)")
    }
    return try await started(kind: "produce", nodes: nodes, environment.grpcGo)
  }
}
