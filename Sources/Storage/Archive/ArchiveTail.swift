package import CommitLog
package import LogFormat
package import NIOPosix
import Raft
import ReplicatedState

/// The committed entries that an archive has and a log lacks. It only reads the archive.
package struct ArchiveTail: Sendable {
  private let folder: ArchiveFolder
  private let store: any ObjectStore
  private var chain: PieceChain
  private var rest: ArraySlice<ArchiveIndex.Piece>
  /// The last entry that both have.
  package let shared: EntryID

  private init(of index: ArchiveIndex, after shared: EntryID, in store: any ObjectStore) {
    let start = shared.index.advanced(by: 1)
    let base = ArchiveIndex.Base(entries: start..<start, generation: start, time: .distantPast)
    chain = PieceChain(
      ArchiveIndex.Backup(
        base: base, pieces: index.pieces, until: .distantFuture, end: index.gap(from: start).lowerBound), to: nil)
    rest = chain.route(through: index.pieces)[...]
    folder = index.folder
    self.store = store
    self.shared = shared
  }

  /// - Returns: nil if the log has all that the archive has.
  /// - Throws: if the archive may have more, and nothing proves that it continues this log.
  package static func find(
    for log: Log, of cluster: String, in store: any ObjectStore, threads: NIOThreadPool?
  ) async throws -> ArchiveTail? {
    let listing = try await store.list(cluster)
    let folders = ArchiveFolder.all(of: cluster, in: listing)
    let end = log.flushedEnd.nextIndex
    var tails: [ArchiveTail] = []
    // A base is uploaded after its entries, so it shows how far they went even if their pieces are missing.
    let histories = folders.map { ArchiveIndex(cluster: $0.name, listing: listing) }.compactMap { index in
      [index.runs.last?.entries, index.bases.last?.entries].compactMap { $0?.upperBound }.max().map { (index, $0) }
    }
    guard let newest = histories.last?.0.folder else {
      throw ArchiveError("the archive has no entries of cluster \(cluster), so check the node's --archive-url")
    }
    for (index, archived) in histories {
      let folder = index.folder
      // Among several histories, a later term may be that of a copy.
      let shared = try await lastShared(
        with: log, before: min(end, archived), index, in: store, mayReplace: folders.count == 1, threads: threads)
      if let shared, index.gap(from: shared.index).lowerBound == archived {
        if shared.index.advanced(by: 1) < archived { tails.append(ArchiveTail(of: index, after: shared, in: store)) }
      } else if archived > end, folder == newest || shared != nil {
        throw ArchiveError(
          "folder \(folder.name) of the archive goes on to entry \(archived.rawValue - 1), but does not continue this log from "
            + "entry \(end.rawValue - 1); 'logctl restore' may keep more")
      }
    }
    guard tails.count <= 1 else {
      throw ArchiveError(
        "folders \(tails.map(\.folder.label).joined(separator: " and ")) of the archive both continue this log; restore one of them"
      )
    }
    return tails.first
  }

  /// The entries of the next piece; nil after the last. A call that has failed can be repeated.
  package mutating func next() async throws -> [RecordBatch]? {
    guard let piece = rest.first else { return nil }
    let entries = try await chain.accept(piece.read(from: folder, in: store), of: folder.key(piece.name))
    rest.removeFirst()
    return entries
  }

  /// - Parameter mayReplace: whether to pass over the log's last entries if a later leader has replaced them.
  private static func lastShared(
    with log: Log, before end: LogIndex, _ index: ArchiveIndex, in store: any ObjectStore, mayReplace: Bool,
    threads: NIOThreadPool?
  ) async throws -> EntryID? {
    var end = end
    while end >= log.start.nextIndex,
      let piece = index.pieces.last(where: { $0.entries.lowerBound < end && $0.entries.upperBound >= end })
    {
      for entry in try await piece.read(from: index.folder, in: store).reversed() where entry.index < end {
        let id = EntryID(index: entry.index, term: entry.term)
        guard entry.index >= log.start.nextIndex else {
          let (start, state) = try await threads.run { try log.checkpoint(before: entry.index) }
          return start.last == id
            && state.maximumAppendTime == entry.appendTime ? id : nil
        }
        let own = try await threads.run { try log.read(from: entry.index, maximumBytes: 1).first }
        if own == entry { return id }
        // An earlier attempt may have adapted a merge to this log's own files.
        if let own, own.kind == .mergeChange, entry.kind == .mergeChange, own.term == entry.term,
          own.appendTime == entry.appendTime
        {
          return id
        }
        guard mayReplace, let own, own.term < entry.term else { return nil }
      }
      end = piece.entries.lowerBound
    }
    return nil
  }
}
