import LogFormat
import ReplicatedState

extension LogState {
  /// The part of the log that remains after its tail is truncated.
  struct Cut {
    /// Number of segments that stay; the last of them is cut.
    let segments: Int
    let position: FilePosition
    let end: LogEnd
    /// As of `end`.
    let derived: DerivedState
    /// For the index of what stays.
    let entries: [IndexEntry]
    let indexBuilder: IndexBuilder
    let locations: BatchLocations
    let store: Store
  }

  /// Reads where the cut is to be. nil when there is nothing to cut.
  func cut(from index: LogIndex) throws(LogError) -> Cut? {
    try checkUsable()
    let start = segments[0].base.nextIndex
    guard index >= start, index <= accepted.nextIndex else {
      throw .indexOutOfRange(requested: index, start: start, end: accepted.nextIndex)
    }
    guard index < accepted.nextIndex, let last = segmentToCut(at: index) else { return nil }
    guard let files = last == segments.count - 1 ? active : try segments[last].open() else {
      preconditionFailure("the segment at \(segments[last].base) is in the log and was removed")
    }
    let store = files.store
    let limit = last == segments.count - 1 ? end : FilePosition(try store.file.size())
    // From the segment's start, for its checkpoint is the last state at hand.
    var replay = try Replay(of: store, to: limit)
    while replay.end.nextIndex < index {
      guard case .batch = try replay.next() else {
        throw store.damaged(at: replay.position, "no batch with index \(replay.end.nextIndex)")
      }
    }
    return Cut(
      segments: last + 1, position: replay.position, end: replay.end, derived: replay.derived, entries: replay.entries,
      indexBuilder: replay.indexBuilder, locations: replay.locations, store: store)
  }

  /// The segment that is the last one after a cut: the one that holds the index. Where a segment was begun for a new format it goes with
  /// its first entry, for the entry that asked for the format is the one that is cut off.
  private func segmentToCut(at index: LogIndex) -> Int? {
    guard let last = segments.lastIndex(where: { $0.base.nextIndex <= index }) else { return nil }
    let beginsFormat = last > 0 && segments[last - 1].header.format != segments[last].header.format
    return beginsFormat && segments[last].base.nextIndex == index ? last - 1 : last
  }

  /// Makes the damaged segment the last one and fails, so that the next opening finds a ``DamagedTail``. Does nothing for other errors.
  ///
  /// A repair cannot be relied on here: it needs every entry of the segment, and no member has those that are to be cut.
  mutating func leaveDamagedTail(_ error: LogError, cuttingFrom index: LogIndex) throws(LogError) {
    guard failure == nil, case .damaged(_, let position, _) = error, let last = segmentToCut(at: index),
      position >= segments[last].header.firstPosition, let endMark
    else { return }
    try failing { (state) throws(LogError) in
      // The node must go on voting as if it had all that it acknowledged.
      try endMark.persist()
      while state.segments.count > last + 1 { try state.remove(state.segments.removeLast()) }
    }
    failure = error
  }

  /// Notes the cut on the disk. When that is refused, as by a full disk, the log is as it was and goes on: its records can be
  /// read still, and the cut be tried again, which is better than a process that ends and meets the same disk.
  mutating func announce(_ cut: Cut) throws(LogError) {
    // Whoever finds the note relies on everything before the cut.
    if flushed != accepted, cut.segments == segments.count {
      try failing { (state) throws(LogError) in try state.active.store.file.sync() }
    }
    try lowerEndMark(to: cut.end)
    let note = CutIntent(incarnation: incarnation, base: cut.store.header.base.nextIndex, position: cut.position)
    try drawingOnReserve { (state) throws(LogError) in try state.announce(note) }
  }

  /// When the write is refused, the log is as it was and goes on: either mark is true of it.
  private mutating func lowerEndMark(to end: LogEnd) throws(LogError) {
    do throws(LogError) {
      try drawingOnReserve { (state) throws(LogError) in try state.endMark?.lower(to: end) }
    } catch {
      if case .syncFailed = error { failure = error }
      throw error
    }
  }

  /// Cuts the files, the newest first, as the note says. After a crash in the middle the next opening does it again.
  mutating func perform(_ cut: Cut) throws(LogError) {
    while segments.count > cut.segments {
      try remove(lastSegment)
      segments.removeLast()
    }
    // A mark at the cut would be true no longer once something else follows it, so the cut is before it.
    try cut.store.cut(at: cut.position)
    try CutIntent.remove(in: directory)
    let index = try Index.createOrHold(
      in: directory, header: cut.store.header, entries: cut.entries, maximumBytes: configuration.maximumIndexBytes)
    active = OpenSegment(store: cut.store, index: index, partitions: PartitionIndex(cut.locations))
    lastSegment.replaceFiles(active)
    cache.forget(lastSegment)
    indexBuilder = cut.indexBuilder
    derived = cut.derived
    end = cut.position
    allocated = cut.position
    accepted = cut.end
    // The remaining batches were synced just now, or when their segment was sealed. Segments that were removed have no
    // readers any more.
    showFlushed()
  }
}

extension LogState {
  /// Notes on the disk that the log is to be replaced.
  mutating func announceReset(to start: LogEnd, state: DerivedState) throws(LogError) -> ResetIntent {
    try checkUsable()
    try lowerEndMark(to: start)
    let intent = ResetIntent(incarnation: incarnation, start: start, state: state)
    try drawingOnReserve { (state) throws(LogError) in try state.announce(intent) }
    return intent
  }

  /// Replaces the log by an empty one. After a crash in the middle the next opening does it again.
  mutating func perform(_ reset: ResetIntent) throws(LogError) {
    for segment in segments {
      segment.retire()
      cache.forget(segment)
    }
    let files: OpenSegment
    do throws(LogError) { files = try reset.perform(in: directory, configuration) } catch {
      guard case .noSpace = error else { throw error }
      // The last store has lost its name, but keeps its blocks while it is open.
      try active.store.file.truncate(to: 0)
      files = try reset.perform(in: directory, configuration)
    }
    segments = [
      Segment(active: files, in: directory, readableEnd: files.store.firstPosition, rebuilds: cache.rebuilds)
    ]
    sealedSinceFlush = []
    start(files)
    derived = reset.state
    accepted = reset.start
    showFlushed()
  }
}
