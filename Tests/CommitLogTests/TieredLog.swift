import NIOCore
import Synchronization
import Testing

@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A real log whose leader stores and evicts every file, with the objects in a dictionary.
final class TieredLog {
  static let folder = RemoteFolder(url: "s3://bucket", name: "c")
  static let chunkBytes = 4096

  let directory: TemporaryDirectory
  private(set) var log: Log
  var objects: [MergedFile: ByteBuffer] = [:]
  var now = Timestamp.now.advanced(by: .seconds(-100_000))
  var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 1)
  var term = Term(1)
  /// false: merged files stay on the disk.
  var storesFiles = true
  private(set) var (downloads, loads) = (0, 0)
  /// The size of all files that ``settle()`` has made.
  private(set) var mergedBytes: UInt64 = 0
  private var configuration = Log.Configuration(preallocationBytes: 4096, zeroedAheadBytes: 0, tailCacheBytes: 0)
  private var survey = LogSurvey()
  private let fileSystem: any FileSystem

  /// Topic and partition `n` have the settings at `n - 1`.
  init(
    _ topics: [TopicSettings], version: ClusterVersion = .newest, fileSystem: any FileSystem = DiskFileSystem(),
    hasStateFiles: Bool = false, compressionLevel: Int32? = nil
  ) throws {
    configuration.compressionLevel = compressionLevel
    if hasStateFiles { configuration.maximumInlineTableBytes = 0 }
    self.fileSystem = fileSystem
    directory = try TemporaryDirectory()
    configuration.remoteCache.chunkBytes = Self.chunkBytes
    log = try Log(directory: directory.path, configuration: configuration, fileSystem: fileSystem)
    limits.tiering = TierPolicy(localBytes: 1 << 30, segmentBytes: 1 << 20)
    limits.pressure = .low
    try append([RecordBatch(clusterVersion: version)])
    for (number, settings) in zip(UInt64(1)..., topics) {
      try change(
        .create(id: TopicID(high: 0, low: number), name: TopicName("t\(number)"), partitions: 1, settings: settings))
    }
  }

  var manifest: Manifest { log.derivedState.manifest }

  func reopen(after change: () throws -> Void = {}) throws {
    try log.close()
    try change()
    survey = LogSurvey()
    log = try Log(directory: directory.path, configuration: configuration, fileSystem: fileSystem)
  }

  func append(_ entries: [RecordBatch]) throws {
    for entry in entries {
      let index = log.acceptedEnd.nextIndex
      try log.append([entry.stamped(index: index, term: term, baseOffset: Offset(0), appendTime: now)])
    }
    try log.flush()
  }

  func change(_ change: TopicChange) throws { try append([.topicChange(change, timestamp: now)]) }

  /// One record whose value begins with its offset, a second after the one before.
  func write(to number: UInt32, bytes: Int = 100) throws {
    now = now.advanced(by: .seconds(1))
    let offset = try #require(log.derivedState.topics.partition(PartitionNumber(number))).nextOffset
    var (builder, value) = (TopicBatch.Builder(), ByteBuffer(integer: offset.rawValue))
    value.writeRepeatingByte(7, count: bytes)
    builder.append(key: ByteBuffer(string: "key"), value: value, timestamp: now)
    var batch = builder.finish()
    batch.stamp(baseOffset: offset, term: Term(1))
    try append([RecordBatch(topics: [(PartitionNumber(number), batch)])])
  }

  func seal() throws {
    try append([.mergeChange(.endSegment, timestamp: now)])
    try settle()
  }

  func surveyed() throws -> LogSurvey {
    try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: now))
    return survey
  }

  func plan() throws -> MergePlanner.Plan {
    _ = try surveyed()
    var plan = survey.plan(in: log, limits, now: now)
    // An old directory has the merges of its own version.
    if log.derivedState.clusterVersion < .version6, case .begin(var job)? = plan.entries.last?.mergeChange {
      job.method = .uncompressedRemainders
      plan.entries[plan.entries.count - 1] = .mergeChange(.begin(job), timestamp: now)
    }
    return plan
  }

  /// Does what a leader and its replica would, until nothing is left to do.
  func settle() throws {
    let keeper = FileKeeper(log)
    while case let entries = try plan().entries, !entries.isEmpty {
      try append(entries)
      if case .download(let files) = try keeper.keep(log.derivedState) {
        for file in files {
          let copy = try log.merged.beginCopy(of: file)
          try copy.write(try #require(objects[file]), at: 0)
          try log.merged.finish(copy, as: file)
          downloads += 1
        }
        _ = try keeper.keep(log.derivedState)
      }
      if let point = manifest.pending {
        guard case .made(let files) = keeper.report.outcome else { throw LogError.elsewhere(why: "\(keeper.report)") }
        mergedBytes += files.reduce(0) { $0 + $1.bytes }
        try append([.mergeChange(.finish(point: point.index, files), timestamp: now)])
      }
      _ = try keeper.keep(log.derivedState)
      let storable = storesFiles ? log.merged.storableFiles(in: log.derivedState) : []
      for file in storable { objects[file] = try log.merged.read(file, at: 0, count: Int(file.bytes)) }
      if !storable.isEmpty { try append([.mergeChange(.stored(Self.folder, storable), timestamp: now)]) }
      guard case .removeEntries(let end) = try keeper.keep(log.derivedState) else { throw LogError.notFetchedYet }
      for file in log.merged.evictableFiles { try log.merged.evict(file) }
      try log.saveState(forStartBefore: end)
      if end.rawValue > 0 { try log.removeSegments(before: Offset(.max), committed: LogIndex(end.rawValue - 1)) }
    }
  }

  func loading<Value>(_ read: () throws -> Value) throws -> Value {
    while true {
      do { return try read() } catch LogError.needsChunks(let chunks) {
        try log.merged.chunks.withLock { cache in
          if case .failed(_, let why, _) = cache.demand(chunks, at: .now()) {
            throw LogError.remoteUnavailable(why: why)
          }
          for chunk in cache.nextLoads() {
            let bytes = objects[chunk.file]?.getSlice(at: Int(chunk.range.lowerBound), length: chunk.range.count)
            cache.finish(chunk, with: bytes.map { .success($0) } ?? .failure(LogError.closed), at: .now())
            loads += 1
          }
        }
      }
    }
  }

  /// Returns the number at the start of each record's value.
  func offsets(in number: UInt32) throws -> [UInt64] {
    let row = try #require(log.derivedState.topics.partition(PartitionNumber(number)))
    var (next, found) = (row.startOffset, [UInt64]())
    while next < row.nextOffset {
      let batches = try loading { try log.read(row.number, from: next, maximumBytes: 10_000) }
      next = try #require(batches.last).nextOffset
      for (_, record) in try batches.flatMap({ try $0.records }) {
        found.append(record.value?.slice().getInteger(at: 0) ?? .max)
      }
    }
    return found
  }

  func names(endingWith suffix: String) throws -> [String] { try log.directory.names().filter { $0.hasSuffix(suffix) } }
}
