import Gossip
import NIOCore
import NIOPosix
import TestSupport
import Testing

/// Agents of Serf as people start them, each on a host of its own, with nodes of ours among them.
@Suite(
  .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"),
  .enabled(if: SerfAgent.isInstalled, "\(SerfAgent.requirement)"),
  .enabled(if: NetworkNamespaces.isAvailable, "\(NetworkNamespaces.requirement)"), .timeLimit(.minutes(5)), .serialized)
struct StockAgentTests {
  /// Runs with nodes of ours, `n0` and so on, on the first hosts. The nodes know each other.
  private func withNodes(
    _ count: Int, of hosts: Int, _ body: (NetworkNamespaces, [TestNode]) async throws -> Void
  ) async throws {
    try await NetworkNamespaces.with(hosts) { network in
      let loops = (0..<count).map { _ in MultiThreadedEventLoopGroup(numberOfThreads: 1) }
      do {
        var nodes: [TestNode] = []
        for (host, loop) in loops.enumerated() {
          try await loop.next().submit { try network.moveThread(to: host) }.get()
          let address = try SocketAddress(ipAddress: network.address(host), port: 8401)
          nodes.append(
            try await TestNode(
              "n\(host)", at: GossipAddress(address), tags: ["id": "\(host)"], settings: .lan, eventLoop: loop.next()))
        }
        for node in nodes.dropFirst() { try await node.join(nodes[0].address) }
        try await body(network, nodes)
        for node in nodes { await node.node.shutdown() }
      } catch {
        for loop in loops { try? await loop.shutdownGracefully() }
        throw error
      }
      for loop in loops { try await loop.shutdownGracefully() }
    }
  }

  @Test("agents that listen on all addresses stay, see everybody, are heard, and leave")
  func defaults() async throws {
    try await withNodes(2, of: 4) { network, nodes in
      let first = try await SerfAgent("first", on: network, host: 2, joining: "\(nodes[0].address)")
      let second = try await SerfAgent("second", on: network, host: 3, joining: "\(nodes[1].address)")
      for agent in [first, second] {
        for name in ["n0", "n1", "first", "second"] { try await agent.sees(name, "alive") }
        // Each of them has been probed by then, and has probed.
        for name in ["n0", "n1"] {
          try await eventually("\(agent.name) knows how far \(name) is") {
            (try? await agent.command("rtt", name))?.contains("rtt: ")
          }
        }
      }
      let reached = try await first.command("reachability", "-verbose")
      #expect(reached.contains("Successfully contacted all live nodes"), "\(reached)")
      let answers = try await first.command("query", "-timeout=1s", "uptime")
      for name in ["n0", "n1", "second"] { #expect(answers.contains("Ack from '\(name)'"), "\(answers)") }
      for agent in [first, second] {
        #expect(agent.isRunning)
        #expect(!agent.log.lowercased().contains("conflict"), "\(agent.log)")
      }
      try await second.leave()
      for node in nodes { try await node.sees("second", .left) }
      try await first.sees("second", "left")
      for node in nodes { #expect(node.events(of: "second") == [.joined, .left]) }
    }
  }

  @Test("of two agents with one name the newcomer ends, as our nodes say where the first is")
  func conflict() async throws {
    try await withNodes(2, of: 4) { network, nodes in
      let first = try await SerfAgent("agent", on: network, host: 2, joining: "\(nodes[0].address)")
      for node in nodes { try await node.sees("agent", .alive) }
      let second = try await SerfAgent("agent", on: network, host: 3, joining: "\(nodes[1].address)")
      try await second.ended()
      #expect(second.log.contains("minority in name conflict resolution"), "\(second.log)")
      #expect(second.log.contains("[0 / 2]"), "none of two answers names its address: \(second.log)")
      #expect(first.isRunning)
      try await nodes[0].sees("agent", .alive)
    }
  }
}
