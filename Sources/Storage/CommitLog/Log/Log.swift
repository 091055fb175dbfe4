package import LogFormat
package import NIOCore
package import ReplicatedState
import Synchronization

/// An append-only log in a directory: segments of batches, one writer at a time, any number of readers.
///
/// A batch is *accepted* when ``append(_:)`` returns and *flushed* when ``flush()`` does; readers see flushed batches only.
/// Calls that write do I/O under a lock of their own; readers take a lock for nanoseconds and do their I/O outside it.
package final class Log: Sendable {
  package let configuration: Configuration
  /// The findings from opening the log.
  package let recovery: RecoveryReport
  /// Up to where the log was committed when the disk was full, at least; nil: not known.
  package let committedWhenFull: LogIndex?
  /// The last result of ``front()``.
  let knownFront = Mutex<LogFront?>(nil)
  package let merged: MergedFiles
  let directory: Directory
  private let metadataSlot: Mutex<LogMetadata>
  private let writer: Mutex<LogState>
  private let voteFile: Mutex<VoteFile>
  private let published: Mutex<View>
  private let tail: Mutex<TailCache>
  private let appended = Atomic<UInt64>(0)
  private let isDirect = Atomic(false)
  let cache: SegmentCache
  /// By the first index of the segment.
  let notedDamage = Mutex<[LogIndex: LogError]>([:])

  /// Handed over by the writer, for ``saveState(forStartBefore:)``.
  let unsavedState = Mutex<(header: StoreHeader, state: DerivedState)?>(nil)

  /// A snapshot of the log for readers. Taken as a whole, used outside the lock.
  struct View {
    var segments: [Segment]
    var accepted: LogEnd
    var flushed: LogEnd
    /// The latest append time of any accepted batch.
    var maximumAppendTime: Timestamp
    /// The append time of the last accepted batch, if the last segment has one.
    var newestAppendTime: Timestamp?
    var failure: LogError?
    /// Grows whenever something is cut from the back: what was read meanwhile may be of before or after.
    var truncations = 0

    var start: LogEnd { segments[0].base }
  }

  /// Opens the log in a directory, or begins one there: both phases at once. See ``Opening``.
  package convenience init(
    directory path: String, configuration: Configuration = Configuration(),
    fileSystem: any FileSystem = DiskFileSystem(),
    isReplicated: @escaping (DerivedState.Configuration?) -> Bool = { _ in false }
  ) throws(LogError) {
    try self.init(
      Opening(directory: path, configuration: configuration, fileSystem: fileSystem, isReplicated: isReplicated))
  }

  /// Makes the changes that the opening has found necessary, and opens the log.
  package init(_ opening: Opening) throws(LogError) {
    let opened = try LogState.open(opening)
    configuration = opening.configuration
    directory = opened.state.directory
    recovery = opened.report
    committedWhenFull = opened.committed
    metadataSlot = Mutex(opened.metadata)
    published = Mutex(
      View(
        segments: opened.state.segments, accepted: opened.state.accepted, flushed: opened.state.flushed,
        maximumAppendTime: opened.state.derived.maximumAppendTime,
        newestAppendTime: opened.state.indexBuilder.newestAppendTime, failure: nil))
    tail = Mutex(TailCache(limit: configuration.tailCacheBytes, flushed: opened.state.flushed.nextIndex))
    cache = opened.state.cache
    writer = Mutex(opened.state)
    voteFile = Mutex(opened.vote)
    merged = opening.merged
    for error in opened.report.damagedSegments { noteDamage(error) }
    // A merge that turns out not to be committed has made files that are as good as those before.
    serveMergedFiles(of: derivedState)
  }

  package var metadata: LogMetadata { metadataSlot.withLock { $0 } }
  /// The directory.
  package var path: String { directory.path }

  /// While any work is overdue, background I/O does not yield to producers.
  package func note(_ work: BackgroundWork, isOverdue: Bool) {
    (directory.fileSystem as? DiskFileSystem)?.scheduler.note(work, isOverdue: isOverdue)
  }

  /// Reads tail under a lock, for the newest batches that are flushed.
  func cached(_ key: LogKey, maximumBytes: Int) -> [RecordBatch]? {
    tail.withLock { $0.read(key, maximumBytes: maximumBytes) }
  }

  func cached(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]? {
    tail.withLock { $0.read(partition, from: offset, maximumBytes: maximumBytes) }
  }

  func forgetCached(before index: LogIndex) { tail.withLock { $0.remove(before: index) } }

  /// The log's first index and offset, and the term before it.
  package var start: LogEnd { published.withLock { $0.start } }
  package var startOffset: Offset { start.nextOffset }
  package var acceptedEnd: LogEnd { published.withLock { $0.accepted } }
  package var flushedEnd: LogEnd { published.withLock { $0.flushed } }
  /// Where the log was flushed up to when it was opened, or since.
  package var flushed: Flushed { Flushed(end: flushedEnd) }
  /// The latest append time of all batches, and that of the last one.
  package var times: LogTail {
    published.withLock { view in
      let latest = view.maximumAppendTime
      return LogTail(
        term: view.flushed.lastTerm, newest: view.newestAppendTime, latest: latest == .distantPast ? nil : latest)
    }
  }
  package var segmentCount: Int { published.withLock { $0.segments.count } }
  /// Since the log was opened.
  package var appendedBytes: UInt64 { appended.load(ordering: .relaxed) }
  /// The total size of all segments and of the merged files on disk.
  package var localBytes: UInt64 {
    let segments = published.withLock { $0.segments }
    return segments.reduce(0) { $0 + $1.readableEnd.rawValue } + merged.localFiles.reduce(0) { $0 + $1.bytes }
  }
  /// Indexes of sealed segments that were missing or wrong, and were made anew from their stores.
  package var rebuiltIndexes: Int { cache.rebuilds.count }

  /// The state derived from all accepted batches.
  package var derivedState: DerivedState { writer.withLock { $0.derived } }

  /// Replaces the derived state by an equal one, so that both share their memory. Does nothing unless the log ends at `last`.
  func share(_ derived: DerivedState, asOf last: LogIndex) {
    writer.withLock { if $0.accepted.nextIndex == last.advanced(by: 1) { $0.derived = derived } }
  }

  /// Whether appends bypass the page cache. That takes less processor time, but a reader behind the tail cache then waits for the disk.
  package var writesDirectly: Bool {
    get { isDirect.load(ordering: .relaxed) }
    set { isDirect.store(newValue, ordering: .relaxed) }
  }

  /// Whether nothing can be written any more.
  package var hasFailed: Bool { published.withLock { $0.failure != nil } }

  func view() throws(LogError) -> View {
    let view = published.withLock { $0 }
    if let failure = view.failure { throw failure }
    return view
  }

  /// The view between two changes, when the files are what it says. Waits for a sync that is under way.
  func settledView() throws(LogError) -> View {
    try writer.withLock { (_) throws(LogError) in try view() }
  }

  /// Writes stamped batches, all of them or none, after the last one. They are neither durable nor readable yet.
  @discardableResult
  package func append(_ batches: [RecordBatch]) throws(LogError) -> Accepted {
    try change { (state) throws(LogError) in
      state.writesDirectly = writesDirectly
      let accepted = try state.append(batches)
      tail.withLock { $0.append(batches) }
      appended.add(UInt64(batches.reduce(0) { $0 + $1.byteCount }), ordering: .relaxed)
      if let unsaved = state.unsavedState.take() { unsavedState.withLock { $0 = unsaved } }
      return accepted
    }
  }

  /// Makes everything accepted durable, and readable.
  @discardableResult
  package func flush() throws(LogError) -> Flushed {
    try change { (state) throws(LogError) in try flush(&state) }
  }

  @discardableResult
  private func flush(_ state: inout LogState) throws(LogError) -> Flushed {
    let flushed = try state.flush()
    tail.withLock { $0.flush(before: flushed.end.nextIndex) }
    return flushed
  }

  /// Notes on the disk that everything flushed is, so that damage of it is never taken for a torn write. For when nothing is
  /// being written; a batch that follows a flush takes the note along.
  package func mark() {
    writer.withLock { $0.mark() }
  }

  /// Notes that the log has every committed entry that it may have lost; see ``RecoveryReport/isTailUnverified``. Blocks on the disk.
  package func noteVerifiedTail() {
    writer.withLock { state in if state.failure == nil { state.endMark?.noteVerifiedTail() } }
  }

  /// Removes the batch with that index and all after it, which another leader's log contradicts. Durable on return. When it
  /// throws and the log has not failed, nothing was removed.
  ///
  /// - Parameter isReplicated: other members have the entries before the index. If damage among those prevents the cut, the log
  ///   fails, and its next opening gives them up from the damage on.
  package func truncate(from index: LogIndex, isReplicated: Bool = false) throws(LogError) {
    try change { (state) throws(LogError) in
      let found: LogState.Cut?
      do throws(LogError) { found = try state.cut(from: index) } catch {
        noteDamage(error)
        if isReplicated { try state.leaveDamagedTail(error, cuttingFrom: index) }
        throw error
      }
      guard let cut = found else { return }
      try state.announce(cut)
      published.withLock { view in
        view.segments.removeLast(view.segments.count - cut.segments)
        view.accepted = cut.end
        if view.flushed.nextIndex > cut.end.nextIndex { view.flushed = cut.end }
        view.truncations += 1
      }
      tail.withLock { $0.truncate(from: index) }
      try state.failing { (state) throws(LogError) in try state.perform(cut) }
      tail.withLock { $0.flush(before: state.flushed.nextIndex) }
    }
  }

  /// Replaces the log by an empty one that starts there, with what followed from the batches before: all of that or none
  /// after a crash. Durable on return. When it throws and the log has not failed, nothing was changed.
  package func reset(to start: LogEnd, state reset: DerivedState) throws(LogError) {
    try change { (state) throws(LogError) in
      let intent = try state.announceReset(to: start, state: reset)
      try state.failing { (state) throws(LogError) in
        // The new checkpoint may be larger than all of the old log.
        try state.drawingOnReserve { (state) throws(LogError) in try state.perform(intent) }
      }
      published.withLock { $0.truncations += 1 }
      serveMergedFiles(of: reset)
      tail.withLock { tail in
        tail = TailCache(limit: configuration.tailCacheBytes, flushed: start.nextIndex)
      }
    }
  }

  /// Returns the log's start and the state derived from all batches before it.
  package func startState() throws(LogError) -> (start: LogEnd, state: DerivedState) {
    while true {
      let segment = try view().segments[0]
      // nil: it was removed meanwhile, and the log starts later now.
      guard let state = try notingDamage({ () throws(LogError) in try segment.open()?.store.checkpoint() }) else {
        continue
      }
      return (segment.base, state)
    }
  }

  /// The bytes that ``saveVote(_:)`` saved last; empty at first.
  package var vote: ByteBuffer { voteFile.withLock { $0.content } }

  /// Saves what must not be forgotten besides the log, up to ``VoteFile/maximumContentBytes``. Durable on return; when it throws the log has
  /// failed, for nobody knows what is saved.
  package func saveVote(_ vote: ByteBuffer) throws(LogError) {
    try change { (state) throws(LogError) in
      try state.checkUsable()
      do throws(LogError) {
        try state.drawingOnReserve { (_) throws(LogError) in
          try voteFile.withLock { (file) throws(LogError) in try file.save(vote) }
        }
      } catch {
        if case .noSpace = error {} else { state.failure = error }
        throw error
      }
    }
  }

  /// Notes up to where the log is committed, for a start on a disk that is full still. Needs no space.
  package func noteCommitted(_ index: LogIndex) {
    writer.withLock { $0.noteCommitted(index) }
  }

  /// Removes the segments whose records are all before the offset. What is not flushed stays; when all of the last segment is to
  /// go, another one is begun after it. On an error some may be gone: see `start`.
  /// - Parameter committed: what comes after that index may still be replaced, and stays; nil: all that is flushed is committed.
  /// - Returns: the start of the log now.
  @discardableResult
  package func removeSegments(
    before offset: Offset, committed: LogIndex? = nil
  ) throws(LogError) -> LogEnd {
    try change { (state) throws(LogError) in
      try state.checkUsable()
      let last = committed.map { min($0.advanced(by: 1), state.flushed.nextIndex) } ?? state.flushed.nextIndex
      let limit = RemovalLimit(offset: min(offset, state.flushed.nextOffset), index: last)
      try removeSealed(before: limit, &state)
      if state.flushed == state.accepted, limit.isReached(by: state.flushed) {
        // The others first: on a full disk they make space for the next one.
        try state.drawingOnReserve { (state) throws(LogError) in try state.sealLastSegment() }
        try removeSealed(before: limit, &state)
      }
      return state.segments[0].base
    }
  }

  /// A segment goes when it ends here or before.
  private struct RemovalLimit {
    var offset: Offset
    var index: LogIndex

    func isReached(by end: LogEnd) -> Bool { end.nextOffset <= offset && end.nextIndex <= index }
  }

  private func removeSealed(before limit: RemovalLimit, _ state: inout LogState) throws(LogError) {
    let reached = state.segments.dropFirst().prefix { limit.isReached(by: $0.base) }
    let first = reached.lastIndex { $0.hasOwnState(in: directory) } ?? 0
    for _ in 0..<first {
      let oldest = state.segments.removeFirst()
      published.withLock { $0.segments = state.segments }
      tail.withLock { $0.remove(before: state.segments[0].base.nextIndex) }
      // Going on after an error would remove later segments and leave a gap.
      try state.failing { (state) throws(LogError) in try state.remove(oldest) }
    }
  }

  /// Flushes, and begins another segment if the one at `base` takes the appends.
  func seal(segmentAt base: LogIndex) throws(LogError) {
    try change { (state) throws(LogError) in
      try flush(&state)
      guard state.lastSegment.base.nextIndex == base else { return }
      try state.drawingOnReserve { (state) throws(LogError) in try state.sealLastSegment() }
      state.showFlushed()
    }
  }

  /// Puts a repaired store in the place of a damaged one. Durable on return.
  ///
  /// - Parameter truncations: of the view by which it was made.
  func replace(_ old: Segment, by store: RepairedStore, truncations: Int) throws(LogError) {
    try change { (state) throws(LogError) in
      try flush(&state)
      guard try view().truncations == truncations, let position = state.segments.firstIndex(where: { $0 === old })
      else { throw .elsewhere(why: "the segment has changed during its repair") }
      try state.replaceSegment(at: position, by: store)
      published.withLock {
        $0.segments = state.segments
        $0.truncations += 1
      }
      tail.withLock { $0.remove(before: state.segments[0].base.nextIndex) }
      notedDamage.withLock { $0[old.base.nextIndex] = nil }
    }
  }

  /// Notes which cluster the log belongs to, once and for all.
  package func setClusterID(_ id: String) throws(LogError) {
    try changeMetadata { (metadata) throws(LogError) in
      try Self.check(clusterID: id)
      if let present = metadata.clusterID, present != id {
        throw .invalidConfiguration("the log belongs to cluster \(present) and cannot join \(id)")
      }
      metadata.clusterID = id
    }
  }

  /// Notes that the log leaves its cluster and begins another one with what it has. Durable on return: whatever becomes of the
  /// process, the log is of no use to the old one any more.
  package func beginCluster(_ id: String) throws(LogError) {
    try changeMetadata { (metadata) throws(LogError) in
      try Self.check(clusterID: id)
      metadata.clusterID = id
      metadata.isBeginningCluster = true
    }
  }

  /// The cluster's first configuration is in the log.
  package func clusterHasBegun() throws(LogError) {
    try changeMetadata { $0.isBeginningCluster = false }
  }

  private static func check(clusterID id: String) throws(LogError) {
    guard !id.isEmpty, id.utf8.count <= LogMetadata.maximumClusterIDBytes else {
      throw .invalidConfiguration(
        "a cluster ID must have 1 to \(LogMetadata.maximumClusterIDBytes) bytes, not \(id.utf8.count)")
    }
  }

  /// All of it or nothing.
  private func changeMetadata(_ body: (inout LogMetadata) throws(LogError) -> Void) throws(LogError) {
    try change { (state) throws(LogError) in
      try state.checkUsable()
      let present = metadataSlot.withLock { $0 }
      var metadata = present
      try body(&metadata)
      guard metadata != present else { return }
      do throws(LogError) {
        _ = try directory.create(LogMetadata.name, content: [metadata.encoded()])
      } catch {
        if case .syncFailed = error { state.failure = error }
        throw error
      }
      metadataSlot.withLock { [metadata] in $0 = metadata }
    }
  }

  /// Whether the disk takes that many bytes more, and what the log keeps in reserve: tried with a file that is removed again.
  package func hasSpace(for bytes: Int) -> Bool {
    // Removed when the log is opened, should the process end in between.
    let name = "room" + Directory.temporarySuffix
    defer { do throws(LogError) { try directory.remove(name) } catch {} }
    do throws(LogError) {
      try change { (state) throws(LogError) in try state.fillReserve() }
      try directory.open(name, .created).allocate(from: 0, to: UInt64(bytes))
      return true
    } catch {
      return false
    }
  }

  /// Flushes and closes. A log that failed is closed as it is.
  package func close() throws(LogError) {
    try change { (state) throws(LogError) in
      guard state.failure != .closed else { return }
      try state.close()
    }
  }

  /// Runs one change after the other and publishes where each left the log.
  private func change<Result: Sendable>(
    _ body: (inout LogState) throws(LogError) -> Result
  ) throws(LogError) -> Result {
    try writer.withLock { (state) throws(LogError) in
      defer {
        published.withLock { view in
          view.segments = state.segments
          view.accepted = state.accepted
          view.flushed = state.flushed
          view.maximumAppendTime = state.derived.maximumAppendTime
          view.newestAppendTime = state.indexBuilder.newestAppendTime
          view.failure = state.failure
        }
      }
      return try body(&state)
    }
  }
}
