import TestSupport

extension ServerCluster {
  /// Ours, with the defaults. The first node begins the cluster and the others join it.
  static func logd(
    _ environment: BenchmarkEnvironment, program: String = Products.path("logd"), name: String = "logd",
    size: Int = size,
    opsPorts: [Int]? = nil, variables: (Int) -> [String: String] = { _ in [:] }
  ) async throws -> ServerCluster {
    let ports = try freePorts(size)
    let nodes = ports.indices.map { index in
      Node(
        executable: program,
        arguments: [
          "--node-name", "node-\(index + 1)", "--data-dir", "\(environment.directory)/\(name)-\(index + 1)",
          "--bind-addr",
          "127.0.0.1:0", "--rpc-port", "\(ports[index])", "--http-port", "0", "--ops-port", "\(opsPorts?[index] ?? 0)",
        ] + (index == 0 ? ["--bootstrap"] : ["--start-join-addrs", "127.0.0.1:\(ports[0])"]),
        // By the name that earlier releases ignore.
        environment: variables(index).merging(["PROGLOG_KAFKA_PORT": "0"]) { $1 }, address: "127.0.0.1:\(ports[index])",
        statusAddress: "127.0.0.1:\(ports[index])")
    }
    return try await started(kind: "produce", nodes: nodes, environment.grpcGo)
  }
}
