import LogFormat
import NIOCore
import Testing

@testable import Raft

@Suite("Raft: a leader without entries that a follower has committed")
struct DivergenceTests {
  enum Contradiction: CaseIterable {
    case previous, question, entries, onlyCommittedEntries, fedEntries, snapshot, removedEntry
  }

  /// b has committed entries 2 to 4 of term 2, and hears a in term 3.
  private func committed() -> TestCluster {
    var cluster = TestCluster(voters: ["a"], learners: ["b", "c"])
    let entries: [RecordBatch] = [.entry(2, term: 2), .entry(3, term: 2), .entry(4, term: 2)]
    cluster.say(.append(term: 2, after: .at(1, 1), entries, commit: 4), from: "a", to: "b")
    cluster.say(.heartbeat(term: 3), from: "a", to: "b")
    return cluster
  }

  @Test("the follower takes and acknowledges nothing in that term", arguments: Contradiction.allCases)
  func refused(contradiction: Contradiction) throws {
    var cluster = committed()
    if contradiction == .removedEntry { cluster.removeEntries(before: 5, of: "b") }
    let other: [RecordBatch] = [.entry(3, term: 3), .entry(4, term: 3), .entry(5, term: 3)]
    let request = AppendRequest(term: Term(3), previous: .at(2, 2), commitIndex: LogIndex(5), batches: other)
    let snapshot = Snapshot(
      start: LogEnd(nextIndex: LogIndex(5), nextOffset: Offset(0), lastTerm: Term(3)),
      configuration: try #require(cluster["b"].configurations.newest), state: ByteBuffer())
    let message: Message =
      switch contradiction {
      case .previous: .append(term: 3, after: .at(4, 3), [other[2]], commit: 5)
      case .question: .append(term: 3, after: .at(4, 3))
      case .entries: .appendRequest(request)
      case .onlyCommittedEntries, .removedEntry: .append(term: 3, after: .at(2, 2), [other[0]])
      case .fedEntries: .fedEntries(request)
      case .snapshot: .snapshot(InstallSnapshot(term: Term(3), snapshot: snapshot))
      }
    let transcript = cluster.transcript { cluster in
      cluster.say(message, from: contradiction == .fedEntries ? "c" : "a", to: "b")
      // The answer would cover all that is committed here.
      cluster.say(.append(term: 3, after: .at(1, 1), [.entry(2, term: 2)]), from: "a", to: "b")
    }
    #expect(transcript == [])
    #expect(cluster["b"].status.hasDiverged)

    cluster.say(.append(term: 4, after: .at(4, 2), [.entry(5, term: 4)]), from: "c", to: "b")
    #expect(cluster["b"].status.lastIndex == LogIndex(5) && !cluster["b"].status.hasDiverged)
  }

  @Test("a late request for committed entries is no contradiction, even if they are removed", arguments: [true, false])
  func late(isRemoved: Bool) {
    var cluster = committed()
    if isRemoved { cluster.removeEntries(before: 5, of: "b") }
    let transcript = cluster.transcript { cluster in
      cluster.say(.append(term: 3, after: .at(1, 1), [.entry(2, term: 2)]), from: "a", to: "b")
    }
    #expect(transcript == ["b: →a accepted term 3 matched 4 flushed 4"])
  }

  /// Terms 1 to `count`, of two entries each. Term n has the origin n, unless it is `reused`.
  private func history(ofTerms count: UInt64, reused: UInt64? = nil) throws -> [LeaderHistory] {
    var terms = TermHistory()
    for term in 1...count { terms.append(Term(term), at: LogIndex(2 * term - 1)) }
    let messages = LeaderHistory.messages(for: terms) {
      Timestamp(microseconds: $0.rawValue == reused ? -1 : Int64($0.rawValue))
    }
    let codec = MessageCodec(maximumFrameBytes: 1 << 10)
    return try messages.map { message in
      var frame = ByteBuffer()
      codec.encode(message, into: &frame)
      return try #require(try codec.decode(&frame).flatMap(LeaderHistory.init))
    }
  }

  @Test("a leader's history shows each reused term and each replaced entry", arguments: [1, 2, 32, 33, 70] as [UInt64])
  func historyContradicts(count: UInt64) throws {
    func contradicts(_ parts: [LeaderHistory], committed: EntryID?) -> Bool {
      parts.contains { $0.contradicts(committed: committed) { Timestamp(microseconds: Int64($0.rawValue)) } }
    }
    let sound = try history(ofTerms: count)
    for term in 1...count {
      #expect(contradicts(try history(ofTerms: count, reused: term), committed: nil))
      #expect(!contradicts(sound, committed: .at(2 * term - 1, term)))
      #expect(!contradicts(sound, committed: .at(2 * term, term)))
      #expect(contradicts(sound, committed: .at(2 * term, term - 1)))
    }
    #expect(!contradicts(sound, committed: .at(1000, count)))
    #expect(contradicts(sound, committed: .at(1000, count - 1)))
  }

  @Test("a core ignores a leader's history, as those of earlier releases do")
  func historyIsIgnored() throws {
    var cluster = committed()
    let terms = try #require(TermHistory(runs: [.init(term: Term(3), start: LogIndex(4))]))
    let transcript = cluster.transcript { cluster in
      for message in LeaderHistory.messages(for: terms, origin: { _ in nil }) {
        cluster.say(message, from: "a", to: "b")
      }
    }
    #expect(transcript == [] && !cluster["b"].hasDiverged)
  }

  @Test("only a leader whose term is not over contradicts a voter, which can still be elected")
  func contradictedVoter() throws {
    var core = TestCluster(voters: ["a", "b", "c"])["b"]
    _ = core.step(.contradicted(in: Term(0)), at: core.now)
    try #require(core.canCampaign && !core.hasDiverged)
    _ = core.step(.contradicted(in: Term(3)), at: core.now)
    core.becomeFollower(term: Term(4), leader: nil)
    #expect(core.hasDiverged && core.canCampaign)
  }

  @Test("a sole voter whose log was cut reports its learner, which keeps its records")
  func reported() throws {
    var cluster = TestCluster(voters: ["a"], learners: ["b"])
    cluster.elect("a")
    cluster.propose("kept", "cut", at: "a")
    cluster.run(for: .seconds(1))
    try #require(cluster.commit(of: "b") == 4)
    var disk = try #require(cluster.nodes["a"]?.disk)
    disk.batches.removeLast()
    cluster.start("a", disk: disk)
    cluster.elect("a")
    cluster.propose("new", at: "a")
    cluster.run(for: .seconds(60))
    #expect(cluster.values(of: "b") == ["kept", "cut"] && cluster["b"].status.hasDiverged)
    let learner = try #require(cluster["a"].status.followers.first)
    #expect(learner.refusesEntries && learner.match == LogIndex(0))
    cluster.read(at: "b")
    cluster.deliver()
    let reads = cluster.answers(of: "b").filter { $0.hasPrefix("read") }
    #expect(reads.count == 1 && reads.allSatisfy { !$0.contains(" at ") }, "it confirms no read: \(reads)")
  }
}
