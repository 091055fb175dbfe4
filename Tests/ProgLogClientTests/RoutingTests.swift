import Testing

@testable import ProgLogClient

private typealias Instant = ContinuousClock.Instant

private func address(_ name: String) throws -> NodeAddress { try NodeAddress(parsing: "\(name):1") }

/// Servers by their names; the leader's ends with a star.
private func told(_ names: String) -> [ClusterServer] {
  names.split(separator: " ").map { name in
    ClusterServer(
      id: "\(name)", address: "\(name.filter { $0 != "*" }):1", isLeader: name.hasSuffix("*"))
  }
}

@Suite("What a client knows of the servers")
struct ServerDirectoryTests {
  private let now = ContinuousClock.now

  private func directory(seeds: String = "s", _ names: String...) throws -> ServerDirectory {
    var directory = ServerDirectory(seeds: try seeds.split(separator: " ").map { try address(String($0)) })
    for names in names { directory.learn(told(names)) }
    for server in directory.servers { directory.succeeded(server) }
    return directory
  }

  /// A detour is in capitals.
  private func picks(
    _ directory: ServerDirectory, _ route: ServerDirectory.Route, at now: Instant, turns: Int = 4
  ) -> String {
    (0..<turns).map { turn in
      switch directory.pick(route, turn: turn, at: now) {
      case .direct(let address): address.host
      case .detour(let entry): entry.address.host.uppercased()
      case nil: "-"
      }
    }.joined(separator: " ")
  }

  struct Case: Sendable, CustomTestStringConvertible {
    var told: [String]
    var failed: [String] = []
    /// These have never answered.
    var unproven: [String] = []
    var after = Duration.zero
    var leader: String
    var reader: String
    var testDescription: String { "\(told), failed: \(failed), unproven: \(unproven), after \(after)" }
  }

  @Test(
    "producers go to the leader, consumers to the followers in turn",
    arguments: [
      Case(told: [], leader: "- - - -", reader: "- - - -"),
      Case(told: ["a* b c"], leader: "a a a a", reader: "b c b c"),
      Case(told: ["a*"], leader: "a a a a", reader: "a a a a"),
      Case(told: ["a b"], leader: "- - - -", reader: "a b a b"),
      // Who hears no leader does not know better.
      Case(told: ["a* b", "a b"], leader: "a a a a", reader: "b b b b"),
      Case(told: ["a* b", "c d"], leader: "- - - -", reader: "c d c d"),
      // An empty list changes nothing.
      Case(told: ["a* b", ""], leader: "a a a a", reader: "b b b b"),
      Case(told: ["a* b c"], failed: ["b"], leader: "a a a a", reader: "c c c c"),
      Case(told: ["a* b c"], failed: ["b", "c"], leader: "a a a a", reader: "a a a a"),
      // A leader that failed is waited for, or for the next one.
      Case(told: ["a* b c"], failed: ["a"], leader: "- - - -", reader: "b c b c"),
      // The others still name it, so only the way to it has failed.
      Case(told: ["a* b c"], failed: ["a"], after: .seconds(2), leader: "S S S S", reader: "b c b c"),
      Case(told: ["a* b"], failed: ["a", "b"], leader: "- - - -", reader: "S S S S"),
      // An address has a head start, unless it fails at once.
      Case(told: ["a* b c"], unproven: ["a", "b"], leader: "- - - -", reader: "- c - c"),
      Case(told: ["a* b c"], unproven: ["a", "b"], after: .milliseconds(250), leader: "S S S S", reader: "c c c c"),
      Case(told: ["a* b"], unproven: ["a", "b"], after: .seconds(60), leader: "S S S S", reader: "S S S S"),
      Case(told: ["a* b"], failed: ["a", "b"], unproven: ["a", "b"], leader: "S S S S", reader: "S S S S"),
    ])
  func pick(_ item: Case) throws {
    var directory = try self.directory()
    for names in item.told {
      directory.learn(told(names))
      directory.enter(through: .init(address: try address("s")))
    }
    for probed in directory.beginProbes(for: .reader, at: self.now) where !item.unproven.contains(probed.host) {
      directory.probeEnded(probed, hasAnswered: true, at: self.now)
    }
    for name in item.failed { directory.failed(try address(name), at: self.now) }
    #expect(self.picks(directory, .leader, at: self.now + item.after) == item.leader)
    #expect(self.picks(directory, .reader, at: self.now + item.after) == item.reader)
  }

