import CommitLog
import NIOPosix
import Synchronization

/// Finding out whether the archive has this log's history.
extension Archiver {
  /// Begins a new period unless the log continues the archive. Logs that share an entry share all before it, so the last entry
  /// before each gap is enough to compare.
  ///
  /// - Parameter end: behind all that was committed when the archive was listed.
  func compareHistory(before end: LogIndex) async throws {
    let folder = folder
    if let last = index.runs.last?.entries.upperBound, last > end {
      return try await beginPeriod(after: folder, differingAt: end)
    }
    var limit = end
    while let piece = index.lastPiece(endingBy: limit), piece.entries.upperBound >= log.start.nextIndex {
      // One that cannot be read leaves the index, and the one before it is next.
      guard let entries = try await readOrDiscard(piece, from: folder), let last = entries.last else { continue }
      guard try await compare(entries, from: folder, before: end) else { return }
      guard try await canPrecedeLog(last) else { return try await beginPeriod(after: folder, differingAt: last.index) }
      if limit == end { update(folder) { $0.link = last.detached() } }
      let run = index.runs.last { $0.entries.contains(last.index) }?.entries ?? piece.entries
      limit = min(run.lowerBound, last.index)
    }
  }

  /// The log may have removed just the archive's last entry. The next piece would still continue it, so the checkpoint has to agree.
  private func canPrecedeLog(_ entry: RecordBatch) async throws -> Bool {
    guard entry.index < log.start.nextIndex else { return true }
    let (start, state) = try await threads.run { [log] in try log.startState() }
    guard entry.index.advanced(by: 1) == start.nextIndex else { return true }
    return start.lastTerm == entry.term && start.nextOffset == entry.nextOffset
      && state.maximumAppendTime == entry.appendTime
  }

  /// Compares the entries of a piece with those that the log has committed, and begins a new period if they differ.
  ///
  /// - Returns: whether the folder is still this log's.
  func compare(_ entries: [RecordBatch], from folder: ArchiveFolder, before end: LogIndex) async throws -> Bool {
    let differing: LogIndex? = try await threads.run { [log] in
      let start = log.start.nextIndex
      let shared = entries.filter { $0.index >= start && $0.index < end }
      return try [shared.first, shared.last].compactMap(\.self).first { entry in
        do { return try log.read(from: entry.index, maximumBytes: 1).first != entry } catch {
          guard entry.index < log.start.nextIndex else { throw error }
          return false
        }
      }?.index
    }
    guard let differing else { return true }
    try await beginPeriod(after: folder, differingAt: differing)
    return false
  }

  func beginPeriod(after folder: ArchiveFolder, differingAt index: LogIndex) async throws {
    // A copy of this cluster that runs at the same time may have taken the next number.
    var next = ArchiveFolder(newestOf: cluster, in: try await store.list(cluster + "."))
    next.number = max(next.number, folder.number) + 1
    update(folder) { $0 = State(index: ArchiveIndex(cluster: next.name, listing: [:])) }
    report(.diverged(at: index, from: folder, to: next))
  }
}

extension ArchiveIndex {
  /// Of the pieces with entries, the one that gets furthest without passing `limit`.
  fileprivate func lastPiece(endingBy limit: LogIndex) -> Piece? {
    pieces.lazy.filter { !$0.entries.isEmpty && $0.entries.upperBound <= limit }.max {
      $0.entries.upperBound < $1.entries.upperBound
    }
  }
}
