import LogFormat
import NIOCore
import ReplicatedState

extension LogState {
  struct Opened {
    var state: LogState
    var vote: VoteFile
    var metadata: LogMetadata
    var report: RecoveryReport
    /// Up to where the log is known to be committed, if it was found on a full disk.
    var committed: LogIndex?
  }

  /// The second phase of opening a log, which makes the changes. Only an error of the system stops it.
  static func open(_ opening: Log.Opening) throws(LogError) -> Opened {
    let directory = opening.directory
    let unfinished = try directory.names().filter { $0.hasSuffix(Directory.temporarySuffix) && $0 != reserveName }
    for name in unfinished { try directory.remove(name) }
    let found =
      opening.isDrafted ? try FoundLog(in: directory, opening.configuration, opening.isReplicated) : opening.found
    let incarnation = found.metadata.incarnation
    var report = found.report
    let vote = try VoteFile(in: directory, incarnation: incarnation)
    if try heal(vote, in: directory) { report.healedVote = directory.path(of: VoteFile.name) }
    let orphans = try found.orphans(among: directory.names())
    for name in orphans { try directory.remove(name) }
    report.removedFiles = (unfinished + orphans).map(directory.path(of:))
    var state = try recover(found, in: directory, opening.configuration)
    state.lock = opening.lock
    if report.lostThrough == nil, directory.has(DamagedTail.copyName) { try directory.remove(DamagedTail.copyName) }
    state.endMark = try EndMark.open(
      in: directory, incarnation, at: state.flushed, lostThrough: report.lostThrough,
      isTailUnverified: report.isTailUnverified)
    let committed = state.openReserve()
    return Opened(state: state, vote: vote, metadata: found.metadata, report: report, committed: committed)
  }

  /// A file system that copies on write needs space for this, and frees an extent only as a whole.
  private static func heal(_ vote: VoteFile, in directory: Directory) throws(LogError) -> Bool {
    do { return try vote.heal() } catch {
      guard case .noSpace = error, directory.has(reserveName) else { throw error }
      try directory.remove(reserveName)
      return try vote.heal()
    }
  }

  static func readMetadata(_ directory: Directory) throws(LogError) -> LogMetadata? {
    let path = directory.path(of: LogMetadata.name)
    guard directory.has(LogMetadata.name) else { return nil }
    let file = try directory.open(LogMetadata.name, .existing)
    // Longer than any metadata: a longer file fails to decode.
    switch LogMetadata.decode(try file.read(at: 0, count: 1024)) {
    case .success(let metadata): return metadata
    case .failure(let failure): throw .damaged(file: path, position: FilePosition(0), what: failure.what)
    }
  }

  static func storeBases(_ directory: Directory) throws(LogError) -> [LogIndex] {
    try directory.names().compactMap { Store.baseIndex(ofName: $0) }.sorted()
  }

  /// Cuts what was being written when the log stopped, and makes the index of the last segment anew.
  private static func recover(
    _ found: FoundLog, in directory: Directory, _ configuration: Log.Configuration
  ) throws(LogError) -> LogState {
    let store = try Store.open(in: directory, base: found.last, incarnation: found.metadata.incarnation)
    let replay = found.replay
    if found.report.tornTail != nil {
      try EndMark.noteUnverifiedTail(in: directory, store.header.incarnation)
      // No mark follows, so that zeros from here on without the new length are a torn tail again: no note is needed.
      try store.file.truncate(to: replay.scanned.rawValue)
    }
    // A process that was killed leaves batches in the page cache that no sync has seen, and after a sync that failed they
    // look clean without being on the disk (the PostgreSQL fsync bug of 2018). Written again they are dirty for sure.
    let firstUnconfirmed =
      replay.markedEnd.map { FilePosition($0.rawValue - UInt64(SyncMark.bytes)) } ?? store.firstPosition
    try store.rewrite(from: firstUnconfirmed, to: replay.scanned)
    try store.file.sync()
    let index = try Index.createOrHold(
      in: directory, header: store.header, entries: replay.entries, maximumBytes: configuration.maximumIndexBytes)
    // For the index, and for a note of a cut whose remover was killed before it synced: it must not come back.
    try directory.sync()
    let files = OpenSegment(store: store, index: index, partitions: PartitionIndex(replay.locations))
    let end = replay.scanned
    let cache = SegmentCache()
    let sealed = found.sealed.map {
      Segment(sealed: $0.header, in: directory, bytes: $0.bytes, rebuilds: cache.rebuilds)
    }
    return LogState(
      directory: directory, configuration: configuration, incarnation: store.header.incarnation, cache: cache,
      segments: sealed + [Segment(active: files, in: directory, readableEnd: end, rebuilds: cache.rebuilds)],
      active: files,
      end: end, owesMark: replay.markedEnd != end && end > store.firstPosition,
      allocated: FilePosition(try store.file.size()), indexBuilder: replay.indexBuilder, derived: replay.derived,
      accepted: replay.end, flushed: replay.end)
  }
}