  @Test func `Probes cost calls no second wait, and end the detour`() throws {
    var directory = try self.directory()
    let a = try address("a")
    directory.learn(told("a* b"))
    directory.enter(through: .init(address: a, serverName: "seed"))
    #expect(directory.beginProbes(for: .leader, at: self.now) == [a])
    #expect(directory.beginProbes(for: .leader, at: self.now).isEmpty)
    directory.probeEnded(a, hasAnswered: false, at: self.now)
    #expect(directory.beginProbes(for: .leader, at: self.now).isEmpty)
    #expect(directory.candidates(turn: 0, at: self.now).map(\.host) == ["s", "a", "b"])
    let later = self.now + .seconds(1)
    #expect(directory.beginProbes(for: .leader, at: later) == [a])
    #expect(self.picks(directory, .leader, at: later, turns: 1) == "A")
    directory.detourFailed(at: a)
    #expect(self.picks(directory, .leader, at: later, turns: 1) == "-")
    directory.probeEnded(a, hasAnswered: true, at: later)
    #expect(self.picks(directory, .leader, at: later, turns: 1) == "a")
  }

  @Test func `A stale follower is passed over, and a stale leader is not`() throws {
    var directory = try self.directory("a* b")
    for name in ["a", "b"] { _ = directory.learn(.stale, from: try address(name), isDetour: false, at: self.now) }
    #expect(self.picks(directory, .reader, at: self.now) == "a a a a")
    #expect(self.picks(directory, .leader, at: self.now) == "a a a a")
  }

  @Test func `The seed of a stale member is asked last`() throws {
    var directory = try self.directory(seeds: "s t u")
    directory.learn(told("a*"))
    directory.enter(through: .init(address: try address("s")), knowsLeader: false)
    #expect(directory.candidates(turn: 0, at: self.now).map(\.host) == ["t", "u", "s", "a"])
    directory.enter(through: .init(address: try address("10.0.0.1"), serverName: "t"))
    _ = directory.learn(.stale, from: try address("10.0.0.1"), isDetour: true, at: self.now)
    #expect(directory.candidates(turn: 0, at: self.now).map(\.host) == ["u", "s", "t", "a"])
  }

  @Test func `An address is shared while several servers advertise it`() throws {
    var directory = try self.directory("a* a b")
    #expect(directory.servers.filter(directory.isShared).map(\.host) == ["a"])
    directory.learn(told("a* b"))
    #expect(directory.servers.filter(directory.isShared).isEmpty)
  }

  @Test("a hint is taken at once, unless it names who has just failed")
  func hints() throws {
    var directory = try self.directory("a* b c")
    #expect(directory.learn(notLeader: try address("a"), hint: try address("b"), at: self.now))
    #expect(self.picks(directory, .leader, at: self.now, turns: 1) == "b")
    // A late answer of another call.
    #expect(!directory.learn(notLeader: try address("a"), hint: nil, at: self.now))
    #expect(self.picks(directory, .leader, at: self.now, turns: 1) == "b")
    directory.failed(try address("c"), at: self.now)
    #expect(!directory.learn(notLeader: try address("b"), hint: try address("c"), at: self.now))
    #expect(self.picks(directory, .leader, at: self.now, turns: 1) == "-")
    // A member that names the address at which it was asked shares that with the leader, and is asked to forward.
    #expect(directory.learn(notLeader: try address("c"), hint: try address("c"), at: self.now))
    #expect(directory.isShared(try address("c")))
    #expect(!directory.learn(notLeader: try address("c"), hint: try address("c"), at: self.now))
    #expect(directory.leader == nil)
  }

  @Test("a server that fails again and again is passed over for longer and longer, and once it answers it is not")
  func suspensions() throws {
    var directory = try self.directory("a* b")
    let b = try address("b")
    var time = self.now
    var lengths: [Duration] = []
    for _ in 0..<7 {
      directory.failed(b, at: time)
      // All calls that were there fail; it counts once.
      directory.failed(b, at: time)
      let began = time
      while directory.isSuspended(b, at: time) { time += .milliseconds(250) }
      lengths.append(time - began)
    }
    #expect(lengths == [250, 500, 1_000, 2_000, 2_000, 2_000, 2_000].map { .milliseconds($0) })
    directory.failed(b, isSilent: true, at: time)
    #expect(directory.isSuspended(b, at: time + .seconds(7)))
    directory.succeeded(b)
    #expect(!directory.isSuspended(b, at: time))
  }

