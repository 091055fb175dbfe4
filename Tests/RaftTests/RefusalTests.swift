import LogFormat
import Testing

@testable import Raft

/// A follower that answers, and takes none of the entries that it is sent.
@Suite("Raft: a follower that refuses entries")
struct RefusalTests {
  private func entriesSent(to name: String, in cluster: TestCluster) -> Int {
    cluster.delivered.count { packet in
      guard packet.isTo(name), case .appendRequest(let request) = packet.message else { return false }
      return !request.batches.isEmpty
    }
  }

  private func isRefusing(_ name: String, in cluster: TestCluster) -> Bool? {
    cluster["a"].status.followers.first { $0.peer.id.name == name }?.refusesEntries
  }

  @Test("it is sent them more and more seldom, is known to refuse them, and catches up once it takes them")
  func fullFollower() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.nodes["b"]?.isDiskFull = true
    cluster.propose("one", at: "a")
    cluster.deliver()
    let before = entriesSent(to: "b", in: cluster)
    cluster.run(for: .seconds(60))
    #expect((1...15).contains(entriesSent(to: "b", in: cluster) - before))
    #expect(isRefusing("b", in: cluster) == true && isRefusing("c", in: cluster) == false)
    #expect(cluster.values(of: "c") == ["one"])

    cluster.nodes["b"]?.isDiskFull = false
    cluster.run(for: .seconds(12))
    #expect(cluster.values(of: "b") == ["one"])
    #expect(isRefusing("b", in: cluster) == false)
  }

  @Test("one whose connection breaks with each sending is not sent them without end")
  func brokenConnection() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    var sent = 0
    cluster.propose("one", at: "a")
    for _ in 0..<600 {
      let lost = cluster.intercept { packet in
        guard packet.isTo("b"), case .appendRequest(let request) = packet.message else { return false }
        return !request.batches.isEmpty
      }
      sent += lost.count
      cluster.deliver()
      if !lost.isEmpty { cluster.step("a", .disconnected(TestCluster.peer("b"))) }
      cluster.advance(by: .milliseconds(100))
      for name in ["a", "b", "c"] { cluster.step(name, .timer) }
    }
    #expect((4...20).contains(sent), "\(sent) in a minute")
    #expect(isRefusing("b", in: cluster) == true)
  }

  @Test("an entry that had arrived before the disk refused it is sent again, though nothing follows it")
  func refusedAfterArrival() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.nodes["b"]?.isDiskSlow = true
    cluster.elect("a")
    // The new term comes to the disk, and with that the entry is acknowledged as received. Then there is no more space.
    cluster.nodes["b"]?.isDiskFull = true
    while let write = cluster.nodes["b"]?.writes.first?.write {
      cluster.finishWrite(of: "b")
      if case .append = write { break }
    }
    cluster.deliver()
    #expect(cluster["b"].status.lastIndex == LogIndex(1))
    cluster.nodes["b"]?.isDiskFull = false
    cluster.nodes["b"]?.isDiskSlow = false
    cluster.run(for: .seconds(15))
    #expect(cluster["b"].status.flushedIndex == cluster["a"].status.lastIndex)
  }

  @Test("a leader that cannot read an entry that it alone has steps down, and the others go on without the entry")
  func unreadableUncommitted() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.isolate("a")
    cluster.propose("damaged", at: "a")
    cluster.deliver()
    cluster.heal()
    cluster.nodes["a"]?.isFetchSlow = true
    for _ in 0..<200 {
      while case .fetch(let id, _, _)? = cluster.nodes["a"]?.fetches.popLast() { cluster.step("a", .fetched(id, [])) }
      cluster.advance(by: .milliseconds(100))
      for name in ["a", "b", "c"] { cluster.step(name, .timer) }
      cluster.deliver()
    }
    #expect(cluster["a"].status.role.role == .follower)
    #expect(["b", "c"].count { cluster[$0].status.hasCommittedInTerm } == 1)
    #expect(cluster.values(of: "a") == [])
  }

  @Test("what the leader cannot read from its own log is tried more and more seldom, and is no refusal")
  func unreadable() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.isolate("b")
    cluster.propose("one", at: "a")
    cluster.deliver()
    cluster.heal()
    cluster.nodes["a"]?.isFetchSlow = true
    var reads = 0
    for _ in 0..<600 {
      while case .fetch(let id, _, _)? = cluster.nodes["a"]?.fetches.popLast() {
        reads += 1
        cluster.step("a", .fetched(id, []))
      }
      cluster.advance(by: .milliseconds(100))
      for name in ["a", "b", "c"] { cluster.step(name, .timer) }
      cluster.deliver()
    }
    #expect((4...20).contains(reads), "\(reads) in a minute")
    #expect(isRefusing("b", in: cluster) == false)
    cluster.nodes["a"]?.isFetchSlow = false
    cluster.finishFetches(of: "a")
    cluster.run(for: .seconds(12))
    #expect(cluster.values(of: "b") == ["one"])
  }

  @Test("one that was away gets everything at once")
  func awayFollower() {
    var cluster = TestCluster(voters: ["a", "b", "c"])
    cluster.elect("a")
    cluster.isolate("b")
    cluster.propose("one", at: "a")
    cluster.run(for: .seconds(60))
    #expect(isRefusing("b", in: cluster) == false)
    cluster.heal()
    cluster.step("a", .disconnected(TestCluster.peer("b")))
    cluster.run(for: .milliseconds(300))
    #expect(cluster.values(of: "b") == ["one"])
  }

  @Test("the pause doubles from two heartbeats to ten election time-outs, after three tries")
  func pauses() {
    let settings = Settings()
    let now = Instant(nanoseconds: 1)
    var setbacks = Setbacks()
    let pauses = (0..<12).map { _ -> UInt64 in
      setbacks.add(at: now, settings)
      return ((setbacks.resumeAt ?? now).nanoseconds - now.nanoseconds) / 1_000_000
    }
    #expect(pauses == [0, 0, 0, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000, 10_000])
  }
}
