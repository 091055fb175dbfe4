import GroupProtocols
import LogFormat
import NIOCore
import ReplicatedState
import Testing

/// In milliseconds.
private let hour: Int64 = 3_600_000

private func offsets(_ range: Range<Int>) -> Range<Offset> {
  Offset(UInt64(range.lowerBound))..<Offset(UInt64(range.upperBound))
}

/// A leader and its table, with a log that commits at once unless it is told to refuse.
private final class Leader {
  var table = QueueProgress(start: Offset(0))
  var core: SharePartition
  var layout = RecordLayout(offsets: offsets(0..<10), runs: [offsets(0..<5), offsets(5..<10)])
  /// One letter for each offset; a hyphen is no key.
  var keys = ""
  var refusesWrites = false
  var freeRecords = Int.max
  /// The wall clock is ahead of the monotonic one by so many milliseconds.
  var clockError: Int64 = 0
  /// The part of that error which comes from the other members' clocks, and not from the machine's.
  var correction: Int64 = 0
  var knowsTime = true
  var history: ClockHistory?
  private var milliseconds: Int64 = 0

  init(_ settings: [GroupSetting: String] = [:]) {
    let written = Dictionary(uniqueKeysWithValues: settings.map { ($0.key.rawValue, $0.value) })
    core = SharePartition(
      table, settings: GroupSettings(written),
      clock: QueueClock(
        now: .uptimeNanoseconds(0), time: nil, appendTime: Timestamp(milliseconds: 0),
        machineTime: Timestamp(milliseconds: 0), ages: nil))
  }

  var now: NIODeadline { .uptimeNanoseconds(0) + .milliseconds(milliseconds) }
  var time: Timestamp { Timestamp(milliseconds: milliseconds + clockError) }

  var clock: QueueClock {
    let ages = history.map { Ages($0, now: time, quorum: QuorumTime(ofOnlyVoter: time)) }
    return QueueClock(
      now: now, time: knowsTime ? time : nil, appendTime: time,
      machineTime: time.advanced(by: .milliseconds(-correction)), ages: knowsTime ? ages : nil)
  }

  func write(_ transitions: [SharePartition.Transition]) {
    if refusesWrites { return core.refused(transitions) }
    for transition in transitions { table.apply(transition.step, at: time) }
    core.committed(transitions, at: now)
  }

  /// Returns ranges such as "0..<3#1", with the count of deliveries.
  @discardableResult
  func receive(_ count: Int = 100, by worker: UInt64 = 1, completesBatch: Bool = false) -> String {
    var intake = SharePartition.Intake(end: layout.offsets.upperBound, records: freeRecords)
    intake.time = time
    let hashes: [KeyHash?] = keys.map { $0 == "-" ? nil : KeyHash(ByteBuffer(string: String($0))) }
    while let range = core.nextToExamine(intake, wanted: count) {
      write(core.examine(range, in: layout, intake) { hashes[Int($0.rawValue)] })
    }
    var demand = SharePartition.Demand(
      worker: WorkerID(rawValue: worker), maximumRecords: count, completesBatch: completesBatch)
    let (acquired, transitions) = core.acquire(&demand, from: layout, intake)
    write(transitions)
    return acquired.map { "\($0.offsets)#\($0.state.deliveries)" }.joined(separator: " ")
  }

  func holds(_ range: Range<Int>, by worker: UInt64 = 1) -> Bool {
    core.isHeld(offsets(range), by: WorkerID(rawValue: worker), at: now)
  }

  func acknowledge(_ range: Range<Int>, _ kind: AcknowledgementKind = .accept) {
    #expect(holds(range))
    write(core.acknowledge(offsets(range), kind, by: WorkerID(rawValue: 1), at: now))
  }

  func release(_ range: Range<Int>) { acknowledge(range, .release(delayMilliseconds: nil)) }

