import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Five segments of ten entries, one a day, the last being written. In each, every topic got ten records.
@Suite struct MergePlannerTests {
  private static let day: UInt64 = 86_400_000
  private static let (forever, brief) = (
    TopicSettings(retentionMilliseconds: .max), TopicSettings(retentionMilliseconds: day)
  )

  private static func compacted(_ change: (inout TopicSettings) -> Void = { _ in }) -> TopicSettings {
    var settings = TopicSettings()
    settings.cleanup = .compact
    change(&settings)
    return settings
  }

  private static let limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 1000)

  private func time(_ days: Double) -> Timestamp { Timestamp(milliseconds: Int64(days * Double(Self.day))) }

  /// - Parameter topics: each with the bytes that it has in a segment.
  private func survey(_ topics: [(TopicSettings, UInt64)]) throws -> LogSurvey {
    var survey = LogSurvey()
    for (number, (settings, _)) in zip(UInt64(1)..., topics) {
      survey.state.apply(
        .create(id: TopicID(high: 0, low: number), name: try TopicName("t\(number)"), partitions: 1, settings: settings)
      )
      let last = RecordBatch(topics: [(PartitionNumber(UInt32(number)), TopicBatch(emptyBefore: Offset(50)))])
      survey.state.apply(
        last.stamped(index: LogIndex(number), term: Term(1), baseOffset: Offset(0), appendTime: time(4)))
    }
    survey.state.apply(.moveStarts(log: Offset(0), index: LogIndex(1), partitions: [:]))
    survey.segments = (0..<5 as Range<UInt64>).map { day in
      let (times, offsets) = (time(Double(day))...time(Double(day) + 0.4), Offset(10 * day)..<Offset(10 * day + 10))
      let shares = zip(UInt32(1)..., topics).map {
        LogSurvey.Share(partition: PartitionNumber($0), bytes: UInt32($1.1), offsets: offsets)
      }
      return LogSurvey.Segment(
        entries: LogIndex(1 + 10 * day)..<LogIndex(11 + 10 * day), bytes: 1000, times: times, shares: shares)
    }
    return survey
  }

  private func plan(
    _ topics: [(TopicSettings, UInt64)], _ change: (inout MergePlanner.Limits) -> Void = { _ in }
  ) throws -> String {
    var limits = Self.limits
    change(&limits)
    return MergePlanner(try survey(topics), limits, now: time(4.5)).plan.entries.map { entry in
      if case .moveStarts(_, let index, let starts)? = entry.topicChange {
        return
          "starts \(starts.sorted { $0.key < $1.key }.map { "t\($0):\($1)" }.joined(separator: " ")), needed \(index)"
      }
      guard case .begin(let job)? = entry.mergeChange else { return entry.mergeChange.map { "\($0)" } ?? "" }
      return "merge \(job.entries)" + job.compactions.map { ", compact t\($0) before \($1.end)" }.joined()
    }.joined(separator: "; ")
  }

  @Test(arguments: [(2.0, UInt64(21)), (0, 31)])
  func `A merge of segments ends before a clock that was behind is corrected`(day: Double, end: UInt64) throws {
    var history = ClockHistory()
    history.run(until: time(1.9))
    history.step(to: time(0), hold: nil)
    if day > 0 {
      history.run(until: time(day - 0.5))
      history.step(to: time(day), hold: nil)
    }
    var survey = try survey([(Self.compacted(), 900)])
    survey.ages = Ages(history, now: time(4.5), quorum: QuorumTime(ofOnlyVoter: time(4.5)))
    let ends = MergePlanner(survey, Self.limits, now: time(4.5)).plan.entries.compactMap { entry -> LogIndex? in
      if case .begin(let job)? = entry.mergeChange { job.entries.upperBound } else { nil }
    }
    #expect(ends == [LogIndex(end)])
  }

  /// The first topic is written only in the first two segments, and the second only in the others. Times are in seconds,
  /// and each segment takes ten. The clock runs through the given spans.
  @Test(
    arguments: [
      // It was behind, and its correction comes within a minute of the first timestamps.
      (spans: [9000...9020, 100...120, 9040...9050], starts: [9000, 9010, 100, 110, 9040]),
      // It was ahead twice.
      (spans: [9000...9020, 100...120, 9040...9050, 150...160], starts: [9000, 9010, 100, 110, 150]),
      // It was ahead, and has passed those times again.
      (spans: [9000...9020, 100...20_010], starts: [9000, 9010, 100, 110, 20_000]),
    ] as [(spans: [ClosedRange<Int64>], starts: [Int64])])
  func `The cluster's limit counts no older records against younger ones, whatever the clock has shown`(
    spans: [ClosedRange<Int64>], starts: [Int64]
  ) throws {
    func time(_ second: Int64) -> Timestamp { Timestamp(milliseconds: second * 1000) }
    var history = ClockHistory()
    for span in spans {
      history.step(to: time(span.lowerBound), hold: nil)
      history.run(until: time(span.upperBound))
    }
    var survey = try survey([(TopicSettings(), 900), (TopicSettings(), 100)])
    survey.ages = Ages(history, now: history.end, quorum: QuorumTime(ofOnlyVoter: history.end))
    for (index, start) in starts.enumerated() {
      survey.segments[index].times = time(start)...time(start + 9)
      survey.segments[index].shares.remove(at: index < 2 ? 1 : 0)
    }
    var limits = Self.limits
    limits.retention.maximumBytes = 1000
    let deletions = MergePlanner(survey, limits, now: history.end).plan.deletions
    for case .records(let number, _) in deletions.map(\.subject) { #expect(number == PartitionNumber(1)) }
    #expect(survey.timeOfCut(limit: 1000) != nil)
  }

  @Test func `A span of stored runs across a step back begins before the step`() {
    func time(_ second: Int64) -> Timestamp { Timestamp(milliseconds: second * 1000) }
    var clock = ClockHistory()
    for span in [9000...9020, 100...120] as [ClosedRange<Int64>] {
      clock.step(to: time(span.lowerBound), hold: nil)
      clock.run(until: time(span.upperBound))
    }
    let ages = Ages(clock, now: clock.end, quorum: QuorumTime(ofOnlyVoter: clock.end))
    var history = PartitionHistory(TopicSettings(), start: Offset(0))
    for (start, times) in zip(UInt64(0)..., [time(9000)...time(9005), time(105)...time(9015)]) {
      let run = Run(
        partition: PartitionNumber(1), offsets: Offset(start)..<Offset(start + 1), times: times, bytes: 1,
        cleanedThrough: Offset(start))
      history.append(run, in: .span, datedBy: ages, isSound: true)
    }
    #expect(history.runs[1].run.times == time(80)...time(120))
  }

  /// The clock has shown 9000 to 9020, 100 to 120, and 9040 to 9050 seconds.
  @Test(arguments: [(9005, 45), (9019, 31), (9021, 30), (9039, 10), (9045, 5), (110, 20)] as [(Int64, Int64)])
  func `A run begins when the clock was nearest to its first timestamp`(second: Int64, age: Int64) {
    func time(_ second: Int64) -> Timestamp { Timestamp(milliseconds: second * 1000) }
    var history = ClockHistory()
    for span in [9000...9020, 100...120, 9040...9050] as [ClosedRange<Int64>] {
      history.step(to: time(span.lowerBound), hold: nil)
      history.run(until: time(span.upperBound))
    }
    let ages = Ages(history, now: history.end, quorum: QuorumTime(ofOnlyVoter: history.end))
    #expect(ages.likelyDate(of: time(second)) == time(9050 - age))
    #expect(ages.likelyDate(of: time(second)) <= ages.date(of: time(second)))
  }

  @Test func `One topic is never written twice`() throws {
    #expect(try plan([(TopicSettings(), 500)]) == "")
    #expect(try plan([(Self.brief, 900)]) == "starts t1:40, needed 41")
    #expect(try plan([(TopicSettings(retentionBytes: 1801), 900)]) == "starts t1:20, needed 21")
    #expect(try plan([(TopicSettings(), 900)]) { $0.retention.maximumBytes = 1801 } == "starts t1:20, needed 21")
  }

  @Test func `The outlook of a record reaches 1 before the planner deletes it`() throws {
    func outlook(
      _ settings: TopicSettings, _ offset: UInt64, _ policy: RetentionPolicy = .init()
    ) throws -> RecordOutlook? {
      let number = PartitionNumber(1)
      return try survey([(settings, 900), (TopicSettings(), 100)])
        .outlooks(of: [number: [Offset(offset)]], by: policy, now: time(4.5))[number]?[Offset(offset)]
    }
    #expect(try outlook(Self.brief, 25) == RecordOutlook(appended: time(2)...time(2.4), maximumAge: .seconds(86_400)))
    #expect(try outlook(TopicSettings(retentionBytes: 1800), 35)?.sizeRatio == 0.75)
    // The cluster's limit is shared with the other topic, and applies to whole segments.
    let shared = RetentionPolicy(maximumBytes: 2500, maximumAge: .seconds(1))
    #expect(try [45, 35, 29].map { try outlook(TopicSettings(), $0, shared)?.sizeRatio } == [0.18, 0.8, 1.2])
    #expect(try outlook(Self.compacted(), 0, shared) == RecordOutlook(appended: time(0)...time(0.4)))
    #expect(try outlook(Self.brief, 50) == nil)
  }

  @Test(
    arguments: [(1, ""), (12, "merge 1..<21"), (41, "merge 1..<41"), (42, "endSegment; merge 1..<41")]
      as [(UInt64, String)])
  func `Segments that a member has lost are merged`(lostBefore: UInt64, expected: String) throws {
    #expect(try plan([(Self.forever, 900)]) { $0.lostBefore = LogIndex(lostBefore) } == expected)
  }

  @Test(arguments: [(0, 30), (3, 20), (9, 0)] as [(UInt64, UInt64)])
  func `Tombstones stay for a minimum lag that was raised after their mark`(lagDays: UInt64, end: UInt64) throws {
    let survey = try survey([(Self.compacted { $0.minimumLagMilliseconds = lagDays * Self.day }, 900)])
    let history = try #require(PartitionHistories(survey).first { $0.number == PartitionNumber(1) }).history
    #expect(history.tombstoneEnd(by: CleanMark(offset: Offset(30), time: time(3)), now: time(4.5)) == Offset(end))
  }

  @Test func `Segments are merged when that frees a quarter`() throws {
    #expect(try plan([(Self.forever, 700), (Self.brief, 200)]) == "starts t2:40, needed 1")
    #expect(try plan([(Self.forever, 600), (Self.brief, 200)]) == "starts t2:40, needed 1; merge 1..<41")
  }

  @Test func `A topic's own retention counts instead of the cluster's`() throws {
    for policy in [RetentionPolicy(maximumAge: .seconds(86_400)), RetentionPolicy(maximumBytes: 1)] {
      #expect(
        try plan([(Self.forever, 1), (TopicSettings(), 900)]) { $0.retention = policy }
          == "starts t2:40, needed 1; merge 1..<\(policy.maximumBytes == nil ? 41 : 11)")
    }
  }

  @Test func `A topic without a limit in bytes loses nothing to the cluster's`() throws {
    let unlimited = TopicSettings(retentionBytes: TopicSettings.unlimited)
    #expect(try plan([(unlimited, 900)]) { $0.retention.maximumBytes = 1 } == "")
  }

  @Test func `A merge waits for space, and for those who want the entries`() throws {
    let topics = [(Self.forever, UInt64(100)), (Self.brief, 800)]
    #expect(try plan(topics) { $0.spaceBytes = 250 }.hasSuffix("merge 1..<21"))
    #expect(try plan(topics) { $0.wantedFrom = LogIndex(15) }.hasSuffix("merge 1..<11"))
    #expect(try plan([(Self.brief, 900)]) { $0.spaceBytes = 0 } == "starts t1:40, needed 41")
  }

  @Test func `The less disk space is free, the less a merge has to gain`() throws {
    func merges(wasting bytes: UInt64) throws -> [Bool] {
      try [DiskSpace.Pressure.ample, .low, .short].map { pressure in
        try plan([(Self.forever, 900 - bytes), (Self.brief, bytes)]) { $0.pressure = pressure }.contains("merge")
      }
    }
    #expect(try merges(wasting: 200) == [false, true, true])
    #expect(try merges(wasting: 1) == [false, false, true])
    #expect(try plan([(Self.forever, 900)]) { $0.pressure = .short } == "")
  }

  @Test func `Compaction keeps to its lags`() throws {
    #expect(try plan([(Self.compacted { $0.retentionBytes = 1 }, 900)]) == "merge 1..<31, compact t1 before 40")
    #expect(
      try plan([(Self.compacted { $0.minimumLagMilliseconds = 3 * Self.day }, 900)])
        == "merge 1..<11, compact t1 before 20")
    #expect(try plan([(Self.compacted(), 1), (Self.forever, 900)]) == "")
    #expect(
      try plan([(Self.compacted { $0.maximumLagMilliseconds = 1 }, 1), (Self.forever, 900)])
        == "endSegment; merge 1..<41, compact t1 before 40")
  }

  @Test func `Planning pauses until records reach an age, but not while a merge waits for space`() throws {
    let aging = try survey([(TopicSettings(retentionMilliseconds: 5 * Self.day), 900)])
    let pause = try #require(MergePlanner(aging, Self.limits, now: time(5.39)).plan.pause)
    var limits = Self.limits
    limits.spaceBytes = 0
    #expect([5.38, 5.395, 5.401].map { pause.holds(under: limits, now: time($0)) } == [false, true, false])
    let waiting = MergePlanner(try survey([(Self.compacted(), 900)]), limits, now: time(4.5)).plan
    #expect(waiting.entries.isEmpty && waiting.pause == nil)
    limits.pressure = .short
    #expect(!pause.holds(under: limits, now: time(5.395)))
  }

  @Test func `A hold proposes nothing`() throws {
    for settings in [Self.brief, Self.compacted { $0.maximumLagMilliseconds = 1 }] {
      #expect(try plan([(settings, 900)]) != "")
      #expect(try plan([(settings, 900)]) { $0.isHeld = true } == "")
    }
  }

  @Test func `A sweep merges as far as removed records go, and writes nothing else`() throws {
    func sweep(
      _ topics: [(TopicSettings, UInt64)], _ change: (inout Erasure.Target) -> Void = { _ in }
    ) throws -> String {
      var target = Erasure.Target(index: LogIndex(51), topics: try survey(topics).state.topics)
      change(&target)
      return try plan(topics) { ($0.erasure, $0.wantedFrom) = (target, LogIndex(31)) }
    }
    let aging = TopicSettings(retentionMilliseconds: 3 * Self.day)
    #expect(try sweep([(Self.forever, 900)]) == "")
    #expect(try sweep([(aging, 900)]) == "starts t1:20, needed 21")
    #expect(try sweep([(Self.forever, 900), (aging, 1)]) == "starts t2:20, needed 1; merge 1..<21")
    #expect(try sweep([(Self.forever, 900), (aging, 1)]) { $0.index = LogIndex(11) }.hasSuffix("merge 1..<11"))
    #expect(try sweep([(Self.forever, 900)]) { $0.forcedBefore = LogIndex(15) } == "merge 1..<21")
    let compacted = [(Self.compacted(), UInt64(1)), (Self.forever, 900)]
    #expect(try sweep(compacted) == "endSegment; merge 1..<31, compact t1 before 40")
    #expect(try sweep(compacted) { $0.waitsForReaders = false } == "endSegment; merge 1..<41, compact t1 before 40")
  }

  /// Returns the entries that are merged although nothing goes.
  private func sorted(
    _ scatter: Scatter, tailBytes: UInt64 = 1000, retention: TopicSettings = forever,
    _ change: (inout MergePlanner.Limits) -> Void = { _ in }
  ) throws -> (entries: Range<LogIndex>?, pauses: Bool) {
    var survey = try survey([(Self.forever, 450), (retention, 450)])
    for index in 0..<4 { survey.segments[index].scatter = scatter }
    survey.segments[4].bytes = tailBytes
    survey.segments[4].times = time(4.5).advanced(by: .seconds(-8))...time(4.5)
    var limits = Self.limits
    change(&limits)
    let plan = MergePlanner(survey, limits, now: time(4.5)).plan
    guard case .begin(let job)? = plan.entries.last?.mergeChange else { return (nil, plan.pause != nil) }
    return (job.entries, false)
  }

  @Test func `Scattered segments are sorted though nothing goes`() throws {
    #expect(try sorted(.none) == (nil, true))
    #expect(try sorted(.partitions).entries == LogIndex(1)..<LogIndex(41))
  }

  @Test func `Sorting leaves nobody worse off`() throws {
    #expect(try sorted(.topics) { $0.wantedFrom = LogIndex(15) }.entries == LogIndex(1)..<LogIndex(11))
    #expect(try sorted(.topics) { $0.allowsSorting = false }.entries == nil)
    let week = TopicSettings(retentionMilliseconds: 7 * Self.day)
    #expect(try sorted(.topics, retention: week).entries == LogIndex(1)..<LogIndex(21))
    let spaces = [703, 704].map { DiskSpace(freeBytes: $0 << 20, totalBytes: 1 << 30, segmentBytes: 64 << 20) }
    #expect(spaces.map(\.allowsSorting) == [false, true])
  }

  @Test func `A busy node sorts only for a large gain, and looks again later`() throws {
    #expect(try sorted(.partitions, tailBytes: 250 << 20).entries != nil)
    #expect(try sorted(.partitions, tailBytes: 260 << 20) == (nil, false))
    #expect(try sorted(.topics, tailBytes: 260 << 20).entries != nil)
  }

  /// Each letter is a voter's result; `-` is still working and `!` has failed.
  @Test(arguments: [
    ("aaa", "a", "a"), ("aa-", "wait", "a"), ("abb", "b", "b"), ("a!-", "wait", "wait"), ("ab!", "abandon", "abandon"),
    ("a", "wait", "wait"),
  ])
  func `Only what a quorum made is committed`(voters: String, atFirst: String, later: String) {
    let (index, time) = (LogIndex(5), Timestamp(microseconds: 0))
    func files(_ letter: UInt8) -> [MergedFile] {
      [MergedFile(point: index, number: 0, retentionClass: .cluster, bytes: 1, checksum: UInt32(letter))]
    }
    let reports = voters.utf8.map { letter in
      var report = FileReport()
      (report.completeAt, report.point) = (LogIndex(0), letter == UInt8(ascii: "-") ? LogIndex(0) : index)
      report.outcome = letter == UInt8(ascii: "!") ? .failed("") : .made(files(letter))
      return report
    }
    let point = MergePoint(
      index: index,
      job: MergeJob(entries: index..<index, appendTimes: time...time, now: time, fileBytes: 1, maximumKeys: 1),
      partitions: [:])
    for (waits, word) in [(true, atFirst), (false, later)] {
      let expected: MergeChange? =
        word == "wait" ? nil : word == "abandon" ? .abandon : .finish(point: index, files(Array(word.utf8)[0]))
      #expect(point.verdict(on: reports, quorum: 2, waitsForAll: waits) == expected)
    }
  }
}
