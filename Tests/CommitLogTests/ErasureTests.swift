import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// When sweeps begin and end, with a deadline of eight days.
@Suite struct ErasureTests {
  private static let schedule = ErasureSchedule(within: .seconds(8 * 86_400), archiveRetention: nil)
  private static let clean = Erasure.Disk(completeAt: LogIndex(0), firstSegment: LogIndex(20)..<LogIndex(30))

  private var committed: CommittedState {
    var state = DerivedState()
    state.apply(.moveStarts(log: Offset(0), index: LogIndex(20), partitions: [:]))
    return CommittedState(state, end: LogEnd(nextIndex: LogIndex(50), nextOffset: Offset(0), lastTerm: Term(1)))
  }

  private func day(_ number: Int64) -> Timestamp { Timestamp(milliseconds: number * 86_400_000) }

  private func sweep(_ erasure: inout Erasure, on number: Int64, other: Erasure.Disk? = clean, left: UInt64 = 0) {
    erasure.advance(committed, requested: LogIndex(0), ages: Ages(at: day(number)))
    erasure.planned(remainingBytes: left, by: committed.state)
    erasure.confirm(by: [("a", Self.clean), ("b", other)], neededFrom: LogIndex(20))
  }

  @Test func `A sweep begins every half deadline, whoever leads`() {
    var erasure = Erasure(Self.schedule, erasedBefore: nil, now: day(1))
    sweep(&erasure, on: 4)
    #expect(erasure.erasedBefore == day(1) && erasure.nextStart == day(5))
    erasure = Erasure(Self.schedule, erasedBefore: erasure.erasedBefore, now: day(5))
    sweep(&erasure, on: 5)
    #expect(erasure.erasedBefore == day(5) && erasure.erasedIndex == LogIndex(50) && !erasure.isSweeping)
    #expect(Erasure(Self.schedule, erasedBefore: day(900), now: day(5)).nextStart == day(5))
  }

  @Test func `Without a deadline only a request begins one`() {
    var erasure = Erasure(nil, erasedBefore: day(0), now: day(0))
    sweep(&erasure, on: 900, left: 1)
    #expect(!erasure.isSweeping)
    erasure.advance(committed, requested: LogIndex(50), ages: Ages(at: day(900)))
    #expect(erasure.target?.index == LogIndex(50) && erasure.problem(isHeld: false, ages: Ages(at: day(999))) == nil)
  }

