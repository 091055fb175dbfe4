import Basics
import LogFormat
import ReplicatedState
import Testing

@testable import Replication

@Suite struct TimekeeperTests {
  /// Times are in hours.
  enum Event: Sendable {
    case run(Int)
    /// The clock of the running node is set, so that it has this error.
    case set(Int)
    case sleep(Int)
    case freeze(Int)
    case restart(down: Int = 0, error: Int)
    /// The node restarts as a release that keeps no history.
    case restartEarlierRelease(error: Int)
    case write
    case hold(Int)
    case confirm
    /// The node restarts, and dies before it has stored a history.
    case crashAtStart(error: Int)
  }

  /// A single node, and the true time that it cannot see.
  private struct Node {
    var trueHours = 500_000
    var error = 0
    var uptime = 0
    var term = Term(1)
    var keepsHistory = true
    var version = ClusterVersion.newest
    var state = DerivedState()
    var tail = LogTail(term: Term(0), newest: nil, latest: nil)
    var index = LogIndex(0)
    var keeper: Timekeeper?
    var hold: RetentionHold?
    var writes: [(stamp: Timestamp, trueHours: Int)] = []

    var clock: Timestamp { Timestamp(milliseconds: Int64(trueHours + error) * 3_600_000) }
    var history: ClockHistory { keeper?.history ?? ClockHistory() }
    var ages: Ages { Ages(history, now: clock, quorum: QuorumTime(ofOnlyVoter: clock)) }
    var source: Timekeeper.Source {
      .init(stored: ClockHistory(storedIn: state.queues), origins: state.termOrigins, version: version)
    }

    init(_ events: [Event]) {
      append(RecordBatch(clusterVersion: .newest))
      for event in [.restart(error: 0)] + events { apply(event) }
    }

    mutating func apply(_ event: Event) {
      switch event {
      case .run(let hours): for _ in 0..<hours { apply(.freeze(1)) }
      case .set(let new): error = new
      case .sleep(let hours): trueHours += hours
      case .freeze(let hours):
        trueHours += hours
        uptime += hours
      case .restart(let down, let error): start(after: down, error: error, keepsHistory: true)
      case .restartEarlierRelease(let error): start(after: 0, error: error, keepsHistory: false)
      case .crashAtStart(let error): return start(after: 0, error: error, keepsHistory: true)
      case .confirm: keeper?.confirm(date: .distantFuture)
      case .write:
        append(.noOperation(timestamp: clock))
        writes.append((clock, trueHours))
      case .hold(let hours): hold = RetentionHold(.requested, until: Int64(trueHours + error + hours) * 3600)
      }
      let source = source
      let (time, uptime) = (clock, Duration.seconds(uptime * 3600))
      _ = keeper?.review(time: time, uptime: uptime, leading: term, hasLeader: true, hold: hold) { source }
      guard keepsHistory, keeper?.needsStoring == true else { return }
      append(history.entry)
      keeper?.stored(at: uptime)
    }

    private mutating func start(after down: Int, error: Int, keepsHistory: Bool) {
      trueHours += down
      self.error = error
      self.keepsHistory = keepsHistory
      if !keepsHistory { version = .version5 }
      uptime = 0
      term = Term(term.rawValue + 1)
      keeper = Timekeeper(tail: tail, before: index.advanced(by: 1), time: clock, uptime: .zero)
      append(.noOperation(timestamp: clock))
    }

    private mutating func append(_ entry: RecordBatch) {
      let time = clock
      index = index.advanced(by: 1)
      state.apply(entry.stamped(index: index, term: term, baseOffset: Offset(0), appendTime: time))
      tail = LogTail(term: term, newest: time, latest: state.maximumAppendTime)
      keeper?.appended(index, in: term, at: time)
    }
  }

  private static let emptyTail = LogTail(term: Term(1), newest: nil, latest: nil)

  private func hours(_ duration: Duration) -> Int { Int(duration.components.seconds / 3600) }

