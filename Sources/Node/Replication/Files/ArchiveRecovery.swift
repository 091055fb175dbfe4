import Archive
import CommitLog
import LogFormat
import NIOCore
import NIOPosix
import Raft
import ReplicaInterface
import ReplicatedState

/// Gives the survivor of a lost quorum the entries that only its archive has.
struct ArchiveRecovery {
  /// A disk that has not written a piece by then is full or broken.
  private static let writeTimeout = TimeAmount.seconds(60)
  /// Each attempt lists the whole archive, and a damaged object may keep a recovery waiting for hours.
  private static let retryPause = Duration.seconds(2)
  private static let pollInterval = Duration.milliseconds(10)
  /// The marker has this content once ``RepeatedMerges/hasOwnFiles`` is true, and is empty before.
  private static let ownFilesMark = Array("own files\n".utf8)

  let files: NodeFiles
  let need: Replica.ArchiveNeed
  let threads: NIOThreadPool?

  private var replica: Replica { files.replica }

  /// A file at this path says that the log is a survivor's, and has an archive. After a restart nothing else does:
  /// the archive's entries may have removed the node from the members, and its settings may have changed.
  static func markerPath(of log: Log) -> String { log.path + "/archive-recovery" }

  /// Makes one attempt, which continues from the end of the log. It ends early if the archive is no longer needed.
  func attempt(with withStore: @escaping ArchiveDriver.StoreFactory) async throws {
    try await withThrowingTaskGroup { tasks in
      tasks.addTask {
        do {
          try await withStore { try await read($0) }
          try await replica.eventLoop.submit { replica.finish(need) }.get()
        } catch {
          try Task.checkCancellation()
          try await replica.eventLoop.submit { replica.fail(need, problem: "\(error)") }.get()
          try await replica.environment.sleep(for: Self.retryPause)
        }
      }
      tasks.addTask {
        while try await replica.eventLoop.submit({ replica.archiveNeed }).get() == need {
          try await replica.environment.sleep(for: NodeFiles.pollInterval)
        }
      }
      try await tasks.next()
      tasks.cancelAll()
    }
  }

  private func read(_ store: any ObjectStore) async throws {
    let marker = try await files.runBlocking { try files.environment.readSmallFile(Self.markerPath(of: files.log)) }
    let merges = RepeatedMerges(hasOwnFiles: marker == Self.ownFilesMark)
    if need.takesEntries { try await writeMarker(for: merges) }
    let tail = try await ArchiveTail.find(for: files.log, of: need.cluster, in: store, threads: threads)
    if need.takesEntries, let tail { try await take(tail, from: store, merges) }
  }

  private func writeMarker(for merges: RepeatedMerges) async throws {
    try await files.runBlocking {
      try files.environment.replaceSmallFile(
        Self.markerPath(of: files.log), with: merges.hasOwnFiles ? Self.ownFilesMark : [])
    }
  }

  private func take(_ start: ArchiveTail, from store: any ObjectStore, _ earlier: RepeatedMerges) async throws {
    var merges = earlier
    var tail = start
    var previous = tail.shared
    // The log's own last merge may be waiting to be known as committed.
    try await append([], after: previous)
    while var rest = try await tail.next()?[...] {
      while !rest.isEmpty {
        try await awaitRewrittenFiles(in: store)
        // No other member has the files, so each merge is carried out before the next entry about one.
        let last = rest.firstIndex { $0.kind == .mergeChange } ?? rest.endIndex - 1
        let hadOwnFiles = merges.hasOwnFiles
        let manifest = try await replica.fileView()?.committed.state.manifest ?? files.log.derivedState.manifest
        let adapted = try merges.adapt(rest[last], to: manifest, files.keeper)
        if merges.hasOwnFiles != hadOwnFiles { try await writeMarker(for: merges) }
        try await append(rest[..<last] + [adapted], after: previous)
        previous = EntryID(index: rest[last].index, term: rest[last].term)
        rest = rest[(last + 1)...]
      }
    }
  }

  /// The next merge may read files that only the old leader made, and would fail before the node has indexed them.
  private func awaitRewrittenFiles(in store: any ObjectStore) async throws {
    let report = files.keeper.report
    guard report.outcome == .leftToLeader, let manifest = try await replica.fileView()?.committed.state.manifest
    else { return }
    for file in manifest.files.made(by: report.point) {
      while let folder = manifest.stored[file], !files.log.merged.hasIndex(of: file) {
        // The merge worker makes the index. This read throws what keeps it from doing so.
        _ = try await RemoteFiles(store).directory(of: file, in: folder)
        try await replica.environment.sleep(for: NodeFiles.pollInterval)
      }
    }
  }

  private func append(_ entries: [RecordBatch], after previous: EntryID) async throws {
    let last = entries.last?.index ?? previous.index
    let deadline = files.now + Self.writeTimeout
    replica.eventLoop.execute { [replica] in replica.take(entries, after: previous, for: need) }
    while try await replica.eventLoop.submit({ [replica] in replica.committedEnd }).get() <= last {
      guard files.now < deadline else { throw ArchiveError("the log did not take entry \(last): its disk may be full") }
      try await replica.environment.sleep(for: Self.pollInterval)
    }
    while let merge = try await replica.fileView()?.committed.state.manifest.pending,
      files.keeper.report.point != merge.index
    {
      try await replica.environment.sleep(for: Self.pollInterval)
    }
  }
}