  @Test func `A member that is down makes erasure overdue, and holds up no later sweep`() {
    var erasure = Erasure(Self.schedule, erasedBefore: day(0), now: day(0))
    sweep(&erasure, on: 4, other: nil)
    #expect(erasure.progress == "waiting for b" && erasure.problem(isHeld: false, ages: Ages(at: day(8))) == nil)
    #expect(erasure.problem(isHeld: false, ages: Ages(at: day(9)))?.hasPrefix("b may still have") == true)
    sweep(&erasure, on: 9, other: nil, left: 1)
    #expect(
      erasure.target != nil && erasure.problem(isHeld: true, ages: Ages(at: day(9)))?.hasPrefix("the hold") == true)
    sweep(&erasure, on: 10)
    #expect(erasure.erasedBefore == day(9) && erasure.problem(isHeld: false, ages: Ages(at: day(10))) == nil)
  }

  @Test func `A hold that keeps a deleted topic is reported after the window for undeleting too`() {
    var state = committed.state
    let id = TopicID(high: 0, low: 1)
    state.apply(.create(id: id, name: "t", partitions: 1, settings: TopicSettings()))
    state.apply(.softDelete(id: id), at: day(1))
    var erasure = Erasure(Self.schedule, erasedBefore: day(10), now: day(10))
    let held = CommittedState(state, end: committed.end)
    erasure.advance(held, requested: LogIndex(0), isHeld: true, ages: Ages(at: day(10)))
    #expect(erasure.problem(isHeld: true, ages: Ages(at: day(10)))?.hasPrefix("the hold") == true)
  }

  @Test func `Merges go on to the end of a member's segment that has other borders`() {
    var erasure = Erasure(Self.schedule, erasedBefore: day(0), now: day(0))
    sweep(&erasure, on: 4, other: Erasure.Disk(completeAt: LogIndex(0), firstSegment: LogIndex(10)..<LogIndex(20)))
    #expect(erasure.isSweeping && erasure.target == nil)
    sweep(&erasure, on: 4, other: Erasure.Disk(completeAt: LogIndex(0), firstSegment: LogIndex(15)..<LogIndex(25)))
    #expect(erasure.target?.forcedBefore == LogIndex(25))
  }

  @Test(arguments: [Int64(0), 30, -30], [Int64(1), 3])
  func `A sweep waits two days for the archive, however the clock steps`(stepDays: Int64, runningDays: Int64) {
    var erasure = Erasure(Self.schedule, erasedBefore: day(96), now: day(100))
    sweep(&erasure, on: 100, left: 1)
    var history = ClockHistory()
    history.run(until: day(100))
    history.step(to: day(100 + stepDays), hold: nil)
    let now = day(100 + stepDays + runningDays)
    let ages = Ages(history, now: now, quorum: QuorumTime(ofOnlyVoter: now))
    erasure.advance(committed, requested: LogIndex(0), ages: ages)
    #expect(erasure.target?.waitsForReaders == (runningDays < 2))
  }

  @Test(arguments: [Int64(0), 30, -30], [Int64(0), 6, 8])
  func `What a sweep leaves is reported at its deadline, however the clock has stepped`(stepDays: Int64, days: Int64) {
    var history = ClockHistory()
    history.run(until: day(100))
    history.step(to: day(100 + stepDays), hold: nil)
    func ages(after days: Int64) -> Ages {
      let now = day(100 + stepDays + days)
      return Ages(history, now: now, quorum: QuorumTime(ofOnlyVoter: now))
    }
    let then = ages(after: 0)
    let left = Erasure.Remainder("p", appended: then.date(of: day(99)), found: then.now, reason: "a batch stays")
    var erasure = Erasure(Self.schedule, erasedBefore: nil, now: then.now)
    erasure.advance(committed, requested: LogIndex(1), ages: then)
    erasure.planned(remainingBytes: 0, remainders: [left], by: committed.state)
    erasure.confirm(by: [("a", Self.clean)], neededFrom: LogIndex(20))
    #expect(erasure.problem(isHeld: false, ages: ages(after: days)) == (days < 8 ? nil : "in p, a batch stays"))
  }

  @Test(arguments: [Int64(0), 6, 8])
  func `What a sweep leaves keeps its deadline if the clock goes back afterwards`(days: Int64) {
    let left = Erasure.Remainder("p", appended: day(99), found: day(100), reason: "a batch stays")
    var erasure = Erasure(Self.schedule, erasedBefore: nil, now: day(100))
    erasure.advance(committed, requested: LogIndex(1), ages: Ages(at: day(100)))
    erasure.planned(remainingBytes: 0, remainders: [left], by: committed.state)
    erasure.confirm(by: [("a", Self.clean)], neededFrom: LogIndex(20))
    var history = ClockHistory()
    history.run(until: day(100))
    history.step(to: day(70), hold: nil)
    let ages = Ages(history, now: day(70 + days), quorum: QuorumTime(ofOnlyVoter: day(70 + days)))
    #expect(erasure.problem(isHeld: false, ages: ages) == (days < 8 ? nil : "in p, a batch stays"))
  }

  @Test(arguments: [Int64(1), 3]) func `A hold does not use up a sweep's wait for the archive`(daysAfter: Int64) {
    var erasure = Erasure(Self.schedule, erasedBefore: day(96), now: day(100))
    sweep(&erasure, on: 100, left: 1)
    erasure.advance(committed, requested: LogIndex(0), isHeld: true, ages: Ages(at: day(110)))
    sweep(&erasure, on: 110 + daysAfter, left: 1)
    #expect(erasure.target?.waitsForReaders == (daysAfter < 2))
  }
}
