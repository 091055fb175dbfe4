import Basics
import LogFormat
import NIOCore
import Testing

@testable import ReplicatedState

private func offsets(_ ranges: Range<Int>...) -> OffsetSet { offsets(ranges) }

private func offsets(_ ranges: [Range<Int>]) -> OffsetSet {
  OffsetSet(ranges.map { Offset(UInt64($0.lowerBound))..<Offset(UInt64($0.upperBound)) })
}

/// Queues of cluster version 6 on one partition.
private struct Queues {
  var table = QueueTable()

  init(_ names: String...) {
    for name in names {
      apply(name, .declare(user: ""), .start([.log: Offset(0)], isCopied: false), .track([.log: KeptOffsets()]))
    }
  }

  subscript(name: String) -> QueueProgress { table[name]?.partitions[.log] ?? QueueProgress(start: Offset(0)) }

  mutating func apply(_ name: String, _ operations: QueueChange.Operation...) {
    for operation in operations { table.apply(QueueChange(name, operation), at: .distantPast, topics: TopicTable()) }
  }

  mutating func finish(_ name: String, _ jobs: OffsetSet, as ending: QueueStep.Ending = .accepted) {
    apply(name, .advance(.log, jobs.ranges.map { QueueStep($0, .finished(ending)) }))
  }

  func retention(_ authorities: [String: QueueNotes.Authority], isInLetterTopic: Bool = false) -> JobRetention {
    var retention = JobRetention(start: Offset(0))
    for (name, authority) in authorities {
      retention.add(queue: name, self[name], note: .init(), authority: authority, isInLetterTopic: isInLetterTopic)
    }
    return retention
  }

  func survivesCheckpoint() throws -> Bool {
    var buffer = ByteBuffer()
    table.encode(into: &buffer)
    return try buffer.readableBytes == 4 + table.byteCount && QueueTable(from: &buffer, of: TopicTable()) == table
  }
}

struct JobRetentionTests {
  @Test func aSetOfOffsetsAgreesWithASetOfNumbers() {
    var random = SplitMix64(seed: 1)
    func draw() -> [Range<Int>] {
      (0..<random.below(8)).map { _ in random.below(40) }.map { $0..<$0 + random.below(5) }
    }
    func expected(_ numbers: Set<Int>) -> OffsetSet { offsets(numbers.sorted().map { $0..<$0 + 1 }) }
    for _ in 0..<300 {
      let left = draw()
      let right = draw()
      #expect(offsets(left).union(offsets(right)) == expected(Set(left.joined()).union(right.joined())))
      #expect(offsets(left).subtracting(offsets(right)) == expected(Set(left.joined()).subtracting(right.joined())))
      #expect(offsets(left).clamped(to: Offset(9)..<Offset(30)) == expected(Set(left.joined()).intersection(9..<30)))
    }
    var set = offsets(0..<1, 5..<6, 7..<8, 10..<11)
    set.fillGaps(leaving: 1)
    #expect(set == offsets(0..<1, 5..<11))
  }

  @Test func aDeadLetterAWaitingJobAndASkipKeepOnlyThemselves() throws {
    var queues = Queues("q")
    queues.finish("q", offsets(1..<2), as: .deadLetter)
    queues.finish("q", offsets(0..<3, 4..<6, 7..<8))
    queues.apply("q", .mark(.log, .skipped, offsets(5..<10)))
    queues.finish("q", offsets(5..<10), as: .dropped)
    queues.finish("q", offsets(10..<20))
    var retention = queues.retention(["q": .finishedJobs])
    #expect(retention.removable == offsets(0..<1, 2..<3, 4..<6, 7..<8, 10..<20))
    #expect(retention.firstKept == KeptJob(Offset(1), .deadLetter(queue: "q")))
    #expect(retention.keptJob(at: Offset(8)).reason == .skipped(queue: "q", end: Offset(10)))
    retention.add(group: "g", at: Offset(15))
    #expect(retention.removable.ranges.last == Offset(10)..<Offset(15))
    #expect(queues.retention(["q": .nothing]).removable.isEmpty)
    #expect(queues.retention(["q": .finishedJobs], isInLetterTopic: true).removable.isEmpty)
    #expect(try queues.survivesCheckpoint())
  }

