import NIOCore
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// Files that have left the disk: reads, their indexes, retention and merges.
@Suite struct TieringTests {
  private static let forever = TopicSettings(retentionMilliseconds: TopicSettings.unlimited)

  /// Each file has one record of each topic.
  private func log(
    files: Int, _ topics: [TopicSettings] = [forever, forever], bytes: [Int] = [100, 100]
  ) throws -> TieredLog {
    let log = try TieredLog(topics)
    for _ in 0..<files {
      for (number, size) in zip(UInt32(1)..., bytes.prefix(topics.count)) { try log.write(to: number, bytes: size) }
      try log.seal()
    }
    return log
  }

  @Test func `Evicted records read as before, after a restart too, and indexes stay few`() throws {
    let tiered = try log(files: 21)
    #expect(try tiered.names(endingWith: ".merged").isEmpty && tiered.manifest.stored.count == 21)
    #expect(tiered.log.merged.catalog.indexes.all.map(\.members.count).sorted() == [1, 4, 16])
    #expect(try tiered.offsets(in: 1) == Array(0..<21))
    let state = tiered.log.derivedState
    #expect(DerivedState(decodingForReplica: state.encodedForReplica()) == state)
    try tiered.reopen()
    #expect(tiered.log.merged.lacking.isEmpty && tiered.log.merged.localFiles.isEmpty)
    #expect(try tiered.offsets(in: 2) == Array(0..<21))
  }

