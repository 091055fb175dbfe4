package import LogFormat
import PlantedFaults
package import ReplicatedState
import Synchronization

/// Makes one replica's files what the committed manifest says, in the one order that is safe: new files durable, readers switched,
/// old files removed. The server, a restore and the simulation all go through it.
///
/// Its methods block on the disk. One caller at a time uses them; ``report`` is for any thread.
package final class FileKeeper: Sendable {
  /// Work that is left to the caller.
  package enum Chore: Hashable, Sendable {
    /// Copy these from another member; of a stored one, only its directory.
    case fetch([MergedFile])
    /// The pending merge reads these evicted files: copy them from object storage, or call ``FileKeeper/fail(_:why:)``.
    case download([MergedFile])
    /// Segments that end here or before can go.
    case removeEntries(before: LogIndex)
  }

  /// The result of a merge that only the leader carries out, because all its inputs are in object storage.
  package struct Rewrite: Hashable, Sendable {
    package let point: LogIndex
    package let files: [MergedFile]
    /// nil until the files are uploaded.
    package var folder: RemoteFolder?
  }

  private struct State {
    var report = FileReport()
    /// Set if the report's merge is such a merge, and this replica has carried it out.
    var rewrite: Rewrite?
    /// That of the last merge which this replica has run, to its end or not.
    var growth: (point: LogIndex, growth: MergeGrowth)?
    /// Merges leave these inputs out.
    var lost: Set<MergedFile> = []
    /// The revision of the manifest by which obsolete files were last removed.
    var tidied: LogIndex?
    /// The revision of the manifest of which the stored files were last indexed.
    var indexed: LogIndex?
  }

  private let log: Log
  private let state = Mutex(State())
  private let keys = Mutex(KeyCache())

  package init(_ log: Log) { self.log = log }

  package var report: FileReport {
    var report = state.withLock { $0.report }
    if !isComplete { report.completeAt = nil }
    report.hasDamagedSegments = !log.damage.isEmpty
    return report
  }

  private var isComplete: Bool { log.merged.lacking.isEmpty && log.isContiguous }

  package var rewrite: Rewrite? { state.withLock { $0.rewrite } }

  /// Returns nil unless that merge is the last that this replica has run.
  package func growth(of point: LogIndex) -> MergeGrowth? {
    state.withLock { $0.growth?.point == point ? $0.growth?.growth : nil }
  }

  /// - Parameters:
  ///   - committed: a state that is committed, and flushed in this log.
  ///   - leads: false leaves a ``Rewrite`` to the leader.
  ///   - spareBytes: a pending merge that compresses records fails once it has enlarged them by more than this.
  ///   - pace: told of the bytes that a merge reads. It may wait, and makes the merge fail by throwing.
  package func keep(
    _ committed: DerivedState, leads: Bool = true, spareBytes: UInt64 = .max,
    pace: @escaping (Int) throws -> Void = { _ in }
  ) throws(LogError) -> Chore {
    let manifest = committed.manifest
    log.merged.retryUnreadable()
    try follow(committed)
    if let point = manifest.point, isToCarryOut(point, of: manifest, leads: leads) {
      let inputs = manifest.pending == nil ? [] : liveStoredInputs(of: point, in: manifest)
      let isRewrite =
        !inputs.isEmpty && point.job.entries.isEmpty && point.job.files.allSatisfy { manifest.stored[$0] != nil }
        && !inputs.contains(where: \.hasCompactedTopic)
      if isRewrite, !leads {
        state.withLock { ($0.report.point, $0.report.outcome, $0.rewrite) = (point.index, .leftToLeader, nil) }
      } else {
        let evicted = inputs.map(\.file).filter(log.merged.isEvicted)
        guard evicted.isEmpty || PlantedTierFault.mergeSkipsRemoteInput.isPlanted else { return .download(evicted) }
        // The files of a finished merge are needed, whatever their size.
        let mayStop = manifest.pending != nil && point.job.compresses
        merge(point, manifest, isRewrite: isRewrite, spareBytes: mayStop ? spareBytes : .max, pace)
        try follow(committed)
      }
    }
    let lacking = log.merged.lacking
    return lacking.isEmpty ? .removeEntries(before: committed.topics.neededFrom) : .fetch(lacking)
  }

  /// This replica cannot carry the merge out.
  package func fail(_ point: MergePoint, why: String) {
    state.withLock { ($0.report.point, $0.report.outcome, $0.rewrite) = (point.index, .failed(why), nil) }
  }

  /// Takes another member's result of a merge in place of this replica's own. Its files must have been copied.
  ///
  /// - Throws: if they have other records, and not just other bytes.
  package func adopt(_ files: [MergedFile], of point: MergePoint) throws {
    let report = state.withLock { $0.report }
    guard report.point == point.index, case .made(let own) = report.outcome,
      try log.merged.checksumOfRecords(in: files.filter { !own.contains($0) })
        == log.merged.checksumOfRecords(in: own.filter { !files.contains($0) })
    else { throw LogError.elsewhere(why: "its own result of merge \(point.index) has other records") }
    state.withLock { $0.report.outcome = .made(files) }
  }

  /// The files of the ``rewrite`` are in this folder.
  package func rewriteWasUploaded(to folder: RemoteFolder) { state.withLock { $0.rewrite?.folder = folder } }

  /// Later merges go on without this input. Their results then differ from the committed ones only if it had live records.
  package func giveUp(_ file: MergedFile) { state.withLock { _ = $0.lost.insert(file) } }

  /// Returns this replica's result of the merge, if it has made one from all inputs.
  func result(of point: MergePoint) -> [MergedFile]? {
    state.withLock { state in
      guard state.report.point == point.index, case .made(let files) = state.report.outcome else { return nil }
      return state.lost.isDisjoint(with: point.job.files) ? files : nil
    }
  }

  private func isToCarryOut(_ point: MergePoint, of manifest: Manifest, leads: Bool) -> Bool {
    let report = state.withLock { $0.report }
    guard manifest.pending != nil else {
      return report.point != point.index && log.merged.lacking.contains { $0.point == point.index }
        && log.merged.unreadable.isEmpty
    }
    return report.point != point.index || (leads && report.outcome == .leftToLeader)
  }

  /// A file without live records is dropped by its directory alone.
  private func liveStoredInputs(
    of point: MergePoint, in manifest: Manifest
  ) -> [(file: MergedFile, hasCompactedTopic: Bool)] {
    point.job.files.filter { manifest.stored[$0] != nil }.compactMap { file in
      let live = ((try? log.merged.runs(of: file)) ?? []).map(\.run).filter(point.keeps)
      guard live.contains(where: { $0.bytes > 0 }) else { return nil }
      return (file, live.contains { point.partitions[$0.partition]?.retentionClass == .compacted })
    }
  }

  /// Lets go of what the manifest has replaced although files are lacking: when there is no space for both, or when what is lacking
  /// cannot be had and must not keep all else from going.
  package func removeObsolete(by committed: DerivedState) throws(LogError) {
    guard state.withLock({ $0.tidied }) != committed.manifest.revision else { return }
    try log.merged.removeObsolete(by: committed.manifest)
    state.withLock { $0.tidied = committed.manifest.revision }
  }

  /// Frees the memory that compaction holds from one merge to the next.
  package func forgetKeys() { keys.withLock { $0 = KeyCache() } }

  private func follow(_ committed: DerivedState) throws(LogError) {
    let manifest = committed.manifest
    if !manifest.stored.isEmpty, state.withLock({ $0.indexed }) != manifest.revision || log.merged.hasNewIndexes {
      // Without disk space the files stay as they are, and the next call tries again.
      let isIndexed = (try? log.merged.indexLocalFiles(of: manifest)) != nil
      state.withLock { ($0.indexed, $0.tidied) = (isIndexed ? manifest.revision : nil, nil) }
    }
    let catalog = log.merged.catalog
    if catalog.files != manifest.files || catalog.end != committed.topics.neededFrom || !catalog.missing.isEmpty
      || catalog.stored != manifest.stored || catalog.progress.marks != manifest.marks || log.merged.hasNewIndexes
    {
      log.serveMergedFiles(of: committed)
    }
    guard isComplete else { return }
    try removeObsolete(by: committed)
    state.withLock { $0.report.completeAt = committed.manifest.generation }
  }

  /// The cache is moved out, because a table that is held twice is copied when it grows. A failure drops it.
  private func withKeys<Result>(_ body: (inout KeyCache) throws -> Result) rethrows -> Result {
    var cache = keys.withLock { exchange(&$0, with: KeyCache()) }
    let result = try body(&cache)
    keys.withLock { [cache] in $0 = cache }
    return result
  }

  private func merge(
    _ point: MergePoint, _ manifest: Manifest, isRewrite: Bool, spareBytes: UInt64,
    _ pace: @escaping (Int) throws -> Void
  ) {
    let fillsGaps = point.job.fillsGaps
    var point = point
    point.job.files.removeAll(where: state.withLock { $0.lost }.contains)
    var merger = Merger(point, files: manifest.filesAtPoint, stored: manifest.stored, in: log, pace: pace)
    let outcome: FileReport.Outcome
    do {
      outcome = .made(
        try fillsGaps
          ? log.fillGaps(for: point, in: manifest) : withKeys { try merger.run(keys: &$0, spareBytes: spareBytes) })
    } catch {
      log.noteDamage(error)
      outcome = .failed("\(error)")
    }
    var rewrite: Rewrite?
    if isRewrite, case .made(let files) = outcome { rewrite = Rewrite(point: point.index, files: files) }
    state.withLock { [index = point.index, rewrite, growth = merger.growth] in
      $0.growth = (index, growth)
      ($0.report.point, $0.report.outcome, $0.rewrite) = (index, outcome, rewrite)
      ($0.tidied, $0.indexed) = (nil, nil)
    }
  }
}

