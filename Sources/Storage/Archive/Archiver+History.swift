import CommitLog
import LogFormat
import NIOPosix
import PlantedFaults
import Raft
import ReplicatedState
import Synchronization

/// Proving that a folder has this log's history. No object is written to or deleted from a folder without that proof.
///
/// Logs that share an entry share all before it, so the last entry of a piece vouches for all pieces that lead to it.
extension Archiver {
  private enum Verdict: Equatable {
    case same
    case differs(at: LogIndex)
    /// Nothing is left to compare it with.
    case unproven
  }

  /// Continues the newest folder that is proven to be this log's, or else begins a new one.
  func chooseFolder(in listing: [String: UInt64]) async throws {
    let folders = ArchiveFolder.all(of: cluster, in: listing).reversed()
    guard let newest = folders.first else { return }
    let end = try await committedEnd()
    var firstVerdict: Verdict?
    for folder in PlantedTierFault.folderTakenOnTrust.isPlanted ? [newest] : Array(folders) {
      var proof = Proof(index: ArchiveIndex(cluster: folder.name, listing: listing))
      let verdict = PlantedNodeFault.archiveHistoryUnchecked.isPlanted ? .same : try await judge(&proof, before: end)
      guard isAccepted(verdict) else {
        firstVerdict = firstVerdict ?? verdict
        continue
      }
      state.withLock { [proof] in $0 = State(index: proof.index, link: proof.link) }
      for (fault, bytes) in proof.faults { await discard(fault, bytes: bytes, in: folder) }
      return
    }
    state.withLock { $0 = State(index: ArchiveIndex(cluster: newest.name, listing: [:])) }
    try await leave(newest, because: firstVerdict ?? .unproven)
  }

  /// Checks the pieces that another node has put into the folder, and leaves the folder unless they are of this history.
  ///
  /// - Returns: whether the folder is still this log's.
  func prove(_ pieces: [ArchiveIndex.Piece], in folder: ArchiveFolder) async throws -> Bool {
    guard !pieces.isEmpty else { return true }
    let end = try await committedEnd()
    var proof = Proof(index: index)
    // The last first, since each repeats the last entry of the one before.
    for piece in pieces.sorted(by: { $0.entries.upperBound > $1.entries.upperBound }) {
      guard let last = try await lastEntry(of: piece, &proof) else { continue }
      let verdict = try await judge(last, of: piece, &proof, before: end)
      guard isAccepted(verdict) else {
        try await leave(folder, because: verdict)
        return false
      }
      proof.index.add(piece)
    }
    for (fault, bytes) in proof.faults { await discard(fault, bytes: bytes, in: folder) }
    return true
  }

  /// Compares the entries of a piece with those that the log has committed, and leaves the folder if they differ.
  ///
  /// - Returns: whether the folder is still this log's.
  func compare(_ entries: [RecordBatch], from folder: ArchiveFolder, before end: LogIndex) async throws -> Bool {
    guard let last = entries.last(where: { $0.index < end }), case .differs(let index) = try await compareWithLog(last)
    else { return true }
    try await beginPeriod(after: folder, differingAt: index)
    return false
  }

  /// - Parameter index: nil: no difference is known, but neither is there proof that there is none.
  func beginPeriod(after folder: ArchiveFolder, differingAt index: LogIndex?) async throws {
    // A copy of this cluster that runs at the same time may have taken the next number.
    var next = ArchiveFolder.all(of: cluster, in: try await store.list(cluster + ".")).last ?? folder
    next.number = max(next.number, folder.number) + 1
    if case let left = self.index, left.folder == folder { noteOtherFolder(left) }
    update(folder) { $0 = State(index: ArchiveIndex(cluster: next.name, listing: [:])) }
    report(index.map { .diverged(at: $0, from: folder, to: next) } ?? .unproven(from: folder, to: next))
  }

  private func leave(_ folder: ArchiveFolder, because verdict: Verdict) async throws {
    let index: LogIndex? = if case .differs(let index) = verdict { index } else { nil }
    try await beginPeriod(after: folder, differingAt: index)
  }

  private func isAccepted(_ verdict: Verdict) -> Bool {
    verdict == .same || (verdict == .unproven && PlantedTierFault.folderTakenOnTrust.isPlanted)
  }

  // MARK: Comparing

  /// The folder is only read while this is gathered.
  private struct Proof {
    var index: ArchiveIndex
    /// The folder's last entry.
    var link: RecordBatch?
    /// The pieces that could not be read. They have left the index.
    var faults: [(fault: ObjectFault, bytes: UInt64)] = []
  }

  /// - Parameter end: behind all that was committed when the folder was listed.
  private func judge(_ proof: inout Proof, before end: LogIndex) async throws -> Verdict {
    if let last = proof.index.runs.last?.entries.upperBound, last > end { return .differs(at: end) }
    while proof.link == nil, let piece = proof.index.furthestPiece {
      proof.link = try await lastEntry(of: piece, &proof)?.detached()
    }
    guard let link = proof.link else { return try await judgeWithoutEntries(proof.index) }
    var verdict = try await compareWithLog(link)
    if verdict == .unproven,
      try await isMarkedAsOwn(EntryID(index: link.index, term: link.term), in: proof.index.folder)
    {
      verdict = .same
    }
    guard verdict == .same else { return verdict }
    // Two logs may both have written here before either noticed.
    for piece in proof.index.branchEnds {
      guard let last = try await lastEntry(of: piece, &proof) else { continue }
      if case .differs(let index) = try await judge(last, of: piece, &proof, before: end) { return .differs(at: index) }
    }
    // The ends before gaps can be compared only with the log.
    for run in proof.index.runs.dropLast() where run.entries.upperBound > log.start.nextIndex {
      guard
        let piece = proof.index.pieces.last(where: {
          !$0.entries.isEmpty && $0.entries.upperBound == run.entries.upperBound
        }),
        let last = try await lastEntry(of: piece, &proof)
      else { continue }
      if case .differs(let index) = try await compareWithLog(last) { return .differs(at: index) }
    }
    return .same
  }