  @Test func `A partition's tiers follow eviction, copies on the disk and its start`() throws {
    let tiered = try log(files: 5)
    try tiered.write(to: 1)
    func tiers(from start: UInt64 = 0, uploads: Bool = true) throws -> [UInt64?] {
      let found = try tiered.log.merged.tiers(of: PartitionNumber(1), from: Offset(start), uploads: uploads)
      return [found.localStart.rawValue, found.lastStored?.rawValue, found.nextUpload?.rawValue]
    }
    #expect(try tiers() == [5, 4, 5])
    // The disk has offsets 1, 3 and 4 again, and still lacks 2.
    for file in [1, 3, 4].map({ tiered.manifest.files[$0] }) {
      let copy = try tiered.log.merged.beginCopy(of: file)
      try copy.write(try #require(tiered.objects[file]), at: 0)
      try tiered.log.merged.finish(copy, as: file)
    }
    #expect(try tiers() == [3, 4, 5])
    #expect(try tiers(from: 4, uploads: false) == [4, 4, nil])
    #expect(try tiers(from: 6) == [6, nil, 6])
  }

  @Test(arguments: [0..<7, 2..<5])
  func `An exported index gives another log the directories of the wanted files`(wanted: Range<Int>) throws {
    let (source, target) = (try log(files: 7), try log(files: 0))
    let files = source.manifest.files
    let exported = try #require(try source.log.merged.exportIndex(of: files))
    #expect(exported.fileCount == 7)
    #expect(try Set(target.log.merged.adoptIndex(exported.bytes, for: Set(files[wanted]))) == Set(files))
    #expect(try target.log.merged.exportIndex(of: files[wanted.lowerBound...])?.fileCount == wanted.count)
    for file in files[wanted] { #expect(try target.log.merged.runs(of: file) == source.log.merged.runs(of: file)) }
  }

  @Test func `A run of many chunks is read and searched by time without loading all of it`() throws {
    let tiered = try TieredLog([Self.forever])
    let start = tiered.now
    for _ in 0..<40 { try tiered.write(to: 1, bytes: 20_000) }
    try tiered.seal()
    let found = try tiered.loading {
      try tiered.log.offset(of: PartitionNumber(1), at: start.advanced(by: .seconds(31)))
    }
    #expect(found == Offset(30) && tiered.loads < 100)
    #expect(try tiered.offsets(in: 1) == Array(0..<40))
    #expect(tiered.loads == (40 * 20_100) / 4096 + 1)
  }

  @Test(arguments: [true, false]) func `A missing or damaged object is never a hole`(isMissing: Bool) throws {
    let tiered = try log(files: 3)
    let file = tiered.manifest.files[1]
    if isMissing { tiered.objects[file] = nil } else { tiered.objects[file]?.setInteger(UInt64(1), at: 20) }
    #expect(#expect(throws: LogError.self) { try tiered.offsets(in: 1) }?.isTemporary == true)
    if !isMissing { #expect(try tiered.offsets(in: 2) == [0, 1, 2]) }
  }

  @Test func `A damaged index makes its files lacking, and another member's brings them back`() throws {
    let tiered = try log(files: 4)
    let sound = try tiered.log.merged.readIndex(of: tiered.manifest.files[0], at: 0, count: 1 << 20)
    let name = try #require(try tiered.names(endingWith: RunIndex.suffix).first)
    try tiered.log.directory.open(name, .existing).write([ByteBuffer(string: "rot")], at: 9)
    #expect(#expect(throws: LogError.self) { try tiered.offsets(in: 1) }?.isTemporary == true)
    let keeper = FileKeeper(tiered.log)
    #expect(try keeper.keep(tiered.log.derivedState) == .fetch(tiered.manifest.files))
    for position in stride(from: 0, to: sound.readableBytes, by: 7) {
      var damaged = sound
      damaged.setInteger(~(sound.getInteger(at: position) ?? UInt8(0)), at: position)
      #expect(throws: LogError.self) { try tiered.log.merged.importIndex(damaged) }
    }
    try tiered.log.merged.importIndex(sound)
    _ = try keeper.keep(tiered.log.derivedState)
    #expect(try tiered.offsets(in: 1) == [0, 1, 2, 3] && tiered.names(endingWith: RunIndex.suffix).count == 1)
  }

  @Test func `A survey has only the oldest runs, and the same sizes`() throws {
    let tiered = try log(files: 15)
    let survey = try tiered.surveyed()
    #expect(survey.files.flatMap(\.runs).count == 2 * 8 && survey.spans.values.joined().count == 2 * 3)
    let all = try tiered.manifest.files.flatMap(tiered.log.merged.runs).reduce(0) { $0 + $1.run.bytes }
    #expect(survey.partitionBytes.values.reduce(0, +) == all)
    #expect(MergePlanner(survey, tiered.limits, now: tiered.now).liveBytes == all)
  }

  @Test(arguments: ["age", "topic's bytes", "cluster's bytes"])
  func `Retention stops at the right run within a span, and drops files without a download`(limit: String) throws {
    let tiered = try log(files: 15, [TopicSettings()])
    let run = try tiered.log.merged.runs(of: tiered.manifest.files[0])[0].run.bytes
    switch limit {
    case "age": tiered.limits.retention.maximumAge = .milliseconds(4500)
    case "cluster's bytes": tiered.limits.retention.maximumBytes = 5 * run
    default:
      try tiered.change(
        .alter(id: TopicID(high: 0, low: 1), partitions: nil, settings: TopicSettings(retentionBytes: 5 * run)))
    }
    try tiered.settle()
    #expect(try tiered.offsets(in: 1) == Array(10..<15))
    #expect(tiered.manifest.files.count == 5 && tiered.manifest.stored.count == 5 && tiered.downloads == 0)
    #expect(tiered.log.merged.catalog.indexes.all.flatMap(\.members).count == 5)
  }

  @Test(arguments: [(100, false), (2000, true)])
  func `A stored file is written again once three quarters of it are dead`(deletedBytes: Int, isWritten: Bool) throws {
    let tiered = try log(files: 7, bytes: [100, deletedBytes])
    try tiered.change(.delete(id: TopicID(high: 0, low: 2)))
    try tiered.settle()
    #expect(tiered.downloads == (isWritten ? 7 : 0))
    #expect(try tiered.offsets(in: 1) == Array(0..<7))
  }

  @Test func `Erasure reaches every stored file that has a deleted topic`() throws {
    let tiered = try log(files: 7)
    try tiered.change(.delete(id: TopicID(high: 0, low: 2)))
    tiered.limits.erasure = Erasure.Target(
      index: tiered.log.flushedEnd.nextIndex, topics: tiered.log.derivedState.topics)
    try tiered.settle()
    #expect(!tiered.log.merged.hasStoredRecords(of: PartitionNumber(2), from: Offset(0)))
    #expect(MergePlanner(try tiered.surveyed(), tiered.limits, now: tiered.now).plan.unerasedBytes == 0)
    #expect(try tiered.offsets(in: 1) == Array(0..<7))
  }

  @Test(arguments: [false, true])
  func `A follower leaves stored files to the leader, unless the result has to stay on the disks`(compacts: Bool) throws
  {
    let tiered = try log(files: 2)
    var compacted = TopicSettings()
    compacted.cleanup = .compact
    try tiered.change(
      compacts
        ? .alter(id: TopicID(high: 0, low: 2), partitions: nil, settings: compacted)
        : .delete(id: TopicID(high: 0, low: 2)))
    tiered.limits.erasure = Erasure.Target(
      index: tiered.log.flushedEnd.nextIndex, topics: tiered.log.derivedState.topics)
    try tiered.append(MergePlanner(try tiered.surveyed(), tiered.limits, now: tiered.now).plan.entries)
    let (keeper, inputs) = (FileKeeper(tiered.log), try #require(tiered.manifest.pending).job.files)
    let chore = try keeper.keep(tiered.log.derivedState, leads: false)
    #expect((chore == .download(inputs)) == compacts && (keeper.report.outcome == .leftToLeader) != compacts)
    // It has become the leader.
    #expect(try keeper.keep(tiered.log.derivedState) == .download(inputs))
  }

  @Test func `During a hold records leave the disk, and none expires or is compacted`() throws {
    var compacted = TopicSettings()
    compacted.cleanup = .compact
    let tiered = try TieredLog([TopicSettings(retentionMilliseconds: 1), compacted])
    tiered.limits.isHeld = true
    for _ in 0..<3 {
      for number in [1, 2, 2] as [UInt32] { try tiered.write(to: number) }
      try tiered.seal()
    }
    #expect(tiered.manifest.stored.count == 3 && tiered.log.segmentCount == 1)
    #expect(try tiered.offsets(in: 1) == Array(0..<3) && tiered.offsets(in: 2) == Array(0..<6))
    tiered.limits.isHeld = false
    tiered.now = tiered.now.advanced(by: .seconds(1))
    try tiered.settle()
    #expect(try tiered.offsets(in: 1).isEmpty && tiered.offsets(in: 2) == [5])
  }

  @Test func `A compacted topic stays on the disk, and one that becomes compacted comes back first`() throws {
    var compacted = TopicSettings()
    compacted.cleanup = .compact
    let tiered = try log(files: 7, [Self.forever, compacted])
    #expect(!tiered.log.merged.hasStoredRecords(of: PartitionNumber(2), from: Offset(0)))
    try tiered.change(.alter(id: TopicID(high: 0, low: 1), partitions: nil, settings: compacted))
    try tiered.settle()
    #expect(try tiered.manifest.stored.isEmpty && tiered.offsets(in: 1) == [6])
  }

  @Test func `Before version 3 no file counts as stored`() throws {
    var state = DerivedState()
    let file = MergedFile(point: LogIndex(1), number: 0, retentionClass: .cluster, bytes: 12, checksum: 0)
    state.manifest.files = [file]
    let entry = RecordBatch.mergeChange(.stored(TieredLog.folder, [file]), timestamp: .now)
    #expect(entry.mergeChange == .stored(TieredLog.folder, [file]))
    state.apply(entry.stamped(index: LogIndex(2), term: Term(1), baseOffset: Offset(0), appendTime: .now))
    #expect(state.manifest.stored.isEmpty)
  }
}
