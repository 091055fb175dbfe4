import ReplicatedState
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat

@Suite("Look-up by time")
struct TimeLookupTests {
  private static let configuration = Log.Configuration(
    maximumStoreBytes: 4096, maximumIndexBytes: 4096, preallocationBytes: 4096, tailCacheBytes: 0)

  private func append(_ times: [Int64], to log: Log) throws {
    for time in times {
      var batch = log.next(["at \(time)" + String(repeating: "x", count: 300)])
      batch = batch.stamped(
        index: batch.index, term: batch.term, baseOffset: batch.baseOffset,
        appendTime: Timestamp(microseconds: time))
      try log.append([batch])
    }
    try log.flush()
  }

  /// The first offset, from the log's start on, that was appended then or later, by looking at all of them.
  private func scan(_ times: [Int64], from start: Int, for time: Int64) -> UInt64 {
    UInt64(times.indices.dropFirst(start).first { times[$0] >= time } ?? times.count)
  }

  @Test(
    "any time finds the first record appended then or later, whatever the clocks did",
    arguments: 0..<20 as Range<UInt64>)
  func anyTime(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    var times: [Int64] = []
    var clock: Int64 = 1000
    for _ in 0..<60 {
      // Mostly forwards, at times by nothing, now and then back: another leader's clock.
      clock += Int64.random(in: 0..<8, using: &random) == 0 ? -300 : Int64.random(in: 0...100, using: &random)
      times.append(clock)
    }
    try append(times, to: log)
    try #require(log.segmentCount > 5)
    let removed = Int(
      try log.removeSegments(before: Offset(UInt64.random(in: 0...20, using: &random))).nextOffset.rawValue)
    try log.close()

    let reopened = try Log(directory: directory.path, configuration: Self.configuration)
    for time in stride(from: Int64(0), through: (times.max() ?? 0) + 10, by: 7) {
      let expected = scan(times, from: removed, for: time)
      #expect(try reopened.offset(at: Timestamp(microseconds: time)).rawValue == expected, "seed \(seed) time \(time)")
    }
  }

  @Test("a time after everything is the end, in an empty log the start")
  func ends() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    #expect(try log.offset(at: Timestamp(microseconds: 5)) == Offset(0))
    try append([10, 20], to: log)
    #expect(try log.offset(at: Timestamp(microseconds: 21)) == Offset(2))
    #expect(try log.offset(at: Timestamp(microseconds: .min)) == Offset(0))
    #expect(try log.offset(at: Timestamp(microseconds: .max)) == Offset(2))
  }

  /// Microseconds.
  private static let second: Int64 = 1_000_000
  private static let twoYears: Int64 = 2 * 365 * 86_400 * second

  @Test("times of a clock that was two years ahead for a while are passed over, in look-ups and by retention")
  func clockAhead() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    // A record each second, of which ten are far ahead; about ten fill a segment.
    let times = (1...60).map { Int64($0) * Self.second + (20..<30 ~= $0 ? Self.twoYears : 0) }
    try append(times, to: log)
    let now = Timestamp(microseconds: 61 * Self.second)
    for second in 1...60 where !(20..<30 ~= second) {
      // Records between 19 and 30 are found with the first that has a time again: nothing is missed.
      let expected = second == 30 ? 19 : second - 1
      #expect(
        try log.offset(at: Timestamp(microseconds: Int64(second) * Self.second), ages: Ages(at: now))
          == Offset(UInt64(expected)),
        "second \(second)")
    }
    #expect(try log.offset(at: Timestamp(microseconds: 61 * Self.second), ages: Ages(at: now)) == Offset(60))

    var history = ClockHistory()
    history.run(until: Timestamp(microseconds: 20 * Self.second))
    history.step(to: Timestamp(microseconds: 20 * Self.second + Self.twoYears), hold: nil)
    history.run(until: Timestamp(microseconds: 30 * Self.second + Self.twoYears))
    history.step(to: Timestamp(microseconds: 30 * Self.second), hold: nil)
    let start = try youngStart(of: log, by: history, atSecond: 61)
    #expect(start > Offset(25) && start <= Offset(41), "records older than 20 s go, whole segments of them: \(start)")
    #expect(try self.youngStart(of: log, by: history, atSecond: 100) == Offset(60))
    // By the clock that was ahead nothing is of the future.
    let ahead = Timestamp(microseconds: Self.twoYears)
    #expect(try log.offset(at: Timestamp(microseconds: 40 * Self.second), ages: Ages(at: ahead)) == Offset(19))
  }

  /// Returns the first offset of the segments that are at most 20 seconds old.
  private func youngStart(of log: Log, by ages: Ages) throws -> Offset {
    let young = try log.segments(ages: ages).first { ages.age(of: $0.maximumAppendTime ?? ages.now) <= .seconds(20) }
    return young?.start.nextOffset ?? log.flushedEnd.nextOffset
  }

  private func youngStart(of log: Log, by history: ClockHistory, atSecond second: Int64) throws -> Offset {
    let now = Timestamp(microseconds: second * Self.second)
    let ages = Ages(history, now: now, quorum: QuorumTime(ofOnlyVoter: now))
    return try youngStart(of: log, by: ages)
  }

  @Test("records whose time has not come age from when the clock went back")
  func newestAhead() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    try append([Self.second, Self.twoYears, Self.twoYears], to: log)
    let now = Timestamp(microseconds: 100 * Self.second)
    var history = ClockHistory()
    history.catchUp(
      with: log.times, origins: log.derivedState.termOrigins, before: Term(9), hold: nil, version: .newest)
    history.resume(at: now, hold: nil)
    #expect(try log.offset(at: now, ages: Ages(at: now)) == Offset(1))
    #expect(try youngStart(of: log, by: history, atSecond: 120) == Offset(0))
    #expect(try youngStart(of: log, by: history, atSecond: 121) == Offset(3))
  }

  @Test(
    "a step of the clock after the ages were taken makes no record old",
    arguments: [[100], [100, 5000, 100]] as [[Int64]], 0...12)
  func stepAfterAgesWereTaken(clockSeconds: [Int64], count: Int) throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    var history = ClockHistory()
    for second in clockSeconds {
      history.step(to: Timestamp(microseconds: second * Self.second), hold: nil)
      try append([second * Self.second], to: log)
    }
    let now = Timestamp(microseconds: 1000 * Self.second)
    history.run(until: now)
    let firstFresh = log.flushedEnd.nextOffset
    // With one of the counts, the record after the step begins a segment.
    try append(Array(repeating: now.microseconds, count: count), to: log)
    let ages = Ages(
      history, now: now, quorum: QuorumTime(ofOnlyVoter: now), firstUndatedEntry: log.flushedEnd.nextIndex)
    try append([Self.second], to: log)
    #expect(try youngStart(of: log, by: ages) <= firstFresh)
  }

  @Test("what is not flushed is not found")
  func unflushed() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: Self.configuration)
    try append([10], to: log)
    let batch = log.next(["later"])
    try log.append([
      batch.stamped(
        index: batch.index, term: batch.term, baseOffset: batch.baseOffset, appendTime: Timestamp(microseconds: 50))
    ])
    #expect(try log.offset(at: Timestamp(microseconds: 40)) == Offset(1))
    #expect(log.flushedEnd.nextOffset == Offset(1))
  }
}
