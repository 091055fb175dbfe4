import LogFormat
import Testing

@testable import Raft

@Suite("Raft: disks that lose acknowledged entries")
struct LossTests {
  /// a has committed two records with b. c lacks them.
  private func withOneBehind(_ settings: Settings = .withoutDelay) -> TestCluster {
    var cluster = TestCluster(voters: ["a", "b", "c"], settings: settings)
    cluster.elect("a")
    cluster.isolate("c")
    cluster.propose("x", "y", at: "a")
    cluster.deliver()
    return cluster
  }

  /// The node starts again without its last entries.
  private func shorten(_ name: String, by count: Int, keepsMark: Bool, in cluster: inout TestCluster) throws {
    var disk = try #require(cluster.nodes[name]?.disk)
    if keepsMark { disk.lastFlushed = disk.end.last }
    disk.batches.removeLast(count)
    cluster.start(name, disk: disk)
    cluster.step("a", .disconnected(TestCluster.peer(name)))
  }

  @Test("a node with a shortened log elects no node that lacks what it had, and gets it back from one that has it")
  func shortenedLog() {
    expectFound(.lossIgnored) { settings in
      var cluster = withOneBehind(settings)
      cluster.isolate("a")
      #expect(throws: Never.self) { try shorten("b", by: 2, keepsMark: true, in: &cluster) }
      cluster.run(for: .seconds(10))
      guard cluster.violations.isEmpty else { return cluster.violations }
      #expect(cluster["b"].status.lostThrough == LogIndex(4) && cluster["b"].status.role.leader == nil)
      cluster.heal()
      cluster.run(for: .seconds(10))
      #expect(["a", "b", "c"].allSatisfy { cluster.values(of: $0) == ["x", "y"] })
      #expect(cluster.answers(of: "b") == ["lost entries 3 to 4", "caught up with the lost entries"])
      return cluster.violations
    }
  }

  @Test("a follower that has lost entries gets them again from the same leader", arguments: [true, false])
  func catchesUp(keepsMark: Bool) {
    expectFound(.matchNeverLowered) { settings in
      var cluster = withOneBehind(settings)
      #expect(throws: Never.self) { try shorten("b", by: 2, keepsMark: keepsMark, in: &cluster) }
      cluster.run(for: .milliseconds(500))
      #expect(cluster.answers(of: "b").first == "lost entries 3 to 4")
      return cluster.values(of: "b") == ["x", "y"] ? cluster.violations : ["b has \(cluster.values(of: "b"))"]
    }
  }

  @Test("what the leader has said of a silent loss counts when the leader is gone")
  func toldByLeader() throws {
    var cluster = withOneBehind()
    cluster.isCut = { $0.isTo("c") || $0.isFrom("c") }
    try shorten("b", by: 2, keepsMark: false, in: &cluster)
    cluster.deliver { packet in
      guard case .appendRequest(let request) = packet.message else { return true }
      return request.batches.isEmpty
    }
    #expect(cluster["a"].status.followers.first { $0.peer.id.name == "b" }?.match == LogIndex(0))
    cluster.isolate("a")
    cluster.run(for: .seconds(10))
    #expect(cluster.role(of: "b") != .leader && cluster.role(of: "c") != .leader)
    #expect(cluster.violations == [])
  }

  @Test("a disk that was put back unnoticed while the leader is away loses exactly the records that only the two had")
  func unnoticed() throws {
    var cluster = withOneBehind()
    cluster.isolate("a")
    try shorten("b", by: 1, keepsMark: false, in: &cluster)
    cluster.run(for: .seconds(10))
    #expect(cluster.violations.first == "b leads in term 3 without 4@2")
    #expect(cluster.values(of: "b") == ["x"] && cluster.values(of: "c") == ["x"])
  }

  @Test("a disk that was put back does not commit the entries of a former leader that it has again")
  func staleTail() throws {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("b")
    cluster.isolate("b")
    cluster.propose("never", "committed", "at all", at: "b")
    let snapshot = try #require(cluster.nodes["b"]?.disk)
    cluster.elect("a")
    cluster.heal()
    cluster.propose("x", at: "a")
    cluster.run(for: .seconds(1))
    cluster.start("b", disk: snapshot)
    cluster.run(for: .seconds(1))
    #expect(cluster.commit(of: "b") <= 2)
    cluster.step("a", .disconnected(TestCluster.peer("b")))
    cluster.run(for: .seconds(1))
    #expect(cluster.values(of: "b") == ["x"])
    #expect(cluster.violations == [])
  }

  @Test("a node that has lost all its entries does not begin its cluster again")
  func noBootstrap() {
    var cluster = TestCluster()
    var disk = TestDisk(term: Term(1))
    disk.lastFlushed = EntryID(index: LogIndex(9), term: Term(1))
    cluster.start("a", disk: disk)
    cluster.step("a", .bootstrap(clusterID: "test", address: "a:8400", cluster.makeRequest()))
    #expect(cluster.log(of: "a") == "" && cluster.role(of: "a") == .follower)
  }
}
