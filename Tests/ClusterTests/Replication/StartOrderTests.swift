import TestSupport
import Testing

extension ReplicationTests {
  @Suite struct StartOrderTests {
    @Test("new nodes that find each other before the first node listens join it when it does")
    func firstNodeLast() async throws {
      try await LogdCluster.with(0) { cluster in
        let nodes = (0..<3).map { _ in cluster.makeNode() }
        let seeds = nodes.map(\.gossipAddress).joined(separator: ",")
        for node in nodes[1...] { try await node.start(["--start-join-addrs", seeds]) }
        for node in nodes[1...] {
          try await node.awaitServing()
          try await eventually("\(node.name) sees the other") {
            (try? await node.metric(#"proglog_gossip_members{status="alive"}"#)) == 2 ? () : nil
          }
        }
        try await nodes[0].start(["--bootstrap"])
        try await cluster.awaitVoters()
      }
    }
  }
}