  @Test("generations count what changed, and who is gone is forgotten")
  func generations() throws {
    var directory = try self.directory("a* b")
    #expect(directory.generation == 1)
    directory.learn(told("a* b"))
    #expect(directory.generation == 1)
    directory.learn(told("a b*"))
    #expect(directory.generation == 2)
    directory.failed(try address("a"), at: self.now)
    directory.learn(told("b* c"))
    directory.learn(told("a b* c"))
    #expect(!directory.isSuspended(try address("a"), at: self.now))
    // A server with an invalid address is ignored.
    directory.learn([ClusterServer(id: "x", address: "nowhere", isLeader: true)])
    #expect(directory.servers.map(\.host) == ["a", "b", "c"])
  }

  @Test("who the servers are is asked of each in turn, then of the seeds, then of those that failed")
  func candidates() throws {
    var directory = try self.directory(seeds: "s t")
    #expect(directory.candidates(turn: 3, at: self.now).map(\.host) == ["s", "t"])
    directory.learn(told("a* b t"))
    directory.succeeded(try address("t"))
    #expect(directory.candidates(turn: 0, at: self.now).map(\.host) == ["a", "b", "t", "s"])
    #expect(directory.candidates(turn: 1, at: self.now).map(\.host) == ["b", "t", "a", "s"])
    directory.failed(try address("b"), at: self.now)
    #expect(directory.candidates(turn: 1, at: self.now).map(\.host) == ["t", "a", "s", "b"])
  }
}

@Suite("When a client asks and tries again")
struct ScheduleTests {
  private let now = ContinuousClock.now

  @Test("the servers are asked for at once, then at intervals, and soon when something went wrong")
  func schedule() {
    var schedule = RefreshSchedule(interval: .seconds(10))
    #expect(schedule.due == nil)
    schedule.asked(at: self.now, changed: true, random: 0)
    #expect(schedule.due == self.now + .seconds(8))
    schedule.asked(at: self.now, changed: false, random: 0.5)
    #expect(schedule.due == self.now + .seconds(10))
    var gaps: [Duration] = []
    for _ in 0..<6 {
      schedule.want()
      gaps.append((schedule.due ?? self.now) - self.now)
      schedule.asked(at: self.now, changed: false, random: 0.5)
    }
    #expect(gaps == [50, 100, 200, 400, 500, 500].map { .milliseconds($0) })
    schedule.want()
    schedule.asked(at: self.now, changed: true, random: 0.5)
    schedule.want()
    #expect(schedule.due == self.now + .milliseconds(50))
  }

  @Test(
    "pauses double up to their maximum and are shortened by up to half",
    arguments: [(1, 0.0, 50), (2, 0.0, 100), (3, 1.0, 100), (7, 0.0, 2_000), (1_000, 0.5, 1_500)])
  func pauses(attempt: Int, random: Double, milliseconds: Int) {
    #expect(BackOff.defaults.pause(after: attempt, random: random) == .milliseconds(milliseconds))
  }

  private func attempts() -> CallAttempts {
    CallAttempts(
      backOff: BackOff(initial: .milliseconds(100), maximum: .seconds(1)), timeout: .seconds(10),
      attemptTimeout: .seconds(3), start: self.now)
  }

  private func failure(_ kind: CallFailure.Kind, leavesOutcomeUnknown: Bool = false) -> CallFailure {
    CallFailure(
      kind: kind, error: .unavailable(address: "a:1", cause: "gone"), leavesOutcomeUnknown: leavesOutcomeUnknown)
  }

