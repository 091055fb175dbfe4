import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// Kafka's tools at any member, and its clients while members are down or cut off. The checks are in Python, beside the clients.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct KafkaAdminTests {
    private static let timeout = Duration.seconds(900)
    private static let clientHost = 3

    /// Runs a script. It asks for a fault by a line "fault KIND HOST", and gets SIGUSR1 once that is done.
    private func check(
      _ script: String, _ tests: [String] = [], _ cluster: LogdCluster, in network: NetworkNamespaces? = nil,
      _ variables: [String: String] = [:]
    ) async throws {
      let arguments = ["-B", "\(Python.scripts)/kafka_\(script).py"] + tests
      let environment = variables.merging([
        "BROKERS": cluster.nodes.map { "\($0.host):9092" }.joined(separator: ","), "LOGCTL": Products.path("logctl"),
      ]) { $1 }
      let client =
        try network?.start(on: Self.clientHost, Python.path, arguments, environment: environment)
        ?? ChildProcess(Python.path, arguments, environment: environment)
      for done in 0... {
        let words: [Substring] = try await eventually("the script goes on", within: Self.timeout) {
          let fault = client.output.split(separator: "\n").filter { $0.hasPrefix("fault ") }.dropFirst(done).first
          return fault?.split(separator: " ") ?? (client.isRunning ? nil : [])
        }
        guard words.count == 3, let node = cluster.nodes.first(where: { $0.host == words[2] }) else { break }
        try await cause(words[1], node, cluster, network)
        client.send(SIGUSR1)
      }
      // Thrown and not recorded, for then the cluster tells what its nodes have logged.
      guard try await client.ended(within: Self.timeout) == 0 else {
        throw NeverHappened(
          description: "the client ended with \(client.output.suffix(200))\(client.errors.suffix(6000))")
      }
    }

    private func cause(
      _ fault: Substring, _ node: ClusterNode, _ cluster: LogdCluster, _ network: NetworkNamespaces?
    ) async throws {
      switch fault {
      case "kill": try await node.crash()
      case "pause": node.send(SIGSTOP)
      case "resume": node.send(SIGCONT)
      case "restart": try await cluster.restart(node)
      case "cut":
        for other in cluster.others(than: node) {
          try await network?.cut(cluster.number(of: node), cluster.number(of: other))
        }
      case "heal": try await network?.heal()
      default: throw NeverHappened(description: "there is no fault \(fault)")
      }
    }

    @Test func `A forwarded request has the rights of its client`() async throws {
      let security = try await ClusterSecurity()
      try "p, ann, mine, admin\np, ann, mine, consume\np, ann, secrets-a, admin\np, ann, secrets-a, consume\n"
        .write(toFile: security.policyFile, atomically: true, encoding: .utf8)
      _ = try await security.authority.issueAdmin("admin")
      _ = try await security.authority.issueClient("ann")
      try await LogdCluster.with(2, arguments: ["--election-timeout", "10s"], security: security) { cluster in
        try await check("admin_rights", [], cluster, ["CERTIFICATES": security.authority.directory.path])
      }
    }

    @Test func `Members that are down keep no client waiting`() async throws {
      try await LogdCluster.with(3) { try await check("outages", ["MembersDown"], $0) }
    }

    @Test(arguments: ["Leaderless", "Removal", "Paused"])
    func `Clients outlast a member that is paused or removed`(scenario: String) async throws {
      try await LogdCluster.with(3) { try await check("outages", [scenario], $0) }
    }

    @Test(.enabled(if: NetworkNamespaces.isAvailable, "\(NetworkNamespaces.requirement)"))
    func `Clients leave a member that is cut off from the others`() async throws {
      try await NetworkNamespaces.with(4) { network in
        try await LogdCluster.with(3, in: network, arguments: ["--kafka-port", "9092"]) { cluster in
          try await check("outages", ["CutOff"], cluster, in: network)
        }
      }
    }
  }
}
