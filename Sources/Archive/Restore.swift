package import CommitLog
import NIOCore
import Raft

/// Makes a log what a backup says. It blocks on the disk.
///
/// Merges since the base are carried out again and must come to the checksums that the cluster committed. So the archive needs no
/// file that lived between two bases, and a restore no more room than the cluster had.
package struct Restore {
  /// A file of this name in a data directory says that a restore into it has not finished.
  package static let markerName = "restoring"

  private static let partBytes: UInt64 = 8 << 20
  /// More elections than the old cluster will have had since. Kafka's clients ignore a leader whose epoch they have seen passed.
  private static let termLeap = 1_000_000

  private let index: ArchiveIndex
  private let store: any ObjectStore
  private let time: Timestamp?
  private let backup: ArchiveIndex.Backup

  /// - Parameter time: what was appended later is left out; nil: nothing is.
  package init(_ index: ArchiveIndex, in store: any ObjectStore, to time: Timestamp?) throws(ArchiveError) {
    (self.index, self.store, self.time) = (index, store, time)
    backup = try index.backup(at: time)
  }

  /// All that was acknowledged before it will be there.
  package var until: Timestamp { backup.until }

  /// - Parameters:
  ///   - log: a new one.
  ///   - progress: told of the bytes so far, and of all.
  package func run(into log: Log, progress: (UInt64, UInt64) -> Void = { _, _ in }) async throws {
    let base = try await BaseContents(backup.base, of: index, in: store)
    let all = (base.files.map(\.bytes) + backup.pieces.map(\.bytes)).reduce(0, &+)
    var done: UInt64 = 0
    try log.reset(to: base.start, state: base.state)
    for file in base.files {
      let copy = try log.merged.beginCopy(of: file)
      for position in stride(from: 0, to: file.bytes, by: Int(Self.partBytes)) {
        try copy.write(
          await store.get(index.key(file), position..<min(file.bytes, position + Self.partBytes)), at: position)
        progress(done + position, all)
      }
      do throws(LogError) { try log.merged.finish(copy, as: file) } catch {
        guard case .damaged(_, _, let what) = error else { throw error }
        throw ArchiveError("\(index.key(file)) is damaged: \(what)")
      }
      done += file.bytes
    }
    let keeper = FileKeeper(log)
    // They are from after the time, unless one follows that is not: a leader's clock may have been ahead.
    var waiting: [RecordBatch] = []
    for piece in backup.pieces where !piece.entries.isEmpty {
      let next = log.acceptedEnd.nextIndex.advanced(by: waiting.count)
      if piece.entries.upperBound > next { waiting += try await entries(of: piece).filter { $0.index >= next } }
      let isEarlier = time.map { piece.until.believable < $0 } ?? true
      // Pieces overlap, so what waits may come from a later one that began further back.
      let certainEnd = max(backup.base.entries.upperBound, isEarlier ? piece.entries.upperBound : LogIndex(0))
      let last = waiting.lastIndex { $0.index < certainEnd || $0.appendTime <= until }
      try append(waiting.prefix((last ?? -1) + 1), to: log, keeper)
      waiting.removeFirst((last ?? -1) + 1)
      done += piece.bytes
      progress(done, all)
    }
    try settle(log, keeper)
  }

  /// Makes a restored log the start of another cluster, whose only member will be the node that opens it.
  package static func beginCluster(_ id: String, in log: Log) throws(LogError) {
    try log.saveVote(HardState(term: log.flushedEnd.lastTerm.advanced(by: termLeap)).encoded())
    try log.beginCluster(id)
  }

  private func entries(of piece: ArchiveIndex.Piece) async throws -> [RecordBatch] {
    var bytes = try await ArchiveObject.body(of: index.key(piece.name), bytes: piece.bytes, in: store)
    var entries: [RecordBatch] = []
    while bytes.readableBytes > 0 { entries.append(try RecordBatch(decoding: &bytes)) }
    guard piece.entries.lowerBound.advanced(by: entries.count) == piece.entries.upperBound else {
      throw ArchiveError("\(index.key(piece.name)) has \(entries.count) entries, which is not what its name says")
    }
    return entries
  }

  private func append(_ entries: ArraySlice<RecordBatch>, to log: Log, _ keeper: FileKeeper) throws {
    var rest = entries
    while !rest.isEmpty {
      let last = rest.firstIndex { $0.kind == .mergeChange } ?? rest.endIndex - 1
      try log.append(Array(rest[...last]))
      rest = rest[(last + 1)...]
      if log.acceptedEnd.nextIndex >= backup.base.entries.upperBound { try settle(log, keeper) }
    }
  }

  /// Does what a replica does with the entries so far.
  private func settle(_ log: Log, _ keeper: FileKeeper) throws {
    try log.flush()
    let state = log.derivedState
    switch try keeper.keep(state) {
    case .removeEntries(let end) where end.rawValue > 0:
      try log.removeSegments(before: Offset(.max), committed: LogIndex(end.rawValue - 1))
    case .removeEntries:
      if state.clusterVersion < .topics, state.retainedFrom > log.startOffset {
        try log.removeSegments(before: state.retainedFrom)
      }
    case .fetch(let files):
      let why = if case .failed(let why) = keeper.report.outcome { why } else { "its checksum differs" }
      throw ArchiveError("cannot make \(files[0].name) again: \(why)")
    }
  }
}
