import GroupProtocols
import LogFormat
import ReplicatedState
import Testing

struct QueueNotesTests {
  private let jobs = PartitionNumber(1)
  private let letters = PartitionNumber(2)

  private func offsets(_ range: Range<UInt64>) -> Range<Offset> { Offset(range.lowerBound)..<Offset(range.upperBound) }

  @Test func notesSurviveTheTableAndAreHiddenFromClients() {
    var notes = QueueNotes([:])
    notes.authorities[jobs] = .finishedJobs
    notes[jobs].skipped = offsets(3..<9)
    notes[jobs].review.hasLetter = true
    notes[letters].sentEnd = Offset(4)
    notes[letters].unsent = offsets(4..<6)
    let stored = notes.stored(in: ["proglog.paused": "true"])
    #expect(QueueNotes(stored) == notes)
    #expect(GroupSettings(stored).written == ["proglog.paused": "true"])
    #expect(QueueNotes(stored.mapValues { _ in "?" })[jobs].skipped == offsets(0..<UInt64.max))
  }

  /// The deleted queue has skipped the offsets before 10, and finished those up to 20 except 12.
  @Test(
    arguments: [
      ([0], [10..<12, 13..<20], 11), ([11], [11..<12, 13..<20], 1), ([20], [], 0), ([0, 5], [], 0),
    ] as [([UInt64], [Range<UInt64>], Int)])
  func aNewQueueSkipsFinishedJobsUnlessItIsReset(starts: [UInt64], expected: [Range<UInt64>], unfinishedCount: Int) {
    var progress = QueueProgress(start: Offset(10))
    for range: Range<UInt64> in [10..<12, 13..<20] {
      progress.apply(QueueStep(offsets(range), .finished(.accepted)), at: .distantPast)
    }
    var notes = QueueNotes([:])
    notes[jobs].skipped = offsets(0..<10)
    notes.rememberFinished(leftBy: [.delete], in: [jobs: progress], entryBytes: 1 << 20)
    notes = QueueNotes(notes.stored(in: [:]))
    var gone = notes
    gone.forgetFinished(goneFrom: TopicTable())
    #expect(gone.finished.isEmpty)
    let result = notes.skipFinished(in: starts.map { .start([jobs: Offset($0)], isCopied: false) })
    var skipped: [Range<Offset>] = []
    for case .advance(_, let steps) in result.operations { skipped += steps.map(\.offsets) }
    #expect(skipped == expected.map(offsets) && result.unfinishedCount == unfinishedCount && notes.finished.isEmpty)
  }

  @Test(arguments: [(0, 2..<9), (3, 2..<9), (4, 7..<9), (9, 0..<0)] as [(UInt64, Range<UInt64>)])
  func aSkipLastsAsLongAsItsRecords(logStart: UInt64, expected: Range<UInt64>) {
    var note = QueueNotes([:])[jobs]
    note.skipped.extend(over: offsets(2..<4), logStart: Offset(0))
    note.skipped.extend(over: offsets(7..<9), logStart: Offset(logStart))
    #expect(note.skipped == offsets(expected))
  }

  @Test(
    arguments: [
      (0, .accepted, false, 0), (0, .deadLetter, false, 0), (50, .accepted, true, 50), (50, .deadLetter, true, 60),
      (0, .dropped, true, 10), (0, .dropped, false, 100),
    ] as [(UInt64, QueueStep.Ending, Bool, UInt64)])
  func totalsBoundTheSkipsOfAQueueWithoutNotes(start: UInt64, last: QueueStep.Ending, atOnce: Bool, end: UInt64) {
    var progress = QueueProgress(start: Offset(start))
    progress.apply(QueueStep(offsets(start..<90), .finished(.accepted)), at: .distantPast)
    progress.apply(QueueStep(offsets(90..<100), .finished(last)), at: .distantPast)
    let skips = progress.possibleSkips(startedAtEarliest: start == 0, deletedAtOnce: atOnce)
    #expect(skips == offsets(0..<end))
  }

  @Test func aLetterForAnImpossibleOffsetKeepsNothing() {
    var open = OpenLetters()
    open.update(sources: [letters: OffsetSet(offsets(0..<1))], partitions: [jobs])
    open.add(letter: Offset(0), in: letters, job: Offset(.max - 1), in: jobs)
    #expect(open.jobs(in: jobs).isEmpty)
  }

  @Test func theFirstJobWithAnOpenLetterFollowsRedrivesTrimsAndResets() {
    let jobOfLetter: [UInt64] = [7, 3, 9, 5]
    let steps: [(redriven: UInt64, jobStart: UInt64, first: UInt64?, reads: Int)] = [
      (0, 0, 3, 4), (0, 3, 3, 0), (2, 3, 5, 2), (2, 6, 9, 0), (4, 6, nil, 0), (0, 6, 7, 4),
    ]
    var open = OpenLetters()
    for step in steps {
      open.update(sources: [letters: OffsetSet(offsets(step.redriven..<4))], partitions: [jobs])
      var reads = 0
      while let letter = open.nextRead?.offsets.lowerBound {
        open.add(letter: letter, in: letters, job: Offset(jobOfLetter[Int(letter.rawValue)]), in: jobs)
        open.finishRead(of: letters, before: letter.advanced(by: 1))
        reads += 1
      }
      #expect(open.jobs(in: jobs).first(from: Offset(step.jobStart))?.lowerBound.rawValue == step.first)
      #expect(reads == step.reads)
    }
  }
}
