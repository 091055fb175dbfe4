import Basics
import Glibc
import Logging
import NIOCore
import NIOEmbedded
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState
@testable import Transport

@Suite struct DescriptorBudgetTests {
  private typealias Port = ConnectionTable.Port
  private typealias Owner = ConnectionTable.Owner

  private static func budget(_ limit: Int, hasArchive: Bool = false) -> DescriptorBudget {
    DescriptorBudget(limit: limit, eventLoops: 3, readers: 2, hasArchive: hasArchive)
  }

  private static func user(_ name: String) -> Owner { .user(Array(name.utf8)) }

  /// Opens connections until one is refused, which stays and waits.
  private func fill(
    _ table: inout ConnectionTable, _ port: Port, for owner: Owner
  ) -> (count: Int, refusal: ConnectionTable.Refusal) {
    var count = 0
    while true {
      let id = table.open(on: port == .streams ? .http : port, from: "a").id
      do throws(ConnectionTable.Refusal) { try table.activate(id, on: port, for: owner) } catch {
        return (count, error)
      }
      count += 1
    }
  }

  // MARK: The budget

  @Test(arguments: [
    (256, false, 64, false), (512, false, 161, true), (512, true, 65, true), (1_024, false, 545, true),
    (1_024, true, 449, true), (4_096, false, 3_105, true), (65_536, false, 63_585, true),
  ])
  func `Clients get what the reserve leaves`(limit: Int, hasArchive: Bool, connections: Int, isCovered: Bool) {
    let budget = Self.budget(limit, hasArchive: hasArchive)
    #expect(budget.connections == connections)
    #expect(budget.isCovered == isCovered)
  }

  @Test func `The reserve covers the segments that the log keeps open`() {
    #expect(DescriptorBudget.sealedSegmentFiles == 2 * SegmentCache.limit)
  }

  @Test func `With a plentiful limit, one user reaches the documented limits, and another still connects`() {
    let budget = Self.budget(65_536)
    #expect([budget.peerConnections, budget.forwardedCalls, budget.gossipStreams] == [128, 64, 128])
    var table = ConnectionTable(capacity: budget.connections)
    for (port, maximum) in [(Port.kafka, 16_384), (.rpc, 10_000)] {
      let (count, refusal) = fill(&table, port, for: Self.user("u"))
      #expect(count == maximum)
      #expect(refusal == .portIsAtMaximum(port))
      #expect(fill(&table, port, for: Self.user("another on \(port)")).count == 64)
    }
  }

  // MARK: Waiting connections

  @Test(arguments: [
    // The oldest goes, unless an address has a crowd. Between equal crowds the age decides again.
    ("abcdefghijklmnopqrst", 0), ("abbbbbbbbcdefghijklm", 0), ("abbbbbbbbbcdefghijkl", 1),
    ("abbbbbbbbbcccccccccc", 10), ("adcccccccccbbbbbbbbb", 2),
  ])
  func `A full table displaces a waiting connection`(addresses: String, displaced: Int) {
    var table = ConnectionTable(capacity: 20)
    let opened = addresses.map { table.open(on: .kafka, from: String($0)) }
    #expect(opened.allSatisfy { $0.displaced == nil })
    #expect(table.open(on: .kafka, from: "z").displaced?.id == opened[displaced].id)
    #expect(table.waiting(on: .kafka) == 20)
  }

  @Test func `A crowd on one port displaces only its own`() {
    var table = ConnectionTable(capacity: 20)
    let probe = table.open(on: .ops, from: "a").id
    for _ in 0..<100 { _ = table.open(on: .rpc, from: "a") }
    #expect(table.open(on: .http, from: "a").displaced?.port == .rpc)
    #expect(table.contains(probe))
  }

  @Test func `An active connection is displaced only after it rests`() throws {
    var table = ConnectionTable(capacity: 20)
    let id = table.open(on: .http, from: "a").id
    try table.activate(id, on: .http, for: Self.user("u"))
    for _ in 0..<100 { _ = table.open(on: .http, from: "a") }
    table.rest(id)
    #expect(table.mostOfOneOwner == 0)
    for _ in 0..<19 { _ = table.open(on: .http, from: "a") }
    #expect(table.open(on: .http, from: "a").displaced?.id == id)
  }

  @Test func `Waiting connections are bounded even if descriptors are not`() {
    var table = ConnectionTable(capacity: 1_000_000)
    for _ in 0..<3_000 { _ = table.open(on: .ops, from: "a") }
    #expect(table.waiting(on: .ops) == 2_048)
  }