  @Test("a call is tried again while its failures pass and its time lasts")
  func attemptsOfACall() {
    var attempts = self.attempts()
    #expect(attempts.timeLeft(at: self.now) == .seconds(3))
    #expect(attempts.timeLeft(at: self.now + .seconds(9)) == .seconds(1))
    #expect(attempts.timeLeft(at: self.now + .seconds(11)) == .zero)
    #expect(attempts.pause(after: self.failure(.away), canGoOn: false, at: self.now, random: 0) == .milliseconds(100))
    #expect(attempts.pause(after: self.failure(.busy), canGoOn: false, at: self.now, random: 0) == .milliseconds(200))
    #expect(
      attempts.pause(after: self.failure(.silent), canGoOn: false, at: self.now + .milliseconds(9_700), random: 0)
        == nil)
    // A call that may take longer gets a longer timeout.
    #expect(attempts.timeLeft(at: self.now) == .seconds(6))
    #expect(attempts.pause(after: self.failure(.final), canGoOn: true, at: self.now) == nil)
  }

  @Test("a hint is followed without a pause, but not round and round")
  func hints() {
    var attempts = self.attempts()
    let failure = self.failure(.notLeader(hint: nil))
    for _ in 0..<3 { #expect(attempts.pause(after: failure, canGoOn: true, at: self.now) == .zero) }
    #expect(attempts.pause(after: failure, canGoOn: true, at: self.now, random: 0) == .milliseconds(100))
  }

  @Test("the search for a first server ends early only if no one may be merely slow, and its timeout grows")
  func discovery() {
    var configuration = ClientConfiguration(seeds: [])
    configuration.discoveryTimeout = .seconds(1)
    var discovery = Discovery(configuration)
    let refused = ProgLogError.unreachable(address: "a", cause: "connection refused")
    #expect(discovery.reasonToGiveUp(after: .seconds(5)) == nil)
    discovery.asked(failure: .init(cause: refused), at: self.now)
    #expect(discovery.reasonToGiveUp(after: .milliseconds(999)) == nil)
    #expect(discovery.reasonToGiveUp(after: .seconds(1)) == refused)
    for seconds in [6, 10, 10] {
      discovery.asked(failure: .init(cause: refused, hasTimedOut: true), at: self.now)
      #expect(discovery.reasonToGiveUp(after: .seconds(5)) == nil)
      #expect(discovery.answerTimeout == .seconds(seconds))
    }
    let denied = ProgLogError.server(.init(code: "PERMISSION_DENIED", message: "", reason: nil, metadata: [:]))
    discovery.asked(failure: .init(cause: denied, hasTimedOut: true), at: self.now)
    #expect(discovery.reasonToGiveUp(after: .seconds(1)) == denied)
    discovery.asked(failure: nil, at: self.now)
    #expect(discovery.reasonToGiveUp(after: .seconds(5)) == nil && discovery.answerTimeout == .seconds(3))
  }

  /// Each step is the second of a question, and whether only another cluster answered it.
  @Test(arguments: [
    ([(0, true), (9, true)], false), ([(0, true), (10, true)], true), ([(0, false), (60, true)], false),
    ([(0, true), (5, false), (10, true)], false), ([(0, true), (10, true), (11, false)], false),
  ])
  func `A cluster is replaced once only another has answered for ten seconds`(steps: [(Int, Bool)], isReplaced: Bool) {
    let foreign = ProgLogError.server(.init(code: "", message: "", reason: "UNEXPECTED_CLUSTER", metadata: [:]))
    var discovery = Discovery(ClientConfiguration(seeds: []))
    for (second, isForeign) in steps {
      discovery.asked(failure: isForeign ? .init(cause: foreign) : nil, at: self.now + .seconds(second))
    }
    #expect(discovery.replacement == (isReplaced ? foreign : nil))
  }

  @Test func `One attempt's time in transit is added to a call's time`() {
    var attempts = self.attempts()
    for seconds in [0, 15, 15] { attempts.excuse(.seconds(seconds)) }
    #expect(attempts.timeLeft(at: self.now + .seconds(23)) == .seconds(2))
  }

  @Test(arguments: [(true, nil, false), (true, 0, true), (true, 2, true), (false, 2, false)] as [(Bool, Int?, Bool)])
  func `Only a change reports an unknown outcome`(isLost: Bool, records: Int?, isUnknown: Bool) {
    var attempts = self.attempts()
    let failure = self.failure(.away, leavesOutcomeUnknown: isLost)
    _ = attempts.pause(after: failure, canGoOn: false, at: self.now)
    let expected = isUnknown ? .outcomeUnknown(records: records ?? 0, cause: "a:1: gone") : failure.error
    #expect(attempts.outcome(failure.error, appending: records) == expected)
  }

  @Test("an unknown outcome stays; a stream that got on has all of its time again")
  func unknownOutcomeAndProgress() {
    var attempts = self.attempts()
    _ = attempts.pause(after: self.failure(.away), canGoOn: false, at: self.now)
    #expect(!attempts.isUncertain)
    _ = attempts.pause(after: self.failure(.away, leavesOutcomeUnknown: true), canGoOn: false, at: self.now)
    _ = attempts.pause(after: self.failure(.busy), canGoOn: false, at: self.now)
    #expect(attempts.isUncertain)
    attempts.madeProgress(at: self.now + .seconds(9))
    #expect(attempts.end == self.now + .seconds(19))
    #expect(
      attempts.pause(after: self.failure(.away), canGoOn: false, at: self.now + .seconds(9), random: 0)
        == .milliseconds(100))
  }
}
