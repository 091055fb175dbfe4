import LogFormat
import Testing

@testable import Raft

@Suite("Raft: elections after a loss of power")
struct PowerLossTests {
  private static let timeout = Settings().absentMemberTimeout
  /// Enough for an election in which the first requests are denied.
  private static let election = Duration.seconds(5)
  private static let three = ["a", "b", "c"]
  private static let five = ["a", "b", "c", "d", "e"]

  /// All have the record "old". a has committed "new" with the smallest quorum: the first voters.
  private func cluster(of voters: [String] = three, learners: [String] = []) -> TestCluster {
    var cluster = TestCluster(voters: voters, learners: learners)
    cluster.elect("a")
    cluster.propose("old", at: "a")
    cluster.deliver()
    let behind = voters.suffix((voters.count - 1) / 2)
    cluster.isCut = { behind.contains($0.receiver.id.name) }
    cluster.propose("new", at: "a")
    cluster.deliver()
    #expect(cluster.commit(of: "a") == 4)
    cluster.heal()
    return cluster
  }

  /// - Parameter damaged: their disks lose the last entry without a trace.
  private func losePower(_ names: [String], damaged: [String] = [], in cluster: inout TestCluster) throws {
    for name in names {
      var disk = try #require(cluster.nodes[name]?.disk)
      disk.isTailUnverified = true
      if damaged.contains(name) { disk.batches.removeLast() }
      cluster.start(name, disk: disk)
    }
  }

  private func leaders(of cluster: TestCluster) -> [String] {
    cluster.nodes.keys.filter { cluster.role(of: $0) == .leader }
  }

  private func expectRecovered(_ cluster: TestCluster, sourceLocation: SourceLocation = #_sourceLocation) {
    #expect(cluster.violations == [], sourceLocation: sourceLocation)
    for name in cluster.nodes.keys {
      let status = cluster[name].status
      #expect(cluster.values(of: name) == ["old", "new"], "\(name)", sourceLocation: sourceLocation)
      #expect(!status.isTailUnverified && status.skippedMembers == [], "\(name)", sourceLocation: sourceLocation)
    }
  }

  @Test(
    "when all come back, the one sound copy of a record wins without any timeout",
    arguments: [
      (three, []), (three, ["a"]), (three, ["b"]), (five, ["b"]), (five, ["a", "b"]), (five, ["b", "c"]),
      (["a", "b"], ["a"]), (["a"], []),
    ] as [([String], [String])])
  func allReturn(voters: [String], damaged: [String]) throws {
    var cluster = cluster(of: voters)
    try losePower(voters, damaged: damaged, in: &cluster)
    cluster.run(for: Self.election)
    expectRecovered(cluster)
  }

  @Test(
    "the others wait for a node that starts late, also through a restart",
    arguments: [(three, ["b"]), (five, ["b", "c"])])
  func lateNode(voters: [String], damaged: [String]) throws {
    var cluster = cluster(of: voters)
    try losePower(voters, damaged: damaged, in: &cluster)
    cluster.isolate("a")
    cluster.run(for: Self.election)
    cluster.restart("b")
    cluster.run(for: Self.timeout - Self.election * 2)
    #expect(leaders(of: cluster) == [] && cluster.answers(of: "b") == ["waits for [a]"])
    #expect(cluster["b"].status.awaitedMembers == [TestCluster.peer("a")])
    cluster.heal()
    cluster.run(for: Self.election)
    expectRecovered(cluster)
  }

