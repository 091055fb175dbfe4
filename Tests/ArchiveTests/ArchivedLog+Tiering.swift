import NIOCore
import TestSupport
import Testing

@testable import Archive
@testable import CommitLog
@testable import LogFormat
@testable import ReplicatedState

/// A leader that merges each sealed segment, stores its files and evicts them.
extension ArchivedLog {
  static let url = "s3://archive"

  /// Topics `a` and `b` keep everything, and `c` has another retention and so files of its own. The archive has a base from before
  /// the first merge.
  static func tiered() async throws -> ArchivedLog {
    let node = try ArchivedLog()
    try node.commit(RecordBatch(clusterVersion: .newest))
    for (number, name) in zip(UInt64(1)..., ["a", "b", "c"]) {
      let settings = TopicSettings(retentionMilliseconds: name == "c" ? 1 << 40 : TopicSettings.unlimited)
      let id = TopicID(high: 0, low: number)
      try node.commit(
        .topicChange(.create(id: id, name: TopicName(name), partitions: 1, settings: settings), timestamp: node.now))
    }
    try await node.upload()
    return node
  }

  var manifest: Manifest { log.derivedState.manifest }

  func key(of file: MergedFile) -> String { (manifest.stored[file]?.name ?? "c") + "/files/" + file.name }

  /// Each record's value is its topic and offset.
  func write(_ count: Int, to topic: String) throws {
    for _ in 0..<count {
      let partition = try #require(log.derivedState.topics.number(of: 0, in: topic))
      let offset = try #require(log.derivedState.topics.partition(partition)).nextOffset
      var builder = TopicBatch.Builder()
      builder.append(key: nil, value: ByteBuffer(string: "\(topic) \(offset)"), timestamp: now)
      try commit(RecordBatch(topics: [(partition, builder.finish())], baseOffsets: [offset]))
    }
  }

  /// Makes stored files of all that was written, and uploads the entries but no base.
  ///
  /// - Returns: the new files.
  @discardableResult
  func tier(erases: Bool = false) async throws -> [MergedFile] {
    try commit(.mergeChange(.endSegment, timestamp: now))
    var limits = MergePlanner.Limits(retention: RetentionPolicy(), segmentBytes: 4096)
    (limits.tiering, limits.pressure) = (TierPolicy(localBytes: 1 << 30, segmentBytes: 1 << 20), .low)
    if erases { limits.erasure = Erasure.Target(index: end, topics: log.derivedState.topics) }
    let (keeper, before, archiver) = (FileKeeper(log), manifest.files, try await archiver())
    while true {
      while try await !archiver.uploadEntries(before: end, asOf: now) {}
      var survey = LogSurvey()
      try survey.update(log, log.derivedState, end: log.flushedEnd, ages: Ages(at: now))
      let entries = MergePlanner(survey, limits, now: now).plan.entries
      guard !entries.isEmpty else { return manifest.files.filter { !before.contains($0) } }
      for entry in entries { try commit(entry) }
      let folder = archiver.remoteFolder(at: Self.url)
      if case .download(let inputs) = try keeper.keep(log.derivedState) {
        for file in inputs { try await RemoteFiles(store).download(file, in: folder, to: log.merged) { _ in } }
        _ = try keeper.keep(log.derivedState)
      }
      guard let point = manifest.pending, case .made(let files) = keeper.report.outcome else { continue }
      try commit(.mergeChange(.finish(point: point.index, files), timestamp: now))
      #expect(try await archiver.store(files, in: folder).stored == files)
      try commit(.mergeChange(.stored(folder, files), timestamp: now))
      while try await !archiver.uploadEntries(before: end, asOf: now) {}
      guard case .removeEntries(let needed) = try keeper.keep(log.derivedState) else { throw LogError.notFetchedYet }
      for file in log.merged.evictableFiles { try log.merged.evict(file) }
      try log.removeSegments(before: Offset(.max), committed: LogIndex(needed.rawValue - 1))
    }
  }

  /// Uploads a base, and leaves no earlier one.
  func expireEarlierBases() async throws {
    let earlier = store.keys("c/bases/")
    wait(.seconds(2 * 86_400))
    try await upload()
    try #require(store.keys("c/bases/").count > earlier.count)
    for key in earlier { store.objects[key] = nil }
    restart()
  }
}

/// A log that was restored from a store as `logctl restore` does it.
final class RestoredLog {
  let log: Log
  let outcome: Restore.Outcome
  let restore: Restore
  private let directory: TemporaryDirectory

  init(from store: MemoryStore, folder: String = "c", borrows: Bool = true, skipsMissing: Bool = false) async throws {
    directory = try TemporaryDirectory()
    var restore = try Restore(
      ArchiveIndex(cluster: folder, listing: await store.list("")), in: store, at: ArchivedLog.url, to: nil)
    (restore.borrows, restore.skipsMissing) = (borrows, skipsMissing)
    let written = try Log(directory: directory.path)
    outcome = try await restore.run(into: written)
    try restore.relocateStoredFiles(of: written)
    try written.close()
    (log, self.restore) = (try Log(directory: directory.path), restore)
  }

  /// The offsets that have a record, each checked against its value.
  func offsets(in topic: String) async throws -> [UInt64] {
    let topics = log.derivedState.topics
    let row = try #require(topics.number(of: 0, in: topic).flatMap(topics.partition))
    var (next, found) = (row.startOffset, [UInt64]())
    while next < row.nextOffset {
      do {
        let batches = try log.read(row.number, from: next, maximumBytes: 1 << 20)
        next = try #require(batches.last).nextOffset
        for (offset, record) in try batches.flatMap({ try $0.records }) {
          #expect(record.value.map { String(buffer: $0) } == "\(topic) \(offset)")
          found.append(offset.rawValue)
        }
      } catch LogError.needsChunks(let chunks) { try await restore.remoteFiles.load(chunks, into: log.merged) }
    }
    return found
  }
}
