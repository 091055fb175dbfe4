import Basics
package import CommitLog
package import LogFormat
import NIOCore
package import NIOPosix
import ReplicatedState
import Synchronization

/// Copies a log into its cluster's archive, continuing what earlier leaders have left there if that is this log's history.
///
/// One task may upload entries and one may store files while another does all the rest, since a base may take hours.
package final class Archiver: Sendable {
  package struct Limits: Sendable {
    /// The size limit for the new entries in a piece: S3 takes this much in one request.
    package var pieceBytes = 8 << 20
    /// Requests at a time. Times `pieceBytes`, this bounds what uploads hold in memory.
    package var width = 4
    /// Merged files that are held open for a base, well below the usual limit of 1,024 descriptors.
    package var openFiles = 32
    /// Shortens the times between bases and between collections; nil: removed records have no deadline.
    package var erasure: ErasureSchedule?

    package init() {}
  }

  package struct Progress: Sendable {
    /// The newest moment that can be restored.
    package var until: Timestamp?
    /// Whether a restore gets as far as the newest piece.
    package var isWhole: Bool
    package var bytes: UInt64
    package var objects: Int
  }

  struct State {
    var index: ArchiveIndex
    /// Objects that may be listed, but are of no use.
    var unusable: Set<String> = []
    /// The archive's last entry, with which the next piece begins even if the log has removed it.
    var link: RecordBatch?
    /// Its files are uploaded. It waits for its entries, so that comparing the pieces with a log also vouches for the bases.
    var pendingBase: (base: ArchiveIndex.Base, contents: BaseContents)?
    /// The newest base that was read or written, and those of its files that are not stored.
    var newestBase: (name: String, files: [MergedFile])?
    /// Keys that this node has begun to write or delete, and may find in a listing although the index lacks them.
    var unanswered: Set<String> = []
    var needsBase = false
    var erasure = BaseErasure()
    var checksSinceListing = 0
    /// Every stored file was found in the last listing.
    var listsStoredFiles = false
    var scrub: ScrubCursor?
    /// The keys of the markers that this node has written.
    var markers: [Term: String] = [:]
  }

  /// An outage of any length adds no more keys to ``State/unanswered``. Its first requests are the ones that may have had an effect.
  private static let maximumUnanswered = 4096

  package let cluster: String
  let log: Log
  let store: any ObjectStore
  private let keptFor: Mutex<Duration>
  let threads: NIOThreadPool?
  let limits: Limits
  let committedEnd: @Sendable () async throws -> LogIndex
  let report: @Sendable (ArchiveFinding) -> Void
  let state: Mutex<State>
  /// The cluster's other folders, and the earliest moment that each has.
  let otherFolders = Mutex<[ArchiveFolder: Timestamp]>([:])
  /// The files that are being uploaded, and the tasks that need the same ones.
  let uploads = Mutex<[MergedFile: [CheckedContinuation<Void, Never>]]>([:])

  /// Lists the archive, and chooses the folder that has this log's history.
  ///
  /// - Parameters:
  ///   - retention: how far back every moment can be restored.
  ///   - threads: for what blocks on the disk; nil: the caller may block.
  ///   - committedEnd: behind all that was committed before the call. It is called after a listing, so that no other leader's
  ///     upload can be beyond it.
  package init(
    _ log: Log, cluster: String, store: any ObjectStore, retention: Duration, threads: NIOThreadPool?,
    limits: Limits = Limits(), committedEnd: @escaping @Sendable () async throws -> LogIndex,
    report: @escaping @Sendable (ArchiveFinding) -> Void
  ) async throws {
    (self.log, self.cluster, self.store, self.threads) = (log, cluster, store, threads)
    keptFor = Mutex(retention)
    (self.limits, self.committedEnd, self.report) = (limits, committedEnd, report)
    state = Mutex(State(index: ArchiveIndex(cluster: cluster, listing: [:])))
    let listing = try await store.list(cluster)
    try await chooseFolder(in: listing)
    for other in ArchiveFolder.all(of: cluster, in: listing) where other != folder {
      noteOtherFolder(ArchiveIndex(cluster: other.name, listing: listing))
    }
    if let hole = index.holeAfterNewestBase { report(.hole(hole)) }
    try await checkNewestBase()
  }

  var retention: Duration { keptFor.withLock { $0 } }

  /// Changes how far back every moment can be restored.
  package func keep(for retention: Duration) { keptFor.withLock { $0 = retention } }

  package var index: ArchiveIndex { state.withLock { $0.index } }

  package var folder: ArchiveFolder { state.withLock { $0.index.folder } }

  /// Files wait for this, since only a piece proves to the next leader whose folder it is.
  package var hasPieces: Bool { state.withLock { !$0.index.runs.isEmpty } }

  /// The first entry of the log that the archive lacks.
  package var wantedFrom: LogIndex { state.withLock { $0.index.gap(from: log.start.nextIndex).lowerBound } }

  package var progress: Progress {
    state.withLock {
      Progress(
        until: $0.index.restorableUntil, isWhole: $0.index.isWhole, bytes: $0.index.bytes, objects: $0.index.objectCount
      )
    }
  }

  /// Changes nothing if a new period has begun since the caller learned the folder.
  func update(_ folder: ArchiveFolder, _ change: (inout State) -> Void) {
    state.withLock { if $0.index.folder == folder { change(&$0) } }
  }

  /// Uploads the next few pieces, or says that there are none if that is due.
  ///
  /// - Parameter end: behind committed entries that include all that was acknowledged before `time`.
  /// - Returns: whether the archive now has all these entries.
  package func uploadEntries(before end: LogIndex, asOf time: Timestamp) async throws -> Bool {
    let (folder, start) = (folder, log.start.nextIndex)
    let gap = state.withLock { $0.index.gap(from: start) }
    guard gap.lowerBound < end else {
      try await uploadPendingBase(to: folder)
      if state.withLock({ $0.index.needsEmptyPiece(time) }) {
        try await put(ArchiveIndex.Piece(entries: end..<end, until: time), [], to: folder)
      }
      return true
    }
    // One entry more, which links the last piece to the one behind the gap.
    let limit = gap.upperBound < end ? gap.upperBound.advanced(by: 1) : end
    let parts = try await read(gap.lowerBound..<limit, start: start)
    let (reached, previousEnd) = state.withLock { state in
      let index = state.index
      let isContinued = index.bases.last.map { index.gap(from: $0.entries.lowerBound).lowerBound >= gap.lowerBound }
      return (
        isContinued == true ? index.restorableUntil : nil,
        index.runs.last { !$0.entries.isEmpty && $0.entries.lowerBound <= gap.lowerBound }?.entries.upperBound
      )
    }
    let plan = UploadPlan(
      parts.map {
        UploadPlan.Part(
          entries: $0[0].index..<$0[0].index.advanced(by: $0.count), lastAppendTime: $0[$0.count - 1].appendTime)
      }, end: end, time: time, reached: reached)
    _ = try await Array(zip(plan.together, parts)).map(width: limits.width) {
      try await self.put($0.0, $0.1, to: folder)
    }
    if let previousEnd, previousEnd < start { report(.gap(previousEnd..<start)) }
    update(folder) { $0.link = parts[plan.together.count - 1].last?.detached() }
    if let piece = plan.afterwards { try await put(piece, [], to: folder) }
    try await uploadPendingBase(to: folder)
    return wantedFrom >= end
  }

  /// The first of these entries, cut into pieces. There is at least one, and each begins with the entry before its new ones.
  private func read(_ wanted: Range<LogIndex>, start: LogIndex) async throws -> [[RecordBatch]] {
    let known = state.withLock { $0.link }.flatMap { $0.index.advanced(by: 1) == wanted.lowerBound ? $0 : nil }
    return try await threads.run { [log, limits] in
      var (parts, next, link) = ([[RecordBatch]](), wanted.lowerBound, known)
      if link == nil, next > start { link = try log.read(from: LogIndex(next.rawValue - 1), maximumBytes: 1).first }
      while next < wanted.upperBound, parts.count < limits.width {
        let entries = try log.read(from: next, maximumBytes: limits.pieceBytes).prefix { $0.index < wanted.upperBound }
        guard let last = entries.last else { throw ArchiveError("the log does not have entry \(next)") }
        parts.append((link.map { [$0] } ?? []) + entries)
        (next, link) = (last.index.advanced(by: 1), last)
      }
      return parts
    }
  }

  func put(_ piece: ArchiveIndex.Piece, _ entries: [RecordBatch], to folder: ArchiveFolder) async throws {
    if let term = entries.last?.term { try await mark(term, in: folder) }
    let key = folder.key(piece.name)
    let content = ArchiveObject.encoded(key) { for entry in entries { $0.writeImmutableBuffer(entry.buffer) } }
    update(folder) { if $0.unanswered.count < Self.maximumUnanswered { $0.unanswered.insert(key) } }
    try await store.put(key, content)
    var stored = piece
    stored.bytes = UInt64(content.readableBytes)
    update(folder) {
      $0.index.add(stored)
      $0.unusable.remove(key)
      $0.unanswered.remove(key)
    }
  }
}
