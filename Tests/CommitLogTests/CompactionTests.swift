import NIOCore
import TestSupport
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import PlantedFaults
@testable import ReplicatedState

@Suite struct CompactionTests {
  private static let time = Timestamp(milliseconds: 1_000_000)

  /// A record for each letter, which is its key.
  private func batch(_ keys: String, at offset: UInt64) -> TopicBatch {
    var builder = TopicBatch.Builder()
    for key in keys {
      builder.append(key: ByteBuffer(string: "\(key)"), value: ByteBuffer(string: "v"), timestamp: Self.time)
    }
    var batch = builder.finish()
    batch.stamp(baseOffset: Offset(offset), term: Term(1))
    return batch
  }

  private func compact(_ batches: [TopicBatch]) throws -> [ByteBuffer] {
    let compaction = MergeJob.Compaction(end: batches[batches.count - 1].nextOffset, tombstoneEnd: Offset(0))
    var survivors = Survivors(
      try Compactor(compaction, from: Offset(0), maximumKeys: 9) { _ in batches }, from: Offset(0),
      method: .uncompressedRemainders)
    return try
      (batches.flatMap { try survivors.take(MergedBatch(contents: .topic($0), appendTime: Self.time)) }
      + survivors.flush()).map(\.batch.buffer)
  }

  @Test(arguments: [1 << 31, 1 << 32, 1 << 40] as [UInt64])
  func `Offsets survive holes beyond 32 bits`(hole: UInt64) throws {
    func offsets() throws -> [UInt64] {
      try compact([batch("aa", at: 0), batch("bb", at: hole)]).flatMap { bytes in
        var bytes = bytes
        return try TopicBatch(decoding: &bytes, mayHaveHoles: true).records.map(\.offset.rawValue)
      }
    }
    #expect(try offsets() == [1, hole + 1])
    #expect(throws: (any Error).self) { try PlantedMergeFault.$planted.withValue(.narrowDifference) { try offsets() } }
  }

  @Test func `A batch that loses nothing keeps its bytes, and no producer may send one with holes`() throws {
    let whole = try batch("bd", at: 3).compressed(with: .gzip)
    var left = try compact([batch("abc", at: 0), whole])
    #expect(left.count == 2 && left[1] == whole.buffer)
    #expect(throws: TopicBatchError.count(2, lastOffsetDelta: 2)) { try TopicBatch(decoding: &left[0]) }
  }

  /// With few keys the states of records cover only the first offsets, and the keys decide the rest.
  @Test(arguments: [3, 40, 5000])
  func `The newest record of each key stays, also when the keys are read in steps`(keyCount: Int) throws {
    let (batchCount, batchSize) = (UInt64(300), UInt64(4))
    let tombstoneEnd = batchCount * batchSize / 2
    var newest: [Int: (offset: UInt64, isTombstone: Bool)] = [:]
    let batches = (0..<batchCount).map { number in
      var builder = TopicBatch.Builder()
      for offset in number * batchSize..<(number + 1) * batchSize {
        let key = Int(offset * offset % 1009) % keyCount
        let isTombstone = offset % 11 == 0
        newest[key] = (offset, isTombstone)
        builder.append(
          key: ByteBuffer(string: "\(key)"), value: isTombstone ? nil : ByteBuffer(string: "v"), timestamp: Self.time)
      }
      var batch = builder.finish()
      batch.stamp(baseOffset: Offset(number * batchSize), term: Term(1))
      return batch
    }
    func read(from offset: Offset) -> [TopicBatch] { Array(batches.drop { $0.nextOffset <= offset }) }
    var keys = KeyCache()
    // All steps but the last end within a batch.
    for end in Array(stride(from: 101, to: batchCount * batchSize, by: 100)) + [batchCount * batchSize] {
      let compaction = MergeJob.Compaction(end: Offset(end), tombstoneEnd: Offset(tombstoneEnd))
      let compactor = try keys.compactor(of: .log, compaction, from: Offset(0), maximumKeys: .max, read: read)
      keys.keep(compactor, of: .log, maximumKeys: .max)
      guard end == batchCount * batchSize else { continue }
      var survivors = Survivors(compactor, from: Offset(0), method: .keptCodecs)
      let kept =
        try batches.flatMap { try survivors.take(MergedBatch(contents: .topic($0), appendTime: Self.time)) }
        + survivors.flush()
      let offsets = try kept.flatMap { kept -> [UInt64] in
        var bytes = kept.batch.buffer
        return try TopicBatch(decoding: &bytes, mayHaveHoles: true).records.map(\.offset.rawValue)
      }
      #expect(compactor.keyCount == newest.count)
      #expect(offsets == newest.values.filter { !$0.isTombstone || $0.offset >= tombstoneEnd }.map(\.offset).sorted())
    }
  }