  private static let cases: [([Event], [Int])] = [
    ([.write, .run(5), .restart(down: 100, error: 0), .write, .run(23)], [28, 23]),
    ([.write, .run(5), .restart(down: 100, error: 0), .write, .run(24)], [129, 24]),
    ([.write, .restart(down: 100, error: 0), .run(2), .confirm, .restart(error: 0)], [102]),
    ([.write, .restart(error: 8760), .run(12), .restart(error: 8760), .run(11)], [23]),
    ([.write, .restart(error: 8760), .run(23), .set(0), .run(48)], [71]),
    ([.write, .restart(error: 8760), .run(23), .restart(down: 5, error: 0), .run(48)], [76]),
    ([.write, .crashAtStart(error: 8760), .restart(error: 8760), .run(23)], [23]),
    ([.write, .restart(error: 8760), .sleep(100), .freeze(100), .run(23)], [23]),
    ([.write] + Array(repeating: [.run(8), .restart(down: 16, error: 0)], count: 60).joined(), [60 * 24 - 3 * 16]),
    ([.write, .run(5), .restart(error: -720), .write, .run(3), .restart(error: 0), .run(2)], [10, 5]),
    ([.write, .restart(down: 100, error: -720), .write, .run(3), .restart(error: 0)], [3, 3]),
    ([.write, .restart(error: -720), .write, .restart(error: -240), .run(1)], [1, 1]),
    ([.write, .run(5), .restart(error: 720), .write, .run(3), .restart(error: 0), .write, .run(2)], [10, 5, 2]),
    ([.write, .run(5), .set(720), .write, .run(3), .restart(error: 720), .run(1)], [9, 4]),
    ([.write, .run(5), .set(-720), .write, .run(3), .set(0), .restart(down: 10, error: 0), .confirm], [18, 13]),
    ([.write, .run(5), .sleep(8), .write, .run(1)], [6, 1]),
    ([.write, .run(5), .restartEarlierRelease(error: -720), .write, .restart(error: 0), .run(2)], [2, 2]),
    (
      [.restartEarlierRelease(error: -720), .write, .restartEarlierRelease(error: 0), .restart(error: 0), .run(2)], [2]
    ),
  ]

  @Test(arguments: cases)
  func `Running time counts, downtime after a day, and steps of the clock never`(events: [Event], expected: [Int]) {
    let node = Node(events)
    #expect(node.writes.map { hours(node.ages.age(of: $0.stamp)) } == expected)
  }

  @Test(arguments: [Event.restart(down: 192, error: 0), .restart(error: 192), .sleep(192), .freeze(192), .set(192)])
  func `A running age adds up across an interruption, and leaves it out`(interruption: Event) {
    let node = Node([.write, .run(5), interruption, .run(2)])
    #expect(hours(node.ages.runningAge(of: node.writes[0].stamp)) == 7)
  }