  /// The pieces of an idle log may all have expired. Its base then begins at the log's last entry.
  private func judgeWithoutEntries(_ index: ArchiveIndex) async throws -> Verdict {
    guard let base = index.bases.last else {
      let own = Set(log.merged.files.map(\.name))
      return index.runs.isEmpty && index.files.keys.allSatisfy(own.contains) ? .same : .unproven
    }
    guard base.entries.isEmpty, base.entries.upperBound == index.runs.last?.entries.upperBound else { return .unproven }
    do {
      let contents = try await BaseContents(base, from: index.folder, in: store)
      let verdict = try await compareWithLog(contents.start, at: contents.state.maximumAppendTime)
      guard verdict == .unproven, try await isMarkedAsOwn(contents.start.last, in: index.folder) else { return verdict }
      return .same
    } catch is ObjectFault { return .unproven }
  }

  /// Compares a piece's last entry with the log if that has it, and otherwise with the other pieces that have it.
  private func judge(
    _ last: RecordBatch, of piece: ArchiveIndex.Piece, _ proof: inout Proof, before end: LogIndex
  ) async throws -> Verdict {
    guard last.index < end else { return .differs(at: end) }
    var verdict = try await compareWithLog(last)
    guard verdict == .unproven, !PlantedTierFault.folderTakenOnTrust.isPlanted else { return verdict }
    for other in proof.index.pieces where other != piece && other.entries.contains(last.index) {
      guard let entries = try await entries(of: other, &proof) else { continue }
      guard entries.contains(last) else { return .differs(at: last.index) }
      verdict = .same
    }
    guard verdict == .unproven,
      try await isMarkedAsOwn(EntryID(index: last.index, term: last.term), in: proof.index.folder)
    else { return verdict }
    return .same
  }

  private func compareWithLog(_ entry: RecordBatch) async throws -> Verdict {
    let own: RecordBatch? = try await threads.run { [log] in
      do { return try log.read(from: entry.index, maximumBytes: 1).first } catch {
        guard entry.index < log.start.nextIndex else { throw error }
        return nil
      }
    }
    if let own { return own == entry ? .same : .differs(at: entry.index) }
    // The log may have removed just this entry.
    let end = LogEnd(nextIndex: entry.index.advanced(by: 1), nextOffset: entry.nextOffset, lastTerm: entry.term)
    return try await compareWithLog(end, at: entry.appendTime)
  }

  /// Two logs do not reach the same index, offset and term in the same microsecond. Another time proves nothing, since a clock
  /// may have gone back.
  private func compareWithLog(_ end: LogEnd, at time: Timestamp) async throws -> Verdict {
    try await threads.run { [log] in
      guard end.nextIndex >= log.start.nextIndex, end.nextIndex <= log.flushedEnd.nextIndex else { return .unproven }
      let own = try log.state(before: end.nextIndex)
      guard own.end == end else { return .differs(at: LogIndex(end.nextIndex.rawValue - 1)) }
      return own.state.maximumAppendTime == time ? .same : .unproven
    }
  }

  private func lastEntry(of piece: ArchiveIndex.Piece, _ proof: inout Proof) async throws -> RecordBatch? {
    try await entries(of: piece, &proof)?.last
  }

  /// nil if the piece is missing or damaged.
  private func entries(of piece: ArchiveIndex.Piece, _ proof: inout Proof) async throws -> [RecordBatch]? {
    do { return try await piece.read(from: proof.index.folder, in: store) } catch let fault as ObjectFault {
      proof.index.remove([fault.key])
      if !proof.faults.contains(where: { $0.fault.key == fault.key }) { proof.faults.append((fault, piece.bytes)) }
      return nil
    }
  }
}

extension ArchiveIndex {
  /// The piece with the folder's last entry.
  fileprivate var furthestPiece: Piece? {
    pieces.lazy.filter { !$0.entries.isEmpty }.max { $0.entries.upperBound < $1.entries.upperBound }
  }

  /// The pieces that may end another history: a second piece has their last entry as a new one, and no piece is known to continue
  /// them. Retries and joins leave a few of these too.
  var branchEnds: [Piece] {
    let all = pieces.filter { !$0.entries.isEmpty }
    let endings = Dictionary(all.map { ($0.entries.upperBound, 1) }, uniquingKeysWith: +)
    let continued = Set(all.map(\.entries).filter { $0.lowerBound.advanced(by: 1) < $0.upperBound }.map(\.lowerBound))
    // The pieces are sorted by their first entries, so this is how far those reach that begin before an entry.
    var (earlier, reach) = (all[...], LogIndex(0))
    return all.sorted { $0.entries.upperBound < $1.entries.upperBound }.filter { piece in
      let end = piece.entries.upperBound
      let last = LogIndex(end.rawValue - 1)
      while let next = earlier.first, next.entries.lowerBound < last {
        reach = max(reach, earlier.removeFirst().entries.upperBound)
      }
      return endings[end] != 1 || (reach > end && !continued.contains(last))
    }
  }
}
