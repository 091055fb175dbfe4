import LogFormat
import NIOCore
import Testing

@testable import Raft

@Suite("Raft: storage")
struct StorageTests {
  private func cluster(fullAt name: String) -> TestCluster {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.nodes[name]?.isDiskSlow = true
    return cluster
  }

  @Test("a truncation that a full disk refused is done once there is space, before anything is appended")
  func refusedTruncation() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    let old: [RecordBatch] = [.entry(2, term: 2), .entry(3, term: 2)]
    cluster.say(.append(term: 2, after: .at(1, 1), old), from: "a", to: "b")
    cluster.nodes["b"]?.isDiskSlow = true
    cluster.say(.append(term: 2, after: .at(3, 2), [.entry(4, term: 2)]), from: "a", to: "b")
    // The disk refuses entry 4; until the core hears of that, it asks for more.
    cluster.say(.append(term: 3, after: .at(2, 2), [.entry(3, term: 3)]), from: "c", to: "b")
    cluster.nodes["b"]?.isDiskFull = true
    cluster.finishWrites(of: "b")
    cluster.nodes["b"]?.isDiskFull = false
    cluster.nodes["b"]?.isDiskSlow = false
    cluster.step("b", .spaceReturned)
    cluster.say(
      .append(term: 3, after: .at(2, 2), [.entry(3, term: 3), .entry(4, term: 3)]), from: "c", to: "b")
    #expect(cluster.nodes["b"]?.disk.batches.map(\.term) == [Term(1), Term(2), Term(3), Term(3)])
    #expect(cluster["b"].status.flushedIndex == LogIndex(4))
    #expect(cluster.violations == [])
  }

  @Test("an entry that a full disk has, and did not sync, is acknowledged in the end")
  func acceptedEntry() {
    var cluster = cluster(fullAt: "b")
    let both: [RecordBatch] = [.entry(2, term: 2), .entry(3, term: 2)]
    cluster.say(.append(term: 2, after: .at(1, 1), [both[0]]), from: "a", to: "b")
    cluster.say(.append(term: 2, after: .at(2, 2), [both[1]]), from: "a", to: "b")
    // In one drain: the first is written, the second is not, and nothing is synced.
    cluster.nodes["b"]?.disk.batches.append(both[0])
    cluster.refuseWrites(of: "b")
    cluster.nodes["b"]?.isDiskSlow = false
    cluster.finishWrites(of: "b")
    cluster.step("b", .spaceReturned)
    cluster.clearTranscript()
    cluster.say(.append(term: 2, after: .at(1, 1), [both[0]]), from: "a", to: "b")
    #expect(cluster.transcript.last == "b: →a accepted term 2 matched 2 flushed 2")
  }

  @Test("a reset that a full disk refused with all else is done at once, for it makes space")
  func refusedReset() {
    var cluster = cluster(fullAt: "b")
    cluster.say(.append(term: 2, after: .at(1, 1), [.entry(2, term: 2)]), from: "a", to: "b")
    let start = LogEnd(nextIndex: LogIndex(10), nextOffset: Offset(7), lastTerm: Term(2))
    let configuration = cluster["b"].configurations.newest
    if let configuration {
      let snapshot = Snapshot(start: start, configuration: configuration, state: ByteBuffer())
      cluster.say(.snapshot(InstallSnapshot(term: Term(2), snapshot: snapshot)), from: "a", to: "b")
    }
    cluster.nodes["b"]?.isDiskFull = true
    cluster.finishWrites(of: "b")
    #expect(cluster.nodes["b"]?.disk.start == start)
    #expect(cluster["b"].status.flushedIndex == LogIndex(9))
  }

  private func configuration(_ index: UInt64, _ voters: [String]) -> RecordBatch {
    let members = voters.map { Member(peer: TestCluster.peer($0), address: "\($0):8400", role: .voter) }
    let time = Timestamp(microseconds: 0)
    return RecordBatch(
      kind: .configuration, payload: Configuration(clusterID: "test", members: members).encoded(), timestamp: time
    ).stamped(index: LogIndex(index), term: Term(2), baseOffset: Offset(0), appendTime: time)
  }

  @Test("two configurations that a full disk refused are both taken back")
  func refusedConfigurations() {
    var cluster = cluster(fullAt: "b")
    let entries = [configuration(2, ["a", "b", "c", "d"]), configuration(3, ["a", "b", "c", "d", "e"])]
    cluster.say(.append(term: 2, after: .at(1, 1), entries, commit: 3), from: "a", to: "b")
    cluster.nodes["b"]?.isDiskFull = true
    cluster.finishWrites(of: "b")
    #expect(cluster["b"].status.configuration?.configuration.description == "a b c")
  }

  @Test("a lone voter without space for records leads, is read to the end, refuses records and commits retention")
  func loneVoterWithoutSpace() {
    var cluster = TestCluster(voters: ["a"])
    cluster.elect("a")
    cluster.nodes["a"]?.isFullOfRecords = true
    cluster.propose("one", at: "a")
    cluster.run(for: .milliseconds(10))
    #expect(cluster.role(of: "a") == .leader)
    cluster.read(at: "a")
    #expect(cluster.answers(of: "a").last == "read 2 at 3")
    cluster.propose("two", at: "a")
    #expect(cluster.answers(of: "a").last == "request 3 refused: noSpace")
    let retention = RecordBatch.retention(from: Offset(0), timestamp: Timestamp(microseconds: 0))
    cluster.step("a", .propose([retention], cluster.makeRequest()))
    #expect(cluster.commit(of: "a") == 4)
    cluster.nodes["a"]?.isFullOfRecords = false
    cluster.run(for: .seconds(2))
    cluster.propose("three", at: "a")
    #expect(cluster.values(of: "a") == ["three"])
    #expect(cluster.violations == [])
  }

  @Test(
    "of three full disks, one leads whose log a quorum can follow; with space, a follower takes over and takes records")
  func threeWithoutSpace() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("c")
    cluster.nodes["a"]?.isFullOfRecords = true
    cluster.propose("one", at: "c")
    cluster.deliver()
    cluster.nodes["b"]?.isFullOfRecords = true
    cluster.propose("two", at: "c")
    cluster.deliver()
    cluster.nodes["c"]?.isFullOfRecords = true
    cluster.propose("three", at: "c")
    #expect(["a", "b", "c"].map { cluster.values(of: $0) } == [[], ["one"], ["one", "two"]])
    cluster.run(for: .seconds(20))
    #expect(["a", "b", "c"].map { cluster.role(of: $0) } == [.follower, .leader, .follower])
    #expect(cluster.values(of: "c") == ["one"], "what was never committed is cut off")
    cluster.read(at: "b")
    cluster.deliver()
    #expect(cluster.answers(of: "b").last?.hasPrefix("read 4 at ") == true)

    cluster.nodes["a"]?.isFullOfRecords = false
    // Who refused entries for long is tried once in ten election time-outs.
    cluster.run(for: .seconds(20))
    #expect(cluster.role(of: "a") == .leader)
    cluster.nodes["b"]?.isFullOfRecords = false
    cluster.run(for: .seconds(2))
    cluster.propose("four", at: "a")
    cluster.run(for: .seconds(1))
    #expect(cluster.values(of: "b") == ["one", "four"])
    #expect(cluster.violations == [])
  }

  @Test("a leader steps down for full followers that cannot take its last records", arguments: [false, true])
  func followersFillUp(demotesOne: Bool) {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.propose("one", at: "a")
    cluster.deliver()
    for name in ["b", "c"] { cluster.nodes[name]?.isFullOfRecords = true }
    cluster.propose("two", at: "a")
    if demotesOne { cluster.change(.demote(NodeID("c")), at: "a") }
    cluster.run(for: .seconds(20))
    #expect(cluster.values(of: "a") == ["one"])
    // An entry without records, such as one that deletes, is committed again.
    #expect(cluster.role(of: "a") == .leader && cluster.commit(of: "a") == cluster["a"].status.lastIndex.rawValue)
    #expect(cluster.violations == [])
  }

  @Test("a leader stays, and answers reads, if its full followers could not elect another")
  func onlyFollowerFillsUp() {
    var cluster = TestCluster(voters: ["a", "b"])
    cluster.elect("a")
    let term = cluster.term(of: "a")
    cluster.nodes["b"]?.isFullOfRecords = true
    cluster.propose("one", at: "a")
    cluster.run(for: .seconds(20))
    #expect(cluster.role(of: "a") == .leader && cluster.term(of: "a") == term)
  }

  @Test("two logs that three full disks cannot follow do not keep the lead between them")
  func twoAheadOfAFullQuorum() {
    let names = ["a", "b", "c", "d", "e"]
    var cluster = TestCluster(voters: names)
    cluster.elect("a")
    cluster.propose("one", at: "a")
    cluster.run(for: .seconds(1))
    for name in ["c", "d", "e"] { cluster.nodes[name]?.isFullOfRecords = true }
    cluster.propose("two", at: "a")
    cluster.run(for: .seconds(1))
    cluster.restart("a")
    cluster.run(for: .seconds(30))
    // One of the three led, and then handed over to a node that has space.
    #expect(names.map { cluster.values(of: $0) } == names.map { _ in ["one"] })
    let leader = names.first { cluster.role(of: $0) == .leader } ?? "nobody"
    #expect(["a", "b"].contains(leader))
    cluster.read(at: leader)
    cluster.deliver()
    #expect(cluster.answers(of: leader).last?.hasPrefix("read 3 at ") == true)
    #expect(cluster.violations == [])
  }

  @Test("followers whose disks are slower than elections keep their leader")
  func slowDisks() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    for name in ["b", "c"] { cluster.nodes[name]?.isDiskSlow = true }
    cluster.timeOut("a")
    cluster.deliver()
    for name in ["b", "c"] { cluster.finishWrites(of: name) }
    cluster.deliver()
    #expect(cluster.role(of: "a") == .leader)
    cluster.run(for: .seconds(30))
    #expect(cluster.role(of: "a") == .leader && cluster.term(of: "a") == 2)
    #expect(cluster.commit(of: "a") == 0)
    cluster.finishWrites(of: "b")
    cluster.deliver()
    #expect(cluster.commit(of: "a") == 2)
  }

  @Test("a leader that cannot commit for want of space elsewhere takes records in its first term alone")
  func uncommittedTail() {
    var cluster = TestCluster(voters: ["a", "b"])
    cluster.elect("a")
    cluster.nodes["b"]?.isFullOfRecords = true
    cluster.propose("one", at: "a")
    cluster.run(for: .seconds(1))
    cluster.restart("a")
    var terms: Set<UInt64> = []
    for _ in 0..<300 {
      cluster.run(for: .milliseconds(200))
      guard cluster.role(of: "a") == .leader else { continue }
      terms.insert(cluster.term(of: "a"))
      cluster.propose("term \(cluster.term(of: "a"))", at: "a")
    }
    #expect(terms.count > 3)
    #expect(Set(cluster.values(of: "a")) == ["one", "term \(terms.min() ?? 0)"])

    cluster.nodes["b"]?.isFullOfRecords = false
    cluster.run(for: .seconds(30))
    cluster.propose("two", at: "a")
    cluster.run(for: .seconds(1))
    #expect(cluster.values(of: "b").last == "two" && cluster.values(of: "b") == cluster.values(of: "a"))
    #expect(cluster.violations == [])
  }

  @Test("while nothing is committed, retention adds one entry and no more")
  func retentionWaits() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    for name in ["b", "c"] { cluster.nodes[name]?.isDiskSlow = true }
    func retain() -> String? {
      let retention = RecordBatch.retention(from: Offset(0), timestamp: Timestamp(microseconds: 0))
      cluster.step("a", .propose([retention], cluster.makeRequest()))
      cluster.deliver()
      return cluster.answers(of: "a").last
    }
    #expect(retain()?.contains("refused") == false)
    #expect(retain()?.contains("refused: overloaded") == true)
    for name in ["b", "c"] { cluster.finishWrites(of: name) }
    cluster.deliver()
    #expect(retain()?.contains("refused") == false)
  }

  @Test("what is known to be committed at the start counts at once")
  func committedAtStart() {
    var cluster = TestCluster(voters: ["a", "b"])
    cluster.elect("a")
    cluster.propose("one", at: "a")
    cluster.deliver()
    guard let disk = cluster.nodes["a"]?.disk else { return }
    var restored = disk.restored
    restored.committed = LogIndex(3)
    let core = RaftCore(peer: TestCluster.peer("a"), restored: restored, seed: 1, at: cluster.now)
    #expect(core.commitIndex == LogIndex(3))
  }

  @Test("that a configuration is committed is told again when a full disk had refused it")
  func refusedCommittedConfiguration() {
    var cluster = cluster(fullAt: "b")
    let entry = configuration(2, ["a", "b", "c", "d"])
    cluster.say(.append(term: 2, after: .at(1, 1), [entry], commit: 2), from: "a", to: "b")
    cluster.nodes["b"]?.isDiskFull = true
    cluster.finishWrites(of: "b")
    cluster.nodes["b"]?.isDiskFull = false
    cluster.nodes["b"]?.isDiskSlow = false
    cluster.step("b", .spaceReturned)
    cluster.clearTranscript()
    cluster.say(.append(term: 2, after: .at(1, 1), [entry], commit: 2), from: "a", to: "b")
    #expect(cluster.transcript.contains("b: members a b c d at 2 committed"))
  }
}
