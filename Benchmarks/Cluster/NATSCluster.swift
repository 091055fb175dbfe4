import Foundation
import TestSupport

extension ServerCluster {
  static let natsServer = ".venv/programs/bin/nats-server"

  /// nats-server with JetStream and a stream of three replicas in files, with its defaults: it acknowledges
  /// what the page caches of two nodes have, and syncs every two minutes.
  ///
  /// - Parameter syncsAlways: whether every write is on the disk before it is acknowledged.
  static func nats(_ environment: BenchmarkEnvironment, syncsAlways: Bool = false) async throws -> ServerCluster {
    let ports = try freePorts(3 * size)
    let routes = ports[size..<2 * size].map { "nats://127.0.0.1:\($0)" }
    var nodes: [Node] = []
    for index in 0..<size {
      let directory = "\(environment.directory)/\(syncsAlways ? "nats-synced" : "nats")-\(index + 1)"
      try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
      try "jetstream { sync_interval: \(syncsAlways ? "always" : "\"2m\"") }".write(
        toFile: directory + ".conf", atomically: false, encoding: .utf8)
      nodes.append(
        Node(
          executable: natsServer,
          arguments: [
            "-c", directory + ".conf", "-n", "nats-\(index + 1)", "-a", "127.0.0.1", "-p", "\(ports[index])", "-m",
            "\(ports[2 * size + index])", "--cluster_name", "bench", "--cluster", routes[index], "--routes",
            routes.joined(separator: ","), "-js", "-sd", directory,
          ], address: "127.0.0.1:\(ports[index])", statusAddress: "127.0.0.1:\(ports[2 * size + index])"))
    }
    return try await started(kind: "jetstream", nodes: nodes, environment.grpcGo)
  }
}