  @Test func aResetKeepsWhatItPassesAndTheJobsOfLetters() {
    var queues = Queues("q", "other")
    queues.finish("q", offsets(2..<3), as: .deadLetter)
    queues.apply("q", .start([.log: Offset(1)], isCopied: false))
    queues.finish("q", offsets(1..<4))
    queues.apply("q", .start([.log: Offset(6)], isCopied: false))
    #expect(queues.retention(["q": .finishedJobs]).removable == offsets(1..<2, 3..<4))
    queues.finish("other", offsets(0..<3, 4..<9))
    #expect(queues.retention(["q": .finishedJobs, "other": .finishedJobs]).removable == offsets(0..<2, 4..<6))
  }

  @Test func aSentLetterGoesThoughAnotherRedriveHasNotReachedIt() {
    var queues = Queues("a", "b")
    queues.apply("a", .mark(.log, .skipped, offsets(1..<2)))
    queues.finish("a", offsets(0..<3))
    let retention = queues.retention(["a": .sentLetters, "b": .sentLetters], isInLetterTopic: true)
    #expect(retention.removable == offsets(0..<1, 2..<3))
    #expect(retention.firstKept == KeptJob(Offset(1), .unfinished(queue: "b")))
  }

  @Test func aJobIsFreedOnceItIsFinishedAndHasNoOpenLetter() {
    var queues = Queues("q")
    queues.finish("q", offsets(0..<7), as: .deadLetter)
    queues.apply("q", .mark(.log, .requeued, offsets(1..<2)))
    #expect(queues["q"].start == Offset(1))
    for (spareGaps, expected) in [(0, offsets(0..<1, 6..<7)), (1, offsets(0..<1, 3..<5, 6..<7))] {
      var spareGaps = spareGaps
      let freed = queues["q"].jobsWithoutLetters(open: offsets(2..<3, 5..<6), spareGaps: &spareGaps)
      #expect(freed == expected.ranges)
    }
    queues.apply("q", .mark(.log, .lettersGone, offsets(3..<5)))
    #expect(queues.retention(["q": .finishedJobs]).removable == offsets(3..<5))
  }

  @Test func aFullTableJoinsTheRangesOfTheQueueWithMostFailures() throws {
    var queues = Queues("few", "many")
    let few = offsets((0..<10_000).map { 100 * $0..<100 * $0 + 1 })
    let many = offsets((0..<QueueTable.maximumKeptGaps).map { 2 * $0..<2 * $0 + 1 })
    for (name, jobs) in [("few", few), ("many", many)] {
      var kept = KeptOffsets()
      kept.lettered = jobs
      queues.apply(name, .forget([.log]))
      queues.apply(name, .start([.log: Offset(1_000_000)], isCopied: false), .track([.log: kept]))
    }
    #expect(queues.table.keptGapCount <= QueueTable.maximumKeptGaps / 4 * 3)
    #expect(queues.retention(["few": .finishedJobs]).removable.ranges.reduce(0) { $0 + $1.length } == 990_000)
    #expect(many.subtracting(try #require(queues["many"].kept).lettered).isEmpty)
    #expect(try queues.survivesCheckpoint())
  }

  @Test func notesKeepAllJobsFromTheFirstThatMayHaveALetter() {
    var progress = QueueProgress(start: Offset(0))
    progress.apply(QueueStep(Offset(3)..<Offset(4), .finished(.deadLetter)), at: .distantPast)
    progress.apply(QueueStep(Offset(0)..<Offset(9), .finished(.accepted)), at: .distantPast)
    var note = QueueNotes.Partition()
    func retention() -> JobRetention {
      var retention = JobRetention(start: Offset(0))
      retention.add(queue: "q", progress, note: note, authority: .finishedJobs, isInLetterTopic: false)
      return retention
    }
    #expect(retention().firstKept == KeptJob(Offset(0), .unreviewed(queue: "q")))
    note.review.floor = Offset(3)
    note.review.hasLetter = true
    #expect(retention().removable == offsets(0..<3))
    #expect(retention().finishedAfterFirstKept == offsets(4..<9))
  }
}
