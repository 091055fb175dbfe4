import CommitLog
import LogFormat
import NIOCore
import ReplicatedState
import Synchronization
import TestSupport

@testable import Archive

/// A log of one node with its archiver, and a clock that each write moves on.
final class ArchivedLog {
  private final class Findings: Sendable {
    let all = Mutex<[ArchiveFinding]>([])
  }

  let store: MemoryStore
  let directory: TemporaryDirectory
  let log: Log
  var now: Timestamp
  var limits = Archiver.Limits()
  private(set) var history: [RecordBatch] = []
  private var current: Archiver?
  private let reported = Findings()

  /// - Parameter entries: the log begins with them, as a copy of a data directory does.
  init(store: MemoryStore = MemoryStore(), entries: [RecordBatch] = [], now: Timestamp? = nil) throws {
    (self.store, directory) = (store, try TemporaryDirectory())
    self.now = now ?? Timestamp(milliseconds: 1_800_000_000_000)
    log = try Log(
      directory: directory.path,
      configuration: Log.Configuration(maximumStoreBytes: 4096, preallocationBytes: 4096, zeroedAheadBytes: 0))
    history = entries
    if !entries.isEmpty { try log.append(entries) }
    try log.flush()
  }

  /// The golden archive's log, whose segments are merged into files.
  static func withMergedFiles() async throws -> ArchivedLog {
    let (node, golden) = (try ArchivedLog(), try GoldenArchiveTests.store())
    let index = ArchiveIndex(cluster: GoldenArchiveTests.cluster, listing: try await golden.list(""))
    try await Restore(index, in: golden, to: nil).run(into: node.log)
    return node
  }

  var end: LogIndex { log.flushedEnd.nextIndex }
  var findings: [ArchiveFinding] { reported.all.withLock { $0 } }

  func wait(_ duration: Duration) { now = now.advanced(by: duration) }

  func write(_ values: [String]) throws {
    for value in values {
      var builder = RecordBatch.Builder()
      builder.append(ByteBuffer(string: value), timestamp: now)
      try commit(builder.finish())
    }
    wait(.milliseconds(100))
  }

  func commit(_ unstamped: RecordBatch) throws {
    wait(.milliseconds(100))
    let end = log.acceptedEnd
    let entry = unstamped.stamped(
      index: end.nextIndex, term: max(Term(1), end.lastTerm), baseOffset: end.nextOffset, appendTime: now)
    try log.append([entry])
    try log.flush()
    history.append(entry)
  }

  /// The next call begins with a listing, as a new leader does.
  func restart() { current = nil }

  func archiver() async throws -> Archiver {
    if let current { return current }
    let made = try await Archiver(
      log, cluster: "c", store: store, retention: .seconds(7 * 86_400), threads: nil, limits: limits,
      committedEnd: { [log] in log.flushedEnd.nextIndex },
      report: { [reported] finding in reported.all.withLock { $0.append(finding) } })
    current = made
    return made
  }

  /// Uploads to the archive as a leader does in each interval.
  func upload() async throws {
    let archiver = try await archiver()
    try await archiver.uploadBase(CommittedState(log.derivedState, end: log.flushedEnd), now: now)
    for _ in 0..<2 { while try await !archiver.uploadEntries(before: end, asOf: now) {} }
  }

  func upload(_ values: [String]) async throws {
    try write(values)
    try await upload()
  }

  /// Often enough to read each object of a small archive.
  func checkAndUpload() async throws {
    for _ in 0..<3 {
      wait(.seconds(1))
      try await archiver().check(before: end, now: now)
      try await upload()
    }
  }
}

extension MemoryStore {
  /// As `logctl restore` does it.
  func restore(to time: Timestamp? = nil) async throws -> (values: [String], outcome: Restore.Outcome) {
    let listing = objects.mapValues { UInt64($0.readableBytes) }
    let (index, directory) = (
      try ArchiveIndex.choose(from: ArchiveIndex.all(in: listing), at: time), try TemporaryDirectory()
    )
    defer { withExtendedLifetime(directory) {} }
    var timeouts = Restore.Timeouts()
    timeouts.pause = .zero
    let log = try Log(directory: directory.path)
    let outcome = try await Restore(index, in: self, to: time, timeouts: timeouts).run(into: log)
    return (try log.values(), outcome)
  }
}

func values(_ word: String, _ count: Int) -> [String] { (0..<count).map { "\(word) \($0)" } }