  @Test func `Files from before a compaction are outdated once its tombstones begin to age`() throws {
    var settings = TopicSettings()
    settings.cleanup = .compact
    let (tiered, partition) = (try TieredLog([settings, settings]), PartitionNumber(1))
    func outdated(in partition: PartitionNumber) -> [UInt64] {
      (0..<4).filter { tiered.log.merged.isOutdated(at: Offset($0), of: partition, by: tiered.manifest) }
    }
    func mark(_ offset: UInt64) throws {
      let marks = [partition: CleanMark(offset: Offset(offset), time: tiered.now)]
      try tiered.append([.mergeChange(.mark(marks), timestamp: tiered.now)])
    }
    let before = tiered.log.derivedState
    for _ in 0..<4 { try tiered.write(to: 1) }
    try tiered.seal()
    try mark(1)
    #expect(outdated(in: partition).isEmpty, "it has the newest files")

    tiered.log.serveMergedFiles(of: before)
    try mark(3)
    #expect(outdated(in: partition) == [0, 1, 2] && outdated(in: PartitionNumber(2)).isEmpty)
    _ = try FileKeeper(tiered.log).keep(tiered.log.derivedState)
    #expect(outdated(in: partition).isEmpty)
  }

  /// With six records in partition 1, and entry 5 begins a merge of them.
  private func logWithMerge(in directory: TemporaryDirectory, followedBy changes: [MergeChange] = []) throws -> Log {
    let log = try Log(directory: directory.path)
    var settings = TopicSettings()
    settings.cleanup = .compact
    let partition = PartitionNumber(1)
    let job = MergeJob(
      entries: LogIndex(1)..<LogIndex(5), appendTimes: Self.time...Self.time,
      compactions: [partition: .init(end: Offset(5), tombstoneEnd: Offset(0))],
      now: Self.time, fileBytes: 1 << 20, maximumKeys: 9)
    let entries: [RecordBatch] =
      [
        RecordBatch(clusterVersion: .topics),
        .topicChange(
          .create(id: TopicID(high: 0, low: 1), name: "t", partitions: 1, settings: settings), timestamp: Self.time),
        RecordBatch(topics: [batch("abc", at: 0), batch("bd", at: 3), batch("a", at: 5)].map { (partition, $0) }),
        .topicChange(.moveStarts(log: Offset(0), index: LogIndex(1), partitions: [:]), timestamp: Self.time),
      ] + ([.begin(job)] + changes).map { RecordBatch.mergeChange($0, timestamp: Self.time) }
    try log.append(
      zip(UInt64(1)..., entries).map {
        $1.stamped(index: LogIndex($0), term: Term(1), baseOffset: Offset(0), appendTime: Self.time)
      })
    try log.flush()
    return log
  }

  @Test func `Segments do not stand in for a missing file once its tombstones age`() throws {
    let (directory, partition) = (try TemporaryDirectory(), PartitionNumber(1))
    let missing = MergedFile(point: LogIndex(5), number: 0, retentionClass: .compacted, bytes: 100, checksum: 0)
    let mark = CleanMark(offset: Offset(3), time: Self.time)
    let log = try logWithMerge(
      in: directory, followedBy: [.finish(point: LogIndex(5), [missing]), .mark([partition: mark])])
    log.serveMergedFiles(of: log.derivedState)
    #expect(throws: LogError.notFetchedYet) { try log.read(partition, from: Offset(2), maximumBytes: 1) }
    #expect(try log.read(partition, from: Offset(3), maximumBytes: 1).map(\.baseOffset) == [Offset(3)])
  }

  /// Replicas of different releases, and restores of old archives, must come to the same checksum.
  @Test func `A job always makes the same bytes`() throws {
    let directory = try TemporaryDirectory()
    let log = try logWithMerge(in: directory)
    _ = try FileKeeper(log).keep(log.derivedState)
    let names = try DiskFileSystem().names(inDirectory: directory.path).filter { $0.hasSuffix(".merged") }
    #expect(names == ["00000000000000000005-0-8cd76057.merged"])
  }
}
