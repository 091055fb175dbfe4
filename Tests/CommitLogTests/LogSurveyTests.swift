import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

struct LogSurveyTests {
  @Test func `The topic log is charged only its own bytes of the tail, though the committed count lags`() throws {
    let tiered = try TieredLog([TopicSettings()])
    let log = tiered.log
    func append(_ entry: RecordBatch) throws {
      let end = log.acceptedEnd
      try log.append([
        entry.stamped(index: end.nextIndex, term: Term(1), baseOffset: end.nextOffset, appendTime: tiered.now)
      ])
      try log.flush()
    }
    let record = log.next(["record"])
    for entry in [record, .mergeChange(.endSegment, timestamp: tiered.now), record] { try append(entry) }
    var committed = log.derivedState
    committed.manifest.logBytes = 0
    var survey = LogSurvey()
    try survey.update(log, committed, end: log.flushedEnd, ages: Ages(at: tiered.now))
    #expect(survey.segments.map { $0.shares.map(\.bytes) } == [[UInt32(record.byteCount)], [UInt32(record.byteCount)]])
  }

  @Test func `The topic log is not charged for a topic that was purged in the first segment`() throws {
    let tiered = try TieredLog([TopicSettings()])
    try tiered.write(to: 1, bytes: 1000)
    try tiered.change(.delete(id: TopicID(high: 0, low: 1)))
    let record = tiered.log.next(["record"])
    try tiered.append([record])
    #expect(try tiered.surveyed().segments.map { $0.shares.map(\.bytes) } == [[UInt32(record.byteCount)]])
  }
}
