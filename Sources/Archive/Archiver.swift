package import CommitLog
import NIOCore
package import NIOPosix
import Synchronization

/// Copies a log into its cluster's archive, continuing what earlier leaders have left there.
///
/// Entries can be uploaded while a base is, which may take hours.
package final class Archiver: Sendable {
  private static let pieceBytes = 8 << 20
  /// A restore goes through all entries since its base. Up to this many segments' worth, that is no reason for another base.
  private static let segmentsAfterBase = 16

  private let log: Log
  private let store: any ObjectStore
  private let retention: Duration
  private let threads: NIOThreadPool?
  private let known: Mutex<ArchiveIndex>

  /// - Parameters:
  ///   - retention: how far back every moment can be restored.
  ///   - threads: for what blocks on the disk; nil: the caller may block.
  package init(
    _ log: Log, cluster: String, store: any ObjectStore, retention: Duration, threads: NIOThreadPool?
  ) async throws {
    (self.log, self.store, self.retention, self.threads) = (log, store, retention, threads)
    known = Mutex(ArchiveIndex(cluster: cluster, listing: try await store.list(cluster + "/")))
  }

  package var index: ArchiveIndex { known.withLock { $0 } }

  /// The first entry of the log that the archive lacks.
  package var wantedFrom: LogIndex { index.gap(from: log.start.nextIndex).lowerBound }

  /// Uploads one piece.
  ///
  /// - Parameter end: behind committed entries that include all that was acknowledged before `time`.
  /// - Returns: whether the archive now reaches that time.
  package func uploadEntries(before end: LogIndex, asOf time: Timestamp) async throws -> Bool {
    let gap = index.gap(from: log.start.nextIndex)
    let (first, limit) = (min(gap.lowerBound, end), min(gap.upperBound, end))
    let entries = try await threads.run { [log] in
      first < limit ? try log.read(from: first, maximumBytes: Self.pieceBytes).prefix { $0.index < limit } : []
    }
    var piece = ArchiveIndex.Piece(entries: first..<first.advanced(by: entries.count), until: time)
    if piece.entries.upperBound < end, let last = entries.last {
      piece.until = min(time, last.appendTime.advanced(by: .microseconds(-1)))
    }
    let key = index.key(piece.name)
    let content = ArchiveObject.encoded(key) { for entry in entries { $0.writeImmutableBuffer(entry.buffer) } }
    try await store.put(key, content)
    piece.bytes = UInt64(content.readableBytes)
    known.withLock { $0.add(piece) }
    return piece.entries.upperBound == end
  }

  /// Uploads the merged files that the archive lacks, then the base that names them, if it is time for one.
  ///
  /// - Parameter now: not before the last entry of `committed` was appended.
  package func uploadBase(_ committed: CommittedState, now: Timestamp) async throws {
    let (manifest, needed) = (committed.state.manifest, committed.state.topics.neededFrom)
    guard isBaseDue(manifest, now: now) else { return }
    let (start, state) = try await threads.run { [log] in try log.checkpoint(before: needed) }
    guard start.nextIndex <= (needed.rawValue == 0 ? committed.end.nextIndex : needed) else { return }
    let stored = index.files
    // All at once, for merges go on meanwhile. Each gives its room back when it is uploaded.
    var files = try await threads.run { [log] in
      try manifest.files.filter { stored[$0.name] != $0.bytes }.map { ($0, try log.merged.open($0)) }
    }
    while let (file, opened) = files.popLast() {
      try await threads.run { [log] in try log.merged.verify(file, opened: opened) }
      try await store.put(index.key(file), bytes: file.bytes) { part in
        try await threads.run { try opened.read(at: part.lowerBound, count: part.count) }
      }
      known.withLock { $0.files[file.name] = file.bytes }
    }
    var base = ArchiveIndex.Base(
      entries: start.nextIndex..<committed.end.nextIndex, generation: manifest.generation, time: now)
    let key = index.key(base.name)
    let content = ArchiveObject.encoded(key, BaseContents(start: start, files: manifest.files, state: state).encode)
    try await store.put(key, content)
    base.bytes = UInt64(content.readableBytes)
    known.withLock { $0.add(base) }
  }

  private func isBaseDue(_ manifest: Manifest, now: Timestamp) -> Bool {
    let (index, start) = (index, log.start.nextIndex)
    guard let base = index.bases.last, index.gap(from: base.entries.lowerBound).lowerBound >= start else { return true }
    guard start > base.entries.lowerBound || manifest.generation > base.generation else { return false }
    let since = index.pieces.reduce(0) { $0 + ($1.entries.lowerBound >= base.entries.upperBound ? $1.bytes : 0) }
    // The archive reaches back to the last base before its retention, so by a quarter further at most.
    return base.time.advanced(by: retention / 4) <= now
      || since >= max(manifest.bytes, UInt64(Self.segmentsAfterBase * log.configuration.maximumStoreBytes))
  }

  /// Deletes what retention no longer needs. Not while a base is being uploaded.
  package func collect(now: Timestamp) async throws {
    let listed = ArchiveIndex(cluster: index.cluster, listing: try await store.list(index.cluster + "/"))
    guard let oldest = listed.bases.first else { return }
    let files = try await BaseContents(oldest, of: listed, in: store).files
    let garbage = listed.garbage(before: now.advanced(by: .zero - retention), oldestFiles: files)
    known.withLock { $0.remove(Set(garbage)) }
    for key in garbage { try await store.delete(key) }
  }
}
