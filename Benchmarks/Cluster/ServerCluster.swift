import TestSupport

/// A cluster of logd on loopback, with default settings. Each node has a directory of its own on the disk that is
/// measured, and is killed with the value.
struct ServerCluster {
  static let size = 3
  /// A node listens for gRPC, gossip, HTTP, Kafka and ops.
  private static let portsOfNode = 5
  /// This many of a node's last characters are enough to tell why it ended.
  private static let reportedErrors = 2000

  private var addresses: [String] = []
  private var processes: [ChildProcess] = []

  /// Starts the nodes and waits until they have a leader. The first node begins the cluster, and the others join it.
  init(
    _ environment: BenchmarkEnvironment, program: String = Products.path("logd"), name: String, size: Int = size,
    variables: (Int) -> [String: String] = { _ in [:] }
  ) async throws {
    // A node that chose a port itself could take one that is meant for the next node.
    let ports = try freePorts(Self.portsOfNode * size)
    for index in 0..<size {
      let own = Array(ports[(Self.portsOfNode * index)...])
      let arguments = [
        "--node-name", "node-\(index + 1)", "--data-dir", "\(environment.directory)/\(name)-\(index + 1)",
        "--rpc-port", "\(own[0])", "--bind-addr", "127.0.0.1:\(own[1])", "--http-port", "\(own[2])", "--ops-port",
        "\(own[3])",
      ]
      let joining = index == 0 ? ["--bootstrap"] : ["--start-join-addrs", "127.0.0.1:\(ports[0])"]
      // Earlier releases ignore this variable, but would refuse a flag.
      let settings = variables(index).merging(["PROGLOG_KAFKA_PORT": "\(own[4])"]) { $1 }
      processes.append(try ChildProcess(program, arguments + joining, environment: settings))
      addresses.append("127.0.0.1:\(own[0])")
    }
    try await awaitLeader(environment.grpcGo)
  }

  private func awaitLeader(_ grpcGo: GRPCGo) async throws {
    var reason = ""
    do {
      try await eventually("a leader", within: .seconds(60)) {
        guard processes.allSatisfy(\.isRunning) else { throw NeverHappened(description: "a node has ended") }
        do {
          return try await grpcGo.leader(of: target(kind: "produce"), within: .seconds(1))
        } catch let error as NeverHappened {
          reason = "\(error)"
          return nil
        }
      }
    } catch let error as NeverHappened {
      let errors = processes.map { $0.errors.suffix(Self.reportedErrors) }.joined(separator: "\n")
      throw NeverHappened(description: "no cluster: \(error)\n\(reason)\n\(errors)")
    }
  }

  /// The cluster under calls of some kind.
  func target(kind: String) -> GRPCGo.Target {
    GRPCGo.Target(kind: kind, addresses: addresses, processes: processes.filter(\.isRunning).map(\.identifier))
  }

  /// The index of the node that leads.
  func leader(_ grpcGo: GRPCGo) async throws -> Int {
    let address = try await grpcGo.leader(of: target(kind: "produce"), within: .seconds(60))
    guard let index = addresses.firstIndex(of: address) else {
      throw NeverHappened(description: "no node is at \(address)")
    }
    return index
  }
}
