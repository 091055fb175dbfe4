import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Batches of another cluster in a real log: reads, merges and retention.
@Suite struct CopiedBatchTests {
  private static let (topic, partition) = (TopicID(high: 0, low: 1), PartitionNumber(1))
  private static let first: UInt64 = 1 << 40
  private static let day: Int64 = 86_400_000

  private let directory: TemporaryDirectory
  private let log: Log
  private let now = Timestamp.now

  /// A record for each of the last ten days, with a hole behind it. The topic keeps a week.
  init() throws {
    directory = try TemporaryDirectory()
    log = try Log(directory: directory.path)
    try append([RecordBatch(clusterVersion: .newest)])
    let source = MirrorSource(mirror: "old", address: "", cluster: "", topic: Self.topic)
    let settings = TopicSettings(retentionMilliseconds: UInt64(7 * Self.day))
    try submit(.declare("t", partitions: 1, settings, source, unusedID: Self.topic))
    var copy = PartitionCopy(.init(Self.topic, 0), expectedEnd: Offset(0))
    copy.start = Offset(Self.first)
    for age in (0..<Int64(10)).reversed() {
      var builder = TopicBatch.Builder(producer: TopicProducer(id: age, epoch: 0, sequence: 0))
      let time = Timestamp(milliseconds: now.milliseconds - age * Self.day - Self.day / 2)
      builder.append(key: nil, value: ByteBuffer(string: "\(age)"), timestamp: time)
      var batch = builder.finish()
      batch.stamp(baseOffset: copy.end, term: Term(9))
      copy.batches += [batch, TopicBatch(covering: batch.nextOffset..<batch.nextOffset.advanced(by: 9))]
    }
    try submit(.copy([copy]))
  }

  private func append(_ entries: [RecordBatch]) throws {
    for entry in entries {
      let index = log.acceptedEnd.nextIndex
      try log.append([entry.stamped(index: index, term: Term(1), baseOffset: Offset(0), appendTime: now)])
    }
    try log.flush()
  }

  private func submit(_ request: MirrorRequest) throws {
    try append(MirrorPlanner(log.derivedState, mirror: "old", maximumEntryBytes: 600).entries(for: request))
  }

  private func survey() throws -> LogSurvey {
    var survey = LogSurvey()
    try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: now))
    return survey
  }

  /// Does what a leader and its replica would, until nothing is left to do.
  private func settle(afterDays days: Int64 = 0) throws {
    let now = Timestamp(milliseconds: now.milliseconds + days * Self.day)
    let keeper = FileKeeper(log)
    for _ in 0..<6 {
      try append(
        MergePlanner(try survey(), .init(retention: RetentionPolicy(), segmentBytes: 1 << 20), now: now).plan.entries)
      _ = try keeper.keep(log.derivedState)
      guard let point = log.derivedState.manifest.pending, case .made(let files) = keeper.report.outcome else {
        continue
      }
      try append([.mergeChange(.finish(point: point.index, files), timestamp: now)])
      _ = try keeper.keep(log.derivedState)
    }
  }

  private func ages() throws -> String {
    let row = try #require(log.derivedState.topics.partition(Self.partition))
    var (next, ages) = (row.startOffset, "")
    while next < row.nextOffset {
      let batches = try log.read(Self.partition, from: next, maximumBytes: 200)
      next = try #require(batches.last).nextOffset
      for (_, record) in try batches.flatMap({ try $0.records }) {
        ages += String(buffer: record.value ?? ByteBuffer())
      }
    }
    return ages
  }

  @Test func `Copies keep their size behind a skip, and their producers are not remembered`() throws {
    #expect(try ages() == "9876543210")
    #expect(log.derivedState.topicProducers.byPartition.isEmpty)
    let planner = MergePlanner(try survey(), .init(retention: RetentionPolicy(), segmentBytes: 1 << 20), now: now)
    #expect(planner.liveBytes == log.derivedState.topics.partition(Self.partition)?.bytes)
  }

  @Test func `Retention spares a mirror, and after its promotion keeps all copies as long as the newest`() throws {
    try append([.mergeChange(.endSegment, timestamp: now)])
    try settle()
    #expect(!log.derivedState.manifest.files.isEmpty)
    #expect(try ages() == "9876543210")
    let threeDaysAgo = Timestamp(milliseconds: now.milliseconds - 3 * Self.day)
    #expect(try log.offset(of: Self.partition, at: threeDaysAgo) == Offset(Self.first + 70))

    try submit(.promote(ends: [Self.topic: [Offset(Self.first + 100)]], []))
    try settle(afterDays: 6)
    #expect(try ages() == "9876543210")
    try settle(afterDays: 7)
    #expect(try ages() == "")
  }

  @Test func `A promotion ends the segment, so that a small mirror gets its age too`() throws {
    try submit(.promote(ends: [Self.topic: [Offset(Self.first + 100)]], []))
    try settle()
    #expect(!log.derivedState.manifest.files.isEmpty)
    #expect(try ages() == "9876543210")
  }

  @Test func `Copies may exceed a limit in bytes by a segment of Kafka`() throws {
    try submit(.promote(ends: [Self.topic: [Offset(Self.first + 100)]], []))
    try append([
      RecordBatch(
        topics: [], changes: [.topic(.alter(id: Self.topic, partitions: nil, settings: .init(retentionBytes: 1)))])
    ])
    try settle()
    #expect(try ages() == "9876543210")
  }

  /// A group whose offset is in the hole would otherwise be out of range, and skip to the end.
  @Test(arguments: [true, false])
  func `A hole at the start does not expire before the records behind it`(hasRecord: Bool) throws {
    let (id, source) = (
      TopicID(high: 0, low: 2), MirrorSource(mirror: "old", address: "", cluster: "", topic: Self.topic)
    )
    try submit(
      .declare("u", partitions: 1, TopicSettings(retentionMilliseconds: UInt64(Self.day)), source, unusedID: id))
    var builder = TopicBatch.Builder()
    builder.append(key: nil, value: nil, timestamp: Timestamp(milliseconds: now.milliseconds - Self.day / 2))
    var (record, copy) = (builder.finish(), PartitionCopy(.init(id, 0), expectedEnd: Offset(0)))
    record.stamp(baseOffset: Offset(5), term: Term(1))
    copy.batches = [TopicBatch(covering: Offset(0)..<Offset(5))] + (hasRecord ? [record] : [])
    try submit(.copy([copy]))
    try submit(.promote(ends: [id: [copy.end]], []))
    try settle()
    #expect(!log.derivedState.manifest.files.isEmpty)
    #expect(log.derivedState.topics.partition(PartitionNumber(2))?.startOffset == Offset(0))
  }

  @Test func `A mirror's state survives a restart`() throws {
    try append([.mergeChange(.endSegment, timestamp: now)])
    let before = log.derivedState
    try log.close()
    let reopened = try Log(directory: directory.path)
    #expect(reopened.derivedState == before && before.mirrors.topics[Self.topic]?.partitions[0].epoch == 9)
  }
}