  func wait(_ time: Int64, start: UInt64 = 0) {
    milliseconds += time
    core.setClock(clock)
    write(core.expire(at: now, start: Offset(start)))
  }

  func requeue(_ numbers: UInt64...) {
    table.mark(OffsetSet(numbers.map { Range(only: Offset($0)) }), as: .requeued)
    core.requeued(numbers.map { Offset($0) })
  }

  /// Leaves the deliveries in the table as cluster version 4 wrote them: counted, but without their locks.
  func removeStoredLocks() {
    for range in table.unfinished where range.state.holder != nil {
      table.apply(QueueStep(range.offsets, .unfinished(.init(deliveries: range.state.deliveries))), at: time)
    }
  }

  /// Leaves the locks in the table as cluster version 5 wrote them: with a short tag of the key in their durations.
  func shortenStoredTags() {
    for range in table.unfinished where range.state.keyHash != 0 {
      var state = range.state
      let tag: UInt32 = state.keyHash == 1 ? 1 : 2 + UInt32(state.keyHash % 998)
      state.backoffMilliseconds = (state.backoffMilliseconds / 1000 + 1) * 1000 + tag
      state.keyHash = 0
      table.apply(QueueStep(range.offsets, .unfinished(state)), at: time)
    }
  }

  func failOver(clockSkew: Int64 = 0) {
    history?.run(until: time)
    clockError += clockSkew
    history?.resume(at: time, hold: nil)
    core = SharePartition(table, settings: core.settings, clock: clock)
  }
}

struct SharePartitionTests {
  @Test func workersGetDisjointRecordsAndHoldOnlyTheirOwn() {
    let leader = Leader()
    #expect(leader.receive(3) == "0..<3#1")
    #expect(leader.receive(3, by: 2) == "3..<6#1")
    #expect(leader.receive(1, by: 3, completesBatch: true) == "6..<10#1")
    #expect(leader.holds(0..<3) && !leader.holds(2..<4))
  }

  @Test func aSlowRecordTakesOneLockAndABatchNeverExceedsTheLimit() {
    let leader = Leader([.maximumLocks: "3"])
    #expect(leader.receive(1, completesBatch: true) == "0..<3#1")
    #expect(leader.receive() == "")
    for start in [1, 3, 5] {
      leader.acknowledge(start..<start + 2)
      #expect(leader.receive() == "\(start + 2)..<\(start + 4)#1")
    }
    #expect(leader.table.start == Offset(0) && leader.table.unfinished.recordCount == 3)
  }

  @Test func aLockExpiresUnlessItIsRenewed() {
    let leader = Leader()
    leader.receive()
    leader.wait(29_999)
    leader.acknowledge(4..<5, .renew)
    leader.wait(1)
    #expect(leader.receive(by: 2) == "0..<4#2 5..<10#2")
    #expect(leader.holds(4..<5) && !leader.holds(0..<1))
  }

  @Test func theBackoffDoublesUpToItsMaximum() {
    let leader = Leader([.backoff: "100", .maximumBackoff: "300"])
    leader.receive()
    for (index, backoff) in [100, 200, 300, 300 as Int64].enumerated() {
      leader.release(0..<1)
      leader.wait(backoff - 1)
      #expect(leader.receive() == "")
      leader.wait(1)
      #expect(leader.receive() == "0..<1#\(index + 2)")
    }
    leader.release(0..<1)
    #expect(leader.table.totals.dropped == 1)
  }

  @Test(arguments: [(nil, 3_600_000), ("1000", 1000)] as [(String?, UInt32)])
  func onlyAMaximumThatWasSetShortensTheFirstBackoff(maximum: String?, expected: UInt32) {
    var settings: [GroupSetting: String] = [.backoff: "3600000"]
    settings[.maximumBackoff] = maximum
    let leader = Leader(settings)
    leader.receive()
    leader.release(0..<1)
    #expect(leader.table.unfinished.first?.state.backoffMilliseconds == expected)
  }