/// A replica's report to its leader about its files.
package struct FileReport: Hashable, Sendable {
  package enum Outcome: Hashable, Sendable {
    /// They are durable.
    case made([MergedFile])
    case failed(String)
    /// See ``FileKeeper/Rewrite``.
    case leftToLeader
  }

  /// The generation of the manifest of which it has every file; nil: it lacks some.
  package var completeAt: LogIndex?
  /// The last merge that it has carried out, and what came of it.
  package var point = LogIndex(0)
  package var outcome = Outcome.made([])
  package var hasDamagedSegments = false

  package init() {}

  /// Whether its segments are sound and it has every file of the manifest, though it may not have heard yet that its last merge is finished.
  package func isCopy(of manifest: Manifest) -> Bool {
    guard !hasDamagedSegments else { return false }
    guard let completeAt else { return manifest.files.isEmpty }
    return manifest.files.isEmpty || completeAt >= manifest.generation
      || (point == manifest.generation && outcome == .made(Array(manifest.files.made(by: point))))
  }
}

extension MergePoint {
  /// The leader's decision, given the voters' reports; nil: it waits for more.
  ///
  /// - Parameters:
  ///   - reports: of the voters that answer.
  ///   - waitsForAll: whether to give those that are slower than the quorum time, which saves them fetching the files.
  package func verdict(on reports: [FileReport], quorum: Int, waitsForAll: Bool) -> MergeChange? {
    let outcomes = reports.filter { $0.point == index }.map(\.outcome)
    for case .made(let files) in outcomes where outcomes.count(where: { $0 == .made(files) }) >= quorum {
      let isAnyWorking = reports.contains { $0.point != index && $0.completeAt != nil }
      return waitsForAll && isAnyWorking ? nil : .finish(point: index, files)
    }
    return outcomes.count == reports.count && reports.count >= quorum ? .abandon : nil
  }
}
