import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Merges of a real log free what is gone, and take no more space than they found.
@Suite struct SpaceTests {
  private static let codecs: [TopicCodec] = [.gzip, .snappy, .lz4, .zstd]
  private static let first = PartitionNumber(1)

  private func makeLog(
    _ topics: [TopicSettings], version: ClusterVersion = .newest, level: Int32? = nil
  ) throws -> TieredLog {
    let log = try TieredLog(topics, version: version, compressionLevel: level)
    log.limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 1 << 20)
    log.storesFiles = false
    return log
  }

  private func makeChangelog(
    version: ClusterVersion = .newest, written: [String: String] = [:], level: Int32? = nil
  ) throws -> TieredLog {
    var settings = TopicSettings()
    settings.cleanup = .compact
    settings.written = written
    return try makeLog([settings], version: version, level: level)
  }

  /// Appends a batch with these keys, and returns its size. Each value begins with its offset.
  @discardableResult
  private func write(_ keys: [Int], _ codec: TopicCodec, to log: TieredLog, isTransactional: Bool = false) throws -> Int
  {
    let start = try #require(log.log.derivedState.topics.partition(Self.first)).nextOffset
    var builder = TopicBatch.Builder(producer: TopicProducer(id: 7, epoch: 0, sequence: Int32(start.rawValue)))
    for (offset, key) in zip(start.rawValue..., keys) {
      var value = ByteBuffer(integer: offset)
      value.writeString(String(repeating: #"{"customer":\#(key),"state":"open","currency":"EUR"}"#, count: 5))
      builder.append(key: ByteBuffer(integer: key), value: value, timestamp: Timestamp(milliseconds: Int64(offset)))
    }
    var batch = try builder.finish().compressed(with: codec)
    if isTransactional { batch = batch.transactional }
    batch.stamp(baseOffset: start, term: Term(1))
    try log.append([RecordBatch(topics: [(Self.first, batch)])])
    return batch.byteCount
  }

  /// Writes ten batches of 50 keys, and one that updates a key of each. Returns their size.
  private func writeFewUpdates(_ codec: TopicCodec, to log: TieredLog) throws -> UInt64 {
    let batches = (0..<10).map { Array($0 * 50..<$0 * 50 + 50) } + [(0..<10).map { $0 * 50 + 49 }]
    return try batches.reduce(0) { try $0 + UInt64(write($1, codec, to: log)) }
  }

  @Test(arguments: codecs)
  func `The rest of a compacted batch keeps its codec`(codec: TopicCodec) throws {
    let log = try makeChangelog()
    let written = try writeFewUpdates(codec, to: log)
    try log.seal()
    let batches = try log.log.read(Self.first, from: Offset(0), maximumBytes: 1 << 20)
    #expect(try log.offsets(in: 1) == (0..<510).filter { $0 % 50 != 49 || $0 >= 500 })
    #expect(batches.count == 11 && batches.allSatisfy { $0.codec == codec })
    #expect(batches[0].maximumTimestamp.milliseconds == 48 && batches[0].nextOffset == Offset(49))
    #expect(log.manifest.bytes < written + 200)
  }

  /// Runs a merge that enlarges ten batches by about 120 KiB, because level 0 of gzip does not compress.
  private func mergeWithGrowth(spareBytes: UInt64) throws -> (log: TieredLog, point: MergePoint, keeper: FileKeeper) {
    let log = try makeChangelog(level: 0)
    _ = try writeFewUpdates(.gzip, to: log)
    try log.append([.mergeChange(.endSegment, timestamp: log.now)])
    try log.append(log.plan().entries)
    let keeper = FileKeeper(log.log)
    _ = try keeper.keep(log.log.derivedState, spareBytes: spareBytes)
    return (log, try #require(log.manifest.pending), keeper)
  }

  @Test(arguments: [(0, false), (80 << 10, false), (1 << 20, true)] as [(UInt64, Bool)])
  func `A merge stops once it has grown beyond the spare space`(spareBytes: UInt64, fits: Bool) throws {
    let (log, point, keeper) = try mergeWithGrowth(spareBytes: spareBytes)
    let growth = try #require(keeper.growth(of: point.index))
    #expect((keeper.result(of: point) != nil) == fits)
    #expect(try log.names(endingWith: MergedFile.suffix).isEmpty != fits)
    #expect(growth.cause(beyond: .max) == (fits ? nil : Self.first))
    #expect(growth.cause(beyond: 0) == Self.first)
  }

  @Test func `Runs that would grow stay whole, are reported, and hold up no later ones`() throws {
    let (log, point, _) = try mergeWithGrowth(spareBytes: 0)
    log.limits.growingRuns = try log.surveyed().offsets(in: point.job, ofTopicWith: Self.first)
    try log.append([.mergeChange(.abandon, timestamp: log.now)])
    for _ in 0..<2 { try write([1000], .gzip, to: log) }
    try log.append([.mergeChange(.endSegment, timestamp: log.now)])
    log.limits.erasure = Erasure.Target(index: log.log.flushedEnd.nextIndex, topics: log.log.derivedState.topics)
    try log.settle()
    let blocked = try log.plan()
    #expect(try log.offsets(in: 1) == Array(0..<510) + [511])
    #expect(blocked.waitingTopics == ["t1"] && blocked.unerasableTopics == ["t1"])

    log.limits.growingRuns = [:]
    try log.settle()
    #expect(try log.offsets(in: 1).count == 501 && log.plan().waitingTopics.isEmpty)
  }

  /// A topic of which a queue has finished all jobs, and every second one has a dead letter. Also returns their size.
  private func makeJobs(count: UInt64) throws -> (log: TieredLog, bytes: UInt64) {
    var settings = TopicSettings()
    settings.written = ["proglog.retention.follow.queues": "true"]
    let log = try makeLog([settings])
    log.limits.segmentBytes = 64 << 20
    var bytes: UInt64 = 0
    for start in stride(from: 0, to: count, by: 1000) {
      var builder = TopicBatch.Builder()
      for offset in start..<start + 1000 {
        builder.append(key: nil, value: ByteBuffer(integer: offset), timestamp: log.now)
      }
      var batch = builder.finish()
      batch.stamp(baseOffset: Offset(start), term: Term(1))
      try log.append([RecordBatch(topics: [(Self.first, batch)])])
      bytes += UInt64(batch.byteCount)
    }
    var notes = QueueNotes([:])
    notes.authorities[Self.first] = .finishedJobs
    var kept = KeptOffsets()
    kept.lettered = OffsetSet(stride(from: 0, to: count, by: 2).map { Offset($0)..<Offset($0 + 1) })
    let operations: [QueueChange.Operation] = [
      .declare(user: ""), .configure(user: "", settings: notes.stored(in: [:])),
      .start([Self.first: Offset(count)], isCopied: false), .track([Self.first: kept]),
    ]
    try log.append([
      .change(StateChange(QueueChanges(operations.map { QueueChange("q", $0) })), timestamp: log.now),
      .mergeChange(.endSegment, timestamp: log.now),
    ])
    log.limits.erasure = Erasure.Target(index: log.log.flushedEnd.nextIndex, topics: log.log.derivedState.topics)
    log.limits.erasure?.finishedJobs = log.log.derivedState.removableJobs
    return (log, bytes)
  }

  @Test func `Scattered dead letters do not make merges write the same jobs again and again`() throws {
    let (log, bytes) = try makeJobs(count: 80_000)
    try log.settle()
    #expect(try log.offsets(in: 1).elementsEqual(stride(from: 0, to: 80_000, by: 2)))
    #expect(log.mergedBytes < 2 * bytes)
  }

  @Test func `Finished jobs stay in runs that would grow`() throws {
    let (log, _) = try makeJobs(count: 1000)
    log.limits.growingRuns = [Self.first: OffsetSet(Offset(0)..<Offset(1000))]
    try log.settle()
    let plan = try log.plan()
    #expect(try log.offsets(in: 1).count == 1000)
    #expect(plan.waitingTopics == ["t1"] && plan.unerasableTopics == ["t1"])
  }

  @Test(arguments: codecs)
  func `A merge that began before version 6 stores the rest of a batch uncompressed, also after the raise`(
    codec: TopicCodec
  ) throws {
    let log = try makeChangelog(version: .version5)
    _ = try writeFewUpdates(codec, to: log)
    try log.change(.moveStarts(log: Offset(0), index: LogIndex(1), partitions: [:]))
    var job = MergeJob(
      entries: LogIndex(1)..<log.log.flushedEnd.nextIndex, appendTimes: log.now...log.now,
      compactions: [Self.first: .init(end: Offset(510), tombstoneEnd: Offset(0))], now: log.now, fileBytes: 1 << 20,
      maximumKeys: 1000)
    job.method = .uncompressedRemainders
    try log.append([.mergeChange(.begin(job), timestamp: log.now), RecordBatch(clusterVersion: .newest)])
    let keeper = FileKeeper(log.log)
    _ = try keeper.keep(log.log.derivedState)
    let point = try #require(log.manifest.pending)
    try log.append([.mergeChange(.finish(point: point.index, #require(keeper.result(of: point))), timestamp: log.now)])
    _ = try keeper.keep(log.log.derivedState)
    #expect(try log.offsets(in: 1) == (0..<510).filter { $0 % 50 != 49 || $0 >= 500 })
    #expect(try log.log.read(Self.first, from: Offset(0), maximumBytes: 1).first?.codec == TopicCodec.none)
  }

  @Test func `Segments that version 1 had deleted go after the raise, without a merge or free space`() throws {
    let directory = try TemporaryDirectory()
    let log = try Log(directory: directory.path, configuration: small)
    while log.segmentCount < 4 { try log.write(log.next([String(repeating: "x", count: 200)])) }
    let start = try log.view().segments[2].base
    let now = Timestamp(milliseconds: 1_000_000)
    try log.write(RecordBatch.retention(from: start.nextOffset, timestamp: now))
    try log.write(RecordBatch(clusterVersion: .newest))
    var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 1 << 20)
    limits.pressure = .short
    limits.spaceBytes = 0
    var survey = LogSurvey()
    try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: now))
    for entry in survey.plan(in: log, limits, now: now).entries { try log.write(entry) }
    #expect(log.derivedState.manifest.pending == nil)
    #expect(try FileKeeper(log).keep(log.derivedState) == .removeEntries(before: start.nextIndex))
  }

  @Test(arguments: [(["segment.ms": "100"], [2]), ([:], [0, 1, 2])] as [([String: String], [UInt64])])
  func `A short time for segments makes compaction visible`(written: [String: String], expected: [UInt64]) throws {
    let log = try makeChangelog(written: written)
    for _ in 0..<3 { try log.write(to: 1) }
    log.now = log.now.advanced(by: .seconds(1))
    try log.settle()
    #expect(try log.offsets(in: 1) == expected)
  }

  @Test func `A short time for segments is charged for its rolls and files, and can be suspended`() throws {
    let log = try makeChangelog(written: ["segment.ms": "100"])
    try log.write(to: 1)
    log.now = log.now.advanced(by: .seconds(1))
    try log.settle()
    try log.write(to: 1)
    log.now = log.now.advanced(by: .seconds(1))
    log.limits.followsSegmentTime = false
    #expect(try log.plan().entries.compactMap(\.mergeChange).isEmpty)

    log.limits.followsSegmentTime = true
    let roll = try log.plan()
    try log.append(roll.entries)
    #expect(roll.hurriedBytes > 0 && log.manifest.bytes > 0)
    #expect(try log.plan().hurriedBytes == log.manifest.bytes)
  }

  @Test func `A short time for segments does not rewrite much of other topics`() throws {
    var settings = TopicSettings()
    settings.cleanup = .compact
    settings.written = ["segment.ms": "100"]
    let log = try makeLog([settings, TopicSettings()])
    try log.write(to: 1)
    try log.write(to: 2, bytes: 33 << 20)
    #expect(try log.plan().entries.compactMap(\.mergeChange).isEmpty)
  }

  @Test func `The cluster's limit in bytes removes the oldest records, and none with less than the limit after it`()
    throws
  {
    let log = try makeLog([TopicSettings(), TopicSettings()])
    // One merge makes one run of the slow topic, and a run in each file, of about 38 records, of the busy one.
    for _ in 0..<300 {
      try log.write(to: 1, bytes: 64 << 10)
      try log.write(to: 2)
    }
    log.limits.lostBefore = log.log.flushedEnd.nextIndex
    try log.seal()
    log.limits.lostBefore = LogIndex(0)
    func starts(under records: UInt64) throws -> [UInt64?] {
      log.limits.retention.maximumBytes = records << 16
      try log.settle()
      return try [log.offsets(in: 1).first, log.offsets(in: 2).first]
    }
    #expect(try starts(under: 295) == [0, 0])
    let later = try starts(under: 40)
    #expect(later == [228, 228])
  }

  @Test(arguments: [TopicCodec.none, .zstd])
  func `A merge removes the named jobs, and leaves the others in their transaction`(codec: TopicCodec) throws {
    let log = try makeLog([TopicSettings()])
    for _ in 0..<3 { try write([0, 1, 2, 3], codec, to: log, isTransactional: true) }
    var marker = TopicBatch(
      TransactionMarker(producer: ProducerEpoch(id: 7, epoch: 0), commits: false), timestamp: log.now)
    marker.stamp(baseOffset: Offset(12), term: Term(1))
    try log.append([RecordBatch(topics: [(Self.first, marker)])])
    try log.change(.moveStarts(log: Offset(0), index: LogIndex(1), partitions: [:]))
    var job = MergeJob(
      entries: LogIndex(1)..<log.log.flushedEnd.nextIndex, appendTimes: log.now...log.now, now: log.now,
      fileBytes: 1 << 20, maximumKeys: 1)
    job.method = .keptCodecs
    job.finishedJobs = [Self.first: OffsetSet([Offset(0)..<Offset(1), Offset(3)..<Offset(9), Offset(10)..<Offset(13)])]
    try log.append([.mergeChange(.begin(job), timestamp: log.now)])
    #expect(log.manifest.pending?.job == job && log.log.derivedState.pendingMergeLosesJobs)
    let keeper = FileKeeper(log.log)
    _ = try keeper.keep(log.log.derivedState)
    let point = try #require(log.manifest.pending)
    try log.append([.mergeChange(.finish(point: point.index, #require(keeper.result(of: point))), timestamp: log.now)])
    _ = try keeper.keep(log.log.derivedState)
    let batches = try log.log.read(Self.first, from: Offset(0), maximumBytes: 1 << 20)
    #expect(try batches.map { try $0.records.map(\.offset.rawValue) } == [[1, 2], [9], [12]])
    #expect(batches.dropLast().allSatisfy { $0.isTransactional && $0.producer?.id == 7 && $0.codec == codec })
  }
}