  @Test(arguments: [(0, 600), (-86_400_000, 1000)] as [(Int64, Int64)])
  func aNewLeaderKeepsCountsAndBackoffsWhateverItsClock(skew: Int64, remaining: Int64) {
    let leader = Leader()
    leader.receive(3)
    leader.acknowledge(0..<1, .release(delayMilliseconds: 1000))
    leader.acknowledge(1..<2)
    leader.wait(400)
    leader.removeStoredLocks()
    leader.failOver(clockSkew: skew)
    leader.wait(remaining - 1)
    #expect(leader.receive() == "2..<3#2 3..<10#1")
    leader.wait(1)
    #expect(leader.receive() == "0..<1#2")
  }

  @Test func aRecordThatKillsItsLeadersGetsItsLastAttemptAlone() {
    let leader = Leader([.deliveryLimit: "3", .deadLetterTopic: "dead"])
    for expected in ["0..<10#1", "0..<10#2", "0..<1#3"] {
      #expect(leader.receive() == expected)
      leader.removeStoredLocks()
      leader.failOver()
    }
    #expect(
      leader.core.retired.first == UnfinishedRange(offsets(0..<1), .init(deliveries: 3, retirement: .deliveryLimit)))
    #expect(leader.receive() == "1..<2#3")
  }

  @Test func aKeyWaitsForItsRetriesAndDeadLettersAlsoUnderANewLeader() {
    let leader = Leader([.keyOrder: "true", .deadLetterTopic: "dead"])
    leader.keys = "aab--baaaa"
    #expect(leader.receive() == "0..<1#1 2..<5#1")
    leader.acknowledge(2..<5)
    leader.release(0..<1)
    #expect(leader.receive() == "0..<1#2 5..<6#1")
    leader.acknowledge(0..<1, .reject)
    leader.removeStoredLocks()
    leader.failOver()
    #expect(leader.receive() == "5..<6#2")
    leader.write(leader.core.finishRetired(offsets(0..<1), as: .deadLetter))
    #expect(leader.receive() == "1..<2#1")
  }

  @Test func holesAndExpiredRecordsAreFinishedWithoutAWorker() {
    let leader = Leader()
    leader.receive(6)
    leader.release(1..<6)
    leader.layout.runs = [offsets(4..<5), offsets(8..<9)]
    leader.wait(0, start: 3)
    #expect(leader.receive() == "4..<5#2 8..<9#1")
    for offset in [0, 4, 8] { leader.acknowledge(offset..<offset + 1) }
    #expect(leader.table.start == Offset(10) && leader.core.unfinishedCount == 0)
    #expect(leader.table.totals.expired == 2 && leader.table.totals.accepted == 3)
  }

  @Test(arguments: [false, true])
  func aRequeueLeavesLocksCountsAndBackoffsAsTheyAre(failsOver: Bool) {
    let leader = Leader([.backoff: "1000"])
    leader.receive()
    leader.acknowledge(0..<4)
    leader.acknowledge(6..<10)
    leader.release(4..<5)
    leader.wait(600)
    leader.requeue(1, 8)
    leader.acknowledge(5..<6)
    if failsOver { leader.failOver() }
    leader.wait(399)
    #expect(leader.receive() == "1..<2#1 8..<9#1")
    leader.wait(1)
    #expect(leader.receive() == "4..<5#2")
    #expect(leader.core.unfinishedCount == 3)
  }

  @Test func aRequeuedRecordWaitsWhileItsKeyIsInUse() {
    let leader = Leader([.keyOrder: "true"])
    leader.keys = "aa--------"
    leader.receive()
    leader.acknowledge(0..<1, .reject)
    #expect(leader.receive() == "1..<2#1")
    leader.requeue(0)
    #expect(leader.receive() == "")
    leader.acknowledge(1..<2)
    #expect(leader.receive() == "0..<1#1")
  }

  @Test(arguments: [(0, 50_000), (-86_400_000, 60_000)] as [(Int64, Int64)])
  func aRenewedLockOutlastsItsLeaderAndDoesNotCountIfItRunsOut(skew: Int64, remaining: Int64) {
    let leader = Leader([.lockDuration: "60000", .deliveryLimit: "1"])
    leader.receive()
    leader.wait(50_000)
    leader.acknowledge(0..<10, .renew)
    leader.wait(20_000)
    leader.failOver(clockSkew: skew)
    leader.wait(remaining - 1)
    #expect(leader.receive(by: 2) == "")
    leader.acknowledge(0..<8)
    leader.acknowledge(8..<9, .renew)
    leader.wait(1)
    #expect(leader.receive() == "9..<10#1")
    leader.wait(59_999)
    #expect(leader.table.totals.dropped == 1)
  }

  @Test func aLateRenewalDoesNotUndoAnAcknowledgement() {
    let leader = Leader([.deadLetterTopic: "dead"])
    leader.receive(1)
    let renewal = leader.core.acknowledge(offsets(0..<1), .renew, by: WorkerID(rawValue: 1), at: leader.now)
    leader.acknowledge(0..<1, .reject)
    leader.write(renewal)
    #expect(leader.table.unfinished.first?.state == .init(deliveries: 1, retirement: .rejected))
  }

  @Test(arguments: [false, true], [false, true])
  func anInheritedLockKeepsItsKey(isCompacted: Bool, isFromVersion5: Bool) {
    let leader = Leader([.keyOrder: "true"])
    leader.keys = "aaaaaaaaaa"
    leader.receive()
    leader.acknowledge(0..<1)
    #expect(leader.receive() == "1..<2#1")
    if isFromVersion5 { leader.shortenStoredTags() }
    leader.requeue(0)
    if isCompacted { leader.layout.runs = [offsets(9..<10)] }
    leader.failOver()
    #expect(leader.receive(by: 2) == "")
    leader.acknowledge(1..<2)
    #expect(leader.receive(by: 2) == (isCompacted ? "9..<10#1" : "0..<1#1"))
  }

  @Test(arguments: [false, true], [false, true])
  func aRunningJobWhoseRecordIsGoneHoldsUpOnlyItsKey(isTrimmed: Bool, isFromVersion5: Bool) {
    let leader = Leader([.keyOrder: "true"])
    leader.keys = "a-abcaaaaa"
    leader.receive(2)
    if isFromVersion5 { leader.shortenStoredTags() }
    leader.layout.runs = [offsets(2..<10)]
    for expected in ["3..<4#1", "4..<5#1", ""] {
      leader.failOver()
      leader.wait(1234, start: isTrimmed ? 2 : 0)
      leader.acknowledge(0..<2, .renew)
      leader.wait(567)
      #expect(leader.receive(1, by: 2) == expected)
    }
    leader.acknowledge(0..<1)
    #expect(leader.receive() == "2..<3#1")
  }

  @Test(arguments: [false, true])
  func aLockKeepsItsKeyWhenItsDurationChanges(isFromVersion5: Bool) {
    let leader = Leader([.keyOrder: "true"])
    leader.keys = "aabaaaaaaa"
    leader.receive(1)
    if isFromVersion5 {
      leader.shortenStoredTags()
      leader.acknowledge(0..<1, .renew)
    }
    leader.core.settings = GroupSettings([
      GroupSetting.keyOrder.rawValue: "true", GroupSetting.lockDuration.rawValue: "99000",
    ])
    leader.layout.runs = [offsets(1..<10)]
    leader.failOver()
    #expect(leader.receive(by: 2) == "2..<3#1")
    leader.acknowledge(0..<1)
    #expect(leader.receive() == "1..<2#1")
  }

  @Test func aLockThatTellsNothingOfItsKeyHoldsUpAllAndIsNamed() {
    let leader = Leader()
    leader.keys = "abaaaaaaaa"
    leader.receive(1)
    leader.core.settings = GroupSettings([GroupSetting.keyOrder.rawValue: "true"])
    leader.layout.runs = [offsets(1..<10)]
    for _ in 0..<2 {
      leader.failOver()
      #expect(leader.receive() == "" && leader.core.jobHoldingUpAllKeys == Offset(0))
      leader.acknowledge(0..<1, .renew)
    }
    leader.acknowledge(0..<1)
    #expect(leader.receive() == "1..<3#1")
  }

  @Test func aFailingBatchIsHalvedFromHalfTheLimitOn() {
    let leader = Leader([.deliveryLimit: "6"])
    leader.layout = RecordLayout(offsets: offsets(0..<64), runs: [offsets(0..<64)])
    for (index, size) in [64, 64, 64, 32, 16, 1].enumerated() {
      #expect(leader.receive() == "0..<\(size)#\(index + 1)")
      leader.release(0..<size)
    }
    #expect(leader.table.totals.dropped == 1)
  }

  @Test func aRecordWaitsForItsOwnTimeBeyondTheLongestBackoff() {
    let leader = Leader()
    let longest = GroupSetting.longestBackoffMilliseconds
    leader.layout.times = [(Offset(2), .at(Timestamp(milliseconds: longest + 100))), (Offset(3), .malformed)]
    #expect(leader.receive() == "0..<2#1 3..<10#1")
    leader.acknowledge(0..<2)
    leader.acknowledge(3..<10)
    for (time, expected) in [(longest, ""), (99, ""), (2, "2..<3#1")] {
      leader.failOver()
      leader.wait(time)
      #expect(leader.receive() == expected)
    }
  }

  /// The errors of the clock, and the running time that a postponement and a job's own time then take, are in hours.
  @Test(
    arguments: [([8], 2, 2), ([-5], 10, 15), ([8, 0], 10, 10), ([-720, 0], 10, 10)] as [([Int64], Int64, Int64)],
    [false, true])
  func waitsFollowStepsOfTheClock(row: (errors: [Int64], postponed: Int64, timed: Int64), failsOver: Bool) {
    for isTimed in [false, true] {
      let leader = Leader()
      leader.layout.runs = [offsets(0..<1)]
      if isTimed { leader.layout.times = [(Offset(0), .at(Timestamp(milliseconds: 10 * hour)))] }
      leader.receive()
      if !isTimed { leader.acknowledge(0..<1, .postpone(delayMilliseconds: UInt32(10 * hour))) }
      for error in row.errors {
        leader.clockError = error * hour
        if failsOver { leader.failOver() } else { leader.wait(0) }
      }
      leader.wait((isTimed ? row.timed : row.postponed) * hour - 1)
      #expect(leader.receive() == "")
      leader.wait(2)
      #expect(leader.receive() == "0..<1#1")
    }
  }

  @Test(arguments: [false, true])
  func aWaitThatBeganWhileTheClockWasAheadCountsSleepsAndDowntime(failsOver: Bool) {
    let leader = Leader()
    leader.layout.runs = [offsets(0..<1)]
    leader.history = ClockHistory()
    leader.wait(1000 * hour)
    func setClock(error: Int64) {
      if failsOver { return leader.failOver(clockSkew: error * hour - leader.clockError) }
      leader.history?.run(until: leader.time)
      leader.clockError = error * hour
      leader.history?.step(to: leader.time, hold: nil)
      leader.wait(0)
    }
    setClock(error: 120)
    leader.receive(1)
    leader.acknowledge(0..<1, .postpone(delayMilliseconds: UInt32(72 * hour)))
    leader.layout.offsets = offsets(0..<1)
    for (error, expected) in [(0, ""), (71, ""), (73, "0..<1#1")] as [(Int64, String)] {
      setClock(error: error)
      leader.wait(0)
      #expect(leader.receive() == expected)
    }
  }

  @Test(arguments: [(10, 0), (8, 2)] as [(Int64, Int64)])
  func aStepDuringTheWriteOfAWaitShortensIt(stepHours: Int64, restHours: Int64) {
    let leader = Leader()
    leader.layout.runs = [offsets(0..<1)]
    leader.layout.times = [(Offset(0), .at(Timestamp(milliseconds: 10 * hour)))]
    leader.wait(0)
    var demand = SharePartition.Demand(worker: WorkerID(rawValue: 1), maximumRecords: 1, completesBatch: false)
    var intake = SharePartition.Intake(end: Offset(1), records: .max)
    intake.time = leader.time
    let (_, transitions) = leader.core.acquire(&demand, from: leader.layout, intake)
    leader.clockError = stepHours * hour - 1
    leader.wait(0)
    leader.write(transitions)
    #expect(leader.receive() == "")
    leader.wait(restHours * hour + 1000)
    #expect(leader.receive() == "0..<1#1")
  }

  @Test(arguments: [0, -720 * hour], [false, true])
  func anElectionRestartsNoWaitThoughTheClockWasSetBackOrIsKnownLate(skew: Int64, knowsTime: Bool) {
    let leader = Leader([.lockDuration: "\(2 * hour)"])
    leader.history = ClockHistory()
    leader.wait(1000 * hour)
    leader.receive()
    leader.acknowledge(0..<1, .release(delayMilliseconds: UInt32(2 * hour)))
    leader.wait(hour)
    leader.knowsTime = knowsTime
    leader.failOver(clockSkew: skew)
    leader.knowsTime = true
    for (time, expected) in [(0, ""), (hour - 1, ""), (1, "0..<1#2"), (10_000, "1..<10#1")] {
      leader.wait(time)
      #expect(leader.receive(by: 2) == expected)
    }
  }

  @Test(arguments: [(8 * hour + 1, true, "0..<1#1"), (8 * hour, true, ""), (8 * hour + 1, false, "")])
  func aWaitForARecordsOwnTimeFromBeforeTheHistoryIsCheckedAgain(length: Int64, isOld: Bool, expected: String) {
    let leader = Leader([.timeHeader: "at"])
    leader.layout.runs = [offsets(0..<1)]
    leader.wait(hour)
    let wait = QueueStep(offsets(0..<1), .unfinished(.init(backoffMilliseconds: UInt32(length))))
    leader.table.apply(wait, at: leader.time)
    leader.wait(1000)
    leader.history = ClockHistory()
    if isOld { leader.history?.resume(at: leader.time, hold: nil) }
    leader.failOver()
    #expect(leader.receive() == expected)
  }

  @Test func aLeaderThatLearnsThatItIsBehindEndsNoBackoffEarly() {
    let leader = Leader()
    leader.layout.times = [(Offset(1), .at(Timestamp(milliseconds: hour)))]
    leader.receive()
    leader.acknowledge(0..<1, .release(delayMilliseconds: 1000))
    leader.clockError = 2 * hour
    leader.correction = 2 * hour
    leader.wait(999)
    #expect(leader.receive() == "1..<2#1")
  }

  @Test func aRefusedWriteChangesNothing() {
    let leader = Leader()
    leader.receive(2)
    leader.refusesWrites = true
    leader.acknowledge(0..<2)
    leader.receive(by: 2)
    leader.refusesWrites = false
    #expect(leader.holds(0..<2))
    #expect(leader.receive(by: 3) == "2..<10#1")
    #expect(leader.core.unfinishedCount == 10)
  }

  @Test func aFullShareStopsNewRecordsButNotRetries() {
    let leader = Leader()
    leader.freeRecords = 7
    #expect(leader.receive() == "0..<7#1")
    leader.freeRecords = 0
    leader.release(2..<4)
    #expect(leader.receive() == "2..<4#2")
  }
}
