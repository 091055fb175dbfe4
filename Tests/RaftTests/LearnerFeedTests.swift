import LogFormat
import Testing

@testable import Raft

@Suite struct LearnerFeedTests {
  private var cluster = TestCluster(voters: ["a", "b", "c"], learners: ["d", "e"])

  init() { cluster.elect("a") }

  private var sources: [String] { cluster["a"].status.followers.compactMap(\.source?.id.name).sorted() }

  private mutating func allowFeeds() {
    cluster.step("a", .allowFeeds)
    cluster.run(for: .seconds(1))
  }

  /// Returns the members that have sent entries to learners.
  private mutating func write(_ value: String, within seconds: Int = 1) -> Set<String> {
    let before = cluster.delivered.count
    cluster.propose(value, at: "a")
    cluster.deliver()
    cluster.run(for: .seconds(seconds))
    #expect(cluster.values(of: "d").last == value && cluster.values(of: "e").last == value)
    #expect(cluster.violations == [])
    let packets = cluster.delivered[before...].filter { $0.isTo("d") || $0.isTo("e") }
    return Set(packets.filter { if case .fedEntries = $0.message { true } else { $0.isAppend } }.map(\.sender.id.name))
  }

  @Test mutating func `The leader feeds learners until feeds are allowed, and then each follower feeds one`() {
    #expect(write("one") == ["a"])
    allowFeeds()
    #expect(write("two") == ["b", "c"])
  }

  @Test mutating func `An entry is not fed before it is committed`() {
    allowFeeds()
    cluster.isCut = { $0.isTo("a") && $0.isAppendResponse }
    cluster.propose("one", at: "a")
    cluster.deliver()
    cluster.run(for: .milliseconds(300))
    #expect(cluster.values(of: "b") == ["one"] && cluster.values(of: "d") + cluster.values(of: "e") == [])
  }

  /// Commits the values one by one, and returns the messages that feed them to d instead of delivering them.
  private mutating func withhold(_ values: String...) -> [TestCluster.Packet] {
    allowFeeds()
    for value in values {
      cluster.propose(value, at: "a")
      cluster.deliver { !$0.isTo("d") }
    }
    let withheld = cluster.intercept { $0.isTo("d") }
    #expect(withheld.count == values.count)
    return withheld
  }

  @Test(arguments: [[2, 1, 0], [1, 2], [0, 2]])
  mutating func `Fed entries that are overtaken or lost are repeated at once`(arrivals: [Int]) {
    let withheld = withhold("one", "two", "three")
    for position in arrivals { cluster.deliver(withheld[position]) }
    cluster.deliver()
    #expect(cluster.values(of: "d") == ["one", "two", "three"])
    #expect(cluster.violations == [])
  }

  @Test mutating func `A source repeats one message, however many were rejected behind a gap`() {
    for packet in withhold("one", "two", "three", "four").dropFirst() { cluster.deliver(packet) }
    cluster.deliver { !$0.isTo("d") }
    #expect(cluster.intercept { $0.isTo("d") }.count == 1)
  }

  @Test mutating func `The learners of a lost follower move, and come back with it`() {
    allowFeeds()
    cluster.isolate("b")
    _ = write("one", within: 5)
    #expect(sources == ["c", "c"])
    cluster.heal()
    cluster.run(for: .seconds(40))
    #expect(sources == ["b", "c"])
  }

  @Test mutating func `The leader feeds learners that no follower reaches`() {
    allowFeeds()
    cluster.isCut = { !$0.isFrom("a") && !$0.isTo("a") }
    #expect(write("one", within: 10) == ["a"])
  }

  @Test mutating func `A promoted learner is fed by the leader`() {
    allowFeeds()
    cluster.change(.promote(NodeID("d")), at: "a")
    _ = write("one")
    #expect(cluster["a"].status.followers.filter { $0.source != nil }.map(\.peer.id.name) == ["e"])
  }
}