  @Test(arguments: [ConnectionTable.Port.http, .streams])
  func `A memory limit bounds HTTP's connections, and leaves a newcomer some`(port: ConnectionTable.Port) {
    var table = ConnectionTable(capacity: 1_000_000, memoryBytes: 256 << 20)
    let (count, refusal) = fill(&table, port, for: Self.user("a"))
    #expect(count == 1_365 && refusal == .noMemory(port))
    #expect(fill(&table, port, for: Self.user("b")).count == 64)
  }

  // MARK: Shares

  @Test func `Each caller gets four fifths of what the others leave, and each port keeps a reserve`() {
    // The table has 200 slots: 25 for waiting connections and 10 for each of the four other ports.
    var table = ConnectionTable(capacity: 200)
    let first = fill(&table, .kafka, for: Self.user("a"))
    #expect(first.count == 108)
    #expect(first.refusal == .overShare(Self.user("a"), held: 108))
    #expect(fill(&table, .streams, for: Self.user("a")).count == 8)
    #expect(["b", "c", "d"].map { fill(&table, .kafka, for: Self.user($0)).count } == [22, 4, 1])
    #expect(fill(&table, .kafka, for: Self.user("e")).refusal == .noDescriptors(.kafka))
    #expect(fill(&table, .ops, for: .address("a", .ops)).count == 8)
  }

  @Test func `Without logins, the teams and ports of one address have their own shares`() {
    var table = ConnectionTable(capacity: 200)
    let wanted: [(Port, String?)] = [(.streams, "a"), (.streams, "b"), (.http, nil)]
    let counts = wanted.map { fill(&table, $0, for: Owner(user: nil, address: "proxy", port: $0, team: $1)).count }
    #expect(counts == [108, 22, 12])
  }

  @Test(arguments: 0..<5 as Range<UInt64>)
  func `No history overfills the table, displaces an active connection, or loses a place`(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    var table = ConnectionTable(capacity: 64)
    var open: [Int] = []
    var active: Set<Int> = []
    for _ in 0..<3_000 {
      let name = "\(Int.random(in: 0..<4, using: &random))"
      let id = open.randomElement(using: &random) ?? 0
      switch Int.random(in: 0..<10, using: &random) {
      case 0..<4:
        let (new, displaced) = table.open(on: Port.listening.randomElement(using: &random) ?? .rpc, from: name)
        #expect(!active.contains(displaced?.id ?? 0))
        open = open.filter { $0 != displaced?.id } + [new]
      case 4..<8:
        let port = Port.allCases.randomElement(using: &random) ?? .rpc
        active.remove(id)
        if (try? table.activate(id, on: port, for: Self.user(name))) != nil, id != 0 { active.insert(id) }
      case 8:
        table.rest(id)
        active.remove(id)
      default:
        table.close(id)
        active.remove(id)
        open.removeAll { $0 == id }
      }
      #expect(open.count <= 64)
    }
    for id in open { table.close(id) }
    #expect(Port.allCases.allSatisfy { table.active(on: $0) + table.waiting(on: $0) == 0 })
    #expect(table.mostOfOneOwner == 0)
  }

  // MARK: Listeners

  private final class ReadCounter: ChannelOutboundHandler {
    typealias OutboundIn = Never

    var reads = 0

    func read(context: ChannelHandlerContext) { reads += 1 }
  }

  @Test func `A listener pauses until its connections are counted, and after a failure`() throws {
    let keeper = ConnectionKeeper(budget: Self.budget(512), logger: .silent)
    let listener = EmbeddedChannel()
    try keeper.pace(listener, of: .ops)
    let counter = ReadCounter()
    try listener.pipeline.syncOperations.addHandler(counter, position: .first)
    let accepted: [any Channel] = [EmbeddedChannel(), EmbeddedChannel()]
    for channel in accepted { listener.pipeline.fireChannelRead(channel) }
    listener.read()
    #expect(counter.reads == 0)
    _ = keeper.admit(accepted[0], on: .ops)
    listener.embeddedEventLoop.advanceTime(by: .milliseconds(1))
    #expect(counter.reads == 1)

    listener.pipeline.fireErrorCaught(IOError(errnoCode: EMFILE, reason: "accept"))
    try listener.throwIfErrorCaught()
    listener.read()
    #expect(counter.reads == 1)
    listener.embeddedEventLoop.advanceTime(by: AcceptPacer.pauseAfterFailure)
    listener.read()
    #expect(counter.reads == 2)
    for channel in accepted + [listener] {
      channel.close(promise: nil)
      (channel as? EmbeddedChannel)?.embeddedEventLoop.run()
    }
  }
}
