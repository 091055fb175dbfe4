import LogFormat
import Testing

@testable import Raft

@Suite struct SlowLinkTests {
  /// Lets five seconds pass in which no entry reaches b, and returns how many messages with entries it was sent.
  private func copies(in cluster: inout TestCluster, isTransmitting: Bool) -> Int {
    var sent = 0
    for _ in 0..<100 {
      let held = cluster.intercept { packet in
        guard packet.isTo("b"), case .appendRequest(let request) = packet.message else { return false }
        return !request.batches.isEmpty
      }
      sent += held.count
      cluster.deliver()
      cluster.advance(by: .milliseconds(50))
      if isTransmitting { cluster.step("a", .transmitting(TestCluster.peer("b"))) }
      for name in ["a", "b", "c"] { cluster.step(name, .timer) }
    }
    return sent
  }

  @Test(arguments: [false, true])
  func `Entries are sent again only once the link has stopped carrying them`(isProbing: Bool) {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.propose("one", at: "a")
    if isProbing { cluster.step("a", .disconnected(TestCluster.peer("b"))) }
    #expect(copies(in: &cluster, isTransmitting: true) == (isProbing ? 2 : 1))
    #expect(copies(in: &cluster, isTransmitting: false) > 0)
    cluster.run(for: .seconds(12))
    #expect(cluster.values(of: "b") == ["one"])
  }
}