  @Test func `A follower that takes over from a leader whose clock was behind sees no downtime`() throws {
    let node = Node([.restart(down: 240, error: -120), .write])
    let now = node.clock.advanced(by: .seconds(120 * 3600))
    var follower = Timekeeper(tail: Self.emptyTail, before: LogIndex(1), time: now, uptime: .zero)
    follower.appended(LogIndex(1), in: node.term, at: node.clock)
    follower.appended(LogIndex(2), in: Term(9), at: now)
    _ = follower.review(time: now, uptime: .zero, leading: Term(9), hasLeader: true, hold: nil) {
      Timekeeper.Source(stored: nil, origins: node.state.termOrigins, version: .newest)
    }
    let ages = Ages(try #require(follower.history), now: now, quorum: QuorumTime(ofOnlyVoter: now))
    #expect(ages.age(of: node.writes[0].stamp) == .zero && follower.needsStoring)
  }

  @Test(arguments: [ClusterVersion.topics, .version4])
  func `Downtime waits although the first leader has not raised an old version`(version: ClusterVersion) throws {
    let written = Timestamp(milliseconds: 1_000_000_000)
    let now = written.advanced(by: .seconds(100 * 3600))
    let tail = LogTail(term: Term(1), newest: written, latest: written)
    var keeper = Timekeeper(tail: tail, before: LogIndex(5), time: now, uptime: .zero)
    keeper.appended(LogIndex(5), in: Term(2), at: now)
    keeper.appended(LogIndex(6), in: Term(3), at: now)
    _ = keeper.review(time: now, uptime: .zero, leading: Term(3), hasLeader: true, hold: nil) {
      Timekeeper.Source(stored: nil, origins: DerivedState().termOrigins, version: version)
    }
    let ages = Ages(try #require(keeper.history), now: now, quorum: QuorumTime(ofOnlyVoter: now))
    #expect(ages.age(of: written) == .zero && ages.waitingDowntime != nil && keeper.needsStoring)
  }

  @Test(arguments: [true, false])
  func `The idle time before an election is no downtime if there was a leader`(hasLeader: Bool) {
    let node = Node([.write])
    var follower = Timekeeper(tail: node.tail, before: LogIndex(9), time: node.clock, uptime: .zero)
    for minute in 0...50 {
      let uptime = Duration.seconds(minute * 60)
      let time = node.clock.advanced(by: uptime)
      if minute == 50 { follower.appended(LogIndex(9), in: Term(9), at: time) }
      let term = minute == 50 ? Term(9) : nil
      _ = follower.review(time: time, uptime: uptime, leading: term, hasLeader: hasLeader, hold: nil) { node.source }
    }
    #expect(follower.history?.waitingDowntime?.isWorthReporting == (hasLeader ? nil : false))
  }

  /// Otherwise an idle cluster that restarts every half hour would never have run for a day.
  @Test func `While downtime waits, a new leader stores its running time early`() {
    var node = Node([.restart(down: 100, error: 0)])
    var minutes: [Int] = []
    for minute in 1...130 {
      let uptime = Duration.seconds(minute * 60)
      let time = node.clock.advanced(by: uptime)
      let term = node.term
      _ = node.keeper?.review(time: time, uptime: uptime, leading: term, hasLeader: true, hold: nil) { nil }
      guard node.keeper?.needsStoring == true else { continue }
      node.keeper?.stored(at: uptime)
      minutes.append(minute)
    }
    #expect(minutes == [1, 2, 4, 8, 16, 32, 64, 124])
  }

  @Test(
    arguments: [
      ([.hold(10), .restart(error: 8760)], 10), ([.hold(10), .restart(error: 8760), .set(0)], 10),
      ([.hold(10), .restart(down: 5, error: 0)], 10), ([.hold(10), .restart(down: 5, error: 0), .confirm], 5),
      ([.hold(100), .restart(down: 50, error: 0)], 50), ([.hold(100), .restart(error: 8760)], 24),
      ([.restart(down: 50, error: 0), .hold(30)], 30),
      ([.restart(down: 50, error: 0), .hold(60), .run(1), .restart(down: 5, error: 0)], 54),
    ] as [([Event], Int)])
  func `Downtime shortens a hold only once it counts`(events: [Event], hours: Int) throws {
    var node = Node(events + [.run(hours - 1)])
    let hold = try #require(node.hold)
    #expect(node.history.adjusting(hold).isInForce(at: node.clock))
    node.apply(.run(1))
    #expect(!node.history.adjusting(hold).isInForce(at: node.clock))
  }

  @Test func `The time since a backup does not lengthen the hold after its restore`() {
    var node = Node([.write])
    let hold = RetentionHold(.restored, until: Int64(node.trueHours + 100 + 24) * 3600)
    node.hold = hold
    node.apply(.restart(down: 100, error: 0))
    #expect(node.history.adjusting(hold) == hold)
  }

  @Test func `A leader dates its own entries at once, and a follower at its next review`() {
    let node = Node([.write])
    #expect(node.keeper?.firstUndatedEntry == node.index.advanced(by: 1))
    var follower = Timekeeper(tail: Self.emptyTail, before: LogIndex(5), time: node.clock, uptime: .zero)
    func review() {
      _ = follower.review(time: node.clock, uptime: .zero, leading: nil, hasLeader: true, hold: nil) { nil }
    }
    review()
    follower.appended(LogIndex(5), in: Term(1), at: node.clock)
    #expect(follower.firstUndatedEntry == LogIndex(5))
    review()
    #expect(follower.firstUndatedEntry == LogIndex(6))
    follower.appended(LogIndex(4), in: Term(2), at: node.clock)
    #expect(follower.firstUndatedEntry == LogIndex(4), "another leader has replaced entries")
  }

  @Test func `A leader that is ahead of the quorum counts only its running time`() {
    let node = Node([.write, .run(5), .restart(error: 720), .write, .run(2)])
    let quorum = QuorumTime(ofOnlyVoter: node.clock.advanced(by: .seconds(-720 * 3600)))
    let ages = Ages(node.history, now: node.clock, quorum: quorum)
    #expect(node.writes.map { hours(ages.age(of: $0.stamp)) } == [7, 2])
  }

  @Test(
    arguments: [
      [.hold(24), .set(720)], [.hold(24), .set(720), .set(0)], [.hold(24), .restart(error: -720), .restart(error: 0)],
      [.restart(error: -720), .hold(24), .restart(error: 0)],
    ] as [[Event]])
  func `A step of the clock ends no hold`(events: [Event]) throws {
    var node = Node(events + [.run(23)])
    let hold = try #require(node.hold)
    #expect(node.history.adjusting(hold).isInForce(at: node.clock))
    node.apply(.run(1))
    #expect(!node.history.adjusting(hold).isInForce(at: node.clock))
  }

  @Test func `A jump that is undone does not lengthen the hold after a restore`() {
    var node = Node([.hold(24)])
    node.hold = node.hold.map { RetentionHold(.restored, until: $0.until) }
    for event in [Event.set(720), .set(0), .run(24)] { node.apply(event) }
    #expect(node.hold.map(node.history.adjusting)?.isInForce(at: node.clock) == false)
  }

  @Test(arguments: ["sleeps", "is set back", "boots in 1970"])
  func `A clock that steps every day leaves a bounded history, and records still age`(habit: String) {
    var node = Node([])
    for _ in 0..<120 {
      for event in [Event.write, .run(8)] { node.apply(event) }
      switch habit {
      case "sleeps": node.apply(.sleep(16))
      case "is set back": node.apply(.set(node.error - 1))
      default: for event in [Event.restart(error: -node.trueHours), .set(0)] { node.apply(event) }
      }
    }
    #expect(node.history.entry.byteCount < 2048)
    for (days, write) in zip(1..., node.writes.reversed()) {
      #expect((days * 6...days * 8).contains(hours(node.ages.age(of: write.stamp))), "after \(days) days")
    }
  }

  /// Clocks may do anything but go forward while the node is down, which cannot be told from downtime.
  @Test(arguments: 1...20 as ClosedRange<UInt64>)
  func `No age is ever more than the true one`(seed: UInt64) {
    var random = SplitMix64(seed: seed)
    func draw(_ choices: Int...) -> Int { choices[Int.random(in: choices.indices, using: &random)] }
    var node = Node([])
    for _ in 0..<120 {
      let error = draw(0, 0, -720, -24, -3, 3, 24, 720)
      let events: [Event] = [
        .write, .run(draw(1, 2, 9)), .set(error), .sleep(draw(1, 8, 200)),
        .restart(down: draw(0, 2, 200), error: min(error, node.error)),
      ]
      node.apply(events[draw(0, 1, 2, 3, 4)])
      let ages = node.ages
      #expect(node.writes.allSatisfy { hours(ages.age(of: $0.stamp)) <= node.trueHours - $0.trueHours })
    }
  }
}