  @Test(
    "a node that stays away costs the timeout, and only a record whose other copy is damaged", arguments: [true, false])
  func goneForGood(isDamaged: Bool) throws {
    var cluster = cluster()
    try losePower(Self.three, damaged: isDamaged ? ["b"] : [], in: &cluster)
    cluster.isolate("a")
    cluster.run(for: Self.timeout)
    #expect(leaders(of: cluster) == [])
    cluster.run(for: Self.election)
    #expect(leaders(of: cluster).count == 1 && cluster.violations.isEmpty == !isDamaged)
    for name in ["b", "c"] {
      #expect(cluster.values(of: name) == (isDamaged ? ["old"] : ["old", "new"]))
      let vote = "votes without [a] for a log that ends at \(isDamaged ? 3 : 4)"
      #expect(cluster.answers(of: name) == ["waits for [a]", vote])
      #expect(cluster[name].status.skippedMembers == [TestCluster.peer("a")])
    }
    cluster.change(.remove(NodeID("a")), at: try #require(leaders(of: cluster).first))
    cluster.deliver()
    #expect(cluster["b"].status.skippedMembers == [])
  }

  @Test("the timeout begins anew for each node that starts")
  func staggeredStart() throws {
    var cluster = cluster(of: Self.five)
    try losePower(Self.five, damaged: ["b", "c"], in: &cluster)
    for up in [["b"], ["b", "c"]] {
      cluster.isCut = { !up.contains($0.sender.id.name) || !up.contains($0.receiver.id.name) }
      cluster.run(for: Self.timeout * 2 + Self.election)
    }
    cluster.isolate("a")
    cluster.run(for: Self.timeout - Self.election)
    cluster.heal()
    cluster.run(for: Self.election)
    expectRecovered(cluster)
  }

  @Test("after the timeout for an absent node, the most up-to-date of the others still wins")
  func bestOfThePresent() throws {
    var cluster = cluster(of: Self.five)
    try losePower(Self.five, damaged: ["a", "b"], in: &cluster)
    cluster.isolate("e")
    cluster.run(for: Self.timeout + Self.election)
    #expect(leaders(of: cluster) == ["c"] && cluster.violations == [])
  }

  @Test("a node that has more and can never win holds up the others for twice the timeout")
  func deafNode() throws {
    var cluster = cluster()
    try losePower(Self.three, damaged: ["b"], in: &cluster)
    cluster.isCut = { $0.isTo("a") }
    cluster.run(for: Self.timeout * 2)
    #expect(leaders(of: cluster) == [])
    cluster.run(for: Self.election)
    #expect(leaders(of: cluster).count == 1 && cluster["b"].status.skippedMembers == [TestCluster.peer("a")])
  }

  @Test("nodes that know of their loss, and so cannot lead, hold up nobody")
  func knownLoss() throws {
    var cluster = cluster(of: Self.five)
    for name in ["a", "b"] { cluster.nodes[name]?.disk.lastFlushed = .at(4, 2) }
    try losePower(Self.five, damaged: ["a", "b"], in: &cluster)
    cluster.run(for: Self.election)
    expectRecovered(cluster)
  }

  @Test("an idle leader verifies a follower's log, so that the next election does not wait", arguments: [[], ["b"]])
  func verifiedByLeader(damaged: [String]) throws {
    var cluster = cluster()
    try losePower(["b"], damaged: damaged, in: &cluster)
    cluster.step("a", .disconnected(TestCluster.peer("b")))
    cluster.run(for: Self.election)
    expectRecovered(cluster)
    cluster.isolate("a")
    cluster.run(for: Self.election)
    #expect(leaders(of: cluster).count == 1 && cluster["b"].status.skippedMembers == [])
  }

  @Test("a leader that goes by an acknowledgement from before the loss cannot hand over to that node")
  func transfer() throws {
    var cluster = cluster()
    try losePower(["b"], damaged: ["b"], in: &cluster)
    cluster.say(.heartbeat(term: 2), from: "a", to: "b")
    cluster.transfer(to: "b", at: "a")
    cluster.deliver()
    #expect(leaders(of: cluster) == ["a"] && cluster.term(of: "b") == 2)
  }

  @Test("nobody waits for a voter that was stopped before, has lost entries, and refuses its vote")
  func stoppedAndShortened() throws {
    var cluster = cluster()
    cluster.isolate("a")
    cluster.propose("lost", at: "a")
    cluster.deliver()
    var disk = try #require(cluster.nodes["a"]?.disk)
    disk.lastFlushed = disk.end.last
    disk.batches.removeLast()
    cluster.start("a", disk: disk)
    try losePower(["b", "c"], in: &cluster)
    cluster.heal()
    cluster.run(for: Self.election)
    expectRecovered(cluster)
  }

  @Test("a learner that is gone holds up no cluster of three voters, and one that is there holds up none")
  func learners() throws {
    for (voters, isGone) in [(Self.three, true), (["a", "b"], false), (["a"], false)] {
      var cluster = cluster(of: voters, learners: ["l"])
      try losePower(voters + ["l"], in: &cluster)
      if isGone { cluster.nodes["l"] = nil }
      cluster.run(for: Self.election)
      expectRecovered(cluster)
    }
  }

  @Test("a new voter does not wait for a member that still takes it for a learner")
  func unknownPromotion() throws {
    var cluster = cluster(of: ["a", "b", "c", "d"], learners: ["l"])
    cluster.isCut = { $0.receiver.id.name == "d" }
    cluster.change(.promote(NodeID("l")), at: "a")
    cluster.deliver()
    cluster.nodes["a"] = nil
    try losePower(["b", "c", "d", "l"], in: &cluster)
    cluster.heal()
    cluster.run(for: Self.election)
    #expect(cluster["l"].status.awaitedMembers.map(\.id.name) == ["a"])
  }

  @Test("nobody waits for a voter whose log has lost the entry that adds it")
  func lostAddition() throws {
    var cluster = cluster()
    cluster.start("d", disk: TestDisk())
    cluster.change(.addLearner(TestCluster.peer("d"), address: "d"), at: "a")
    cluster.run(for: Self.election)
    cluster.change(.promote(NodeID("d")), at: "a")
    cluster.run(for: Self.election)
    try #require(cluster["a"].status.configuration?.configuration.voters.count == 4)
    cluster.nodes["d"]?.disk.batches.removeLast(2)
    cluster.nodes["a"] = nil
    try losePower(["b", "c", "d"], in: &cluster)
    cluster.run(for: Self.election)
    #expect(cluster["b"].status.awaitedMembers.map(\.id.name) == ["a"])
  }

  @Test("a node that has lost a learner's promotion does not take itself for the only voter")
  func lostPromotion() throws {
    var cluster = cluster(of: ["a"], learners: ["b"])
    cluster.change(.promote(NodeID("b")), at: "a")
    cluster.deliver()
    try losePower(["a", "b"], damaged: ["a"], in: &cluster)
    cluster.run(for: Self.election)
    #expect(leaders(of: cluster) == ["b"])
    expectRecovered(cluster)
  }

  @Test("the only voter leads after the timeout when its learner is gone")
  func goneLearner() throws {
    var cluster = cluster(of: ["a"], learners: ["l"])
    try losePower(["a"], in: &cluster)
    cluster.nodes["l"] = nil
    cluster.run(for: Self.timeout + Self.election)
    #expect(leaders(of: cluster) == ["a"])
  }
}
