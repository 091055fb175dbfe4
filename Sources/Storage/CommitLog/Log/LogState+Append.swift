import LogFormat
import NIOCore
import ReplicatedState

extension LogState {
  /// Writes all of the batches or none.
  mutating func append(_ batches: [RecordBatch]) throws(LogError) -> Accepted {
    try checkUsable()
    try validate(batches)
    if batches.contains(where: { $0.kind == .records }) {
      try fillReserve()
      try beginFormat(of: batches)
      return try appendOrRevert(batches)
    }
    return try drawingOnReserve { (state) throws(LogError) in
      try state.beginFormat(of: batches)
      return try state.appendOrRevert(batches)
    }
  }

  /// Begins a segment for entries that the format of the last one does not have.
  private mutating func beginFormat(of batches: [RecordBatch]) throws(LogError) {
    let present = active.store.header.format
    guard present < StoreFormat(.newest) else { return }
    let format = batches.reduce(present) { max($0, $1.storeFormat) }
    guard format > present else { return }
    if accepted.nextIndex > lastSegment.base.nextIndex {
      try rollOrRevert(to: format)
    } else {
      // An empty one is replaced: no two have the same name.
      try replaceLastSegment(by: format)
    }
  }

  private mutating func replaceLastSegment(by format: StoreFormat) throws(LogError) {
    let header = active.store.header
    var isReplaced = false
    let files: OpenSegment
    do throws(LogError) {
      let store = try Store.create(
        in: directory, base: header.base, incarnation: incarnation, previous: header.previous, state: derived,
        format: format)
      isReplaced = true
      files = try Self.indexed(store, in: directory, configuration)
    } catch {
      // The file that is open has lost its name, or may have, and whatever is written to it would go with it.
      if isReplaced { failure = error } else if case .syncFailed = error { failure = error }
      throw error
    }
    cache.forget(lastSegment)
    segments.removeLast()
    segments.append(
      Segment(active: files, in: directory, readableEnd: files.store.firstPosition, rebuilds: cache.rebuilds))
    start(files)
  }

  private mutating func appendOrRevert(_ batches: [RecordBatch]) throws(LogError) -> Accepted {
    var before = self
    // Held twice, it would be copied as a whole by the first batch that changes it.
    before.derived = DerivedState()
    do throws(LogError) {
      try write(batches)
    } catch {
      if case .syncFailed = error { failure = error } else { revert(to: before) }
      throw failure ?? error
    }
    return Accepted(end: accepted)
  }

  private func validate(_ batches: [RecordBatch]) throws(LogError) {
    var end = accepted
    for batch in batches {
      guard end.isContinued(by: batch) else {
        throw .notContiguous(expected: end, index: batch.index, baseOffset: batch.baseOffset, term: batch.term)
      }
      let limit = configuration.maximumBatchBytes(of: batch.kind)
      guard batch.byteCount <= limit else { throw .batchTooLarge(bytes: batch.byteCount, limit: limit) }
      end = end.after(batch)
    }
  }

  private mutating func write(_ batches: [RecordBatch]) throws(LogError) {
    var rest = batches[...]
    while !rest.isEmpty {
      let run = fitting(rest)
      if run.batches.isEmpty {
        try roll(to: active.store.header.format)
      } else {
        try write(run)
        rest = rest.dropFirst(run.batches.count)
      }
    }
  }

  /// Batches for one segment, with what its index gets.
  private struct Run {
    var batches: ArraySlice<RecordBatch> = []
    var entries: [IndexEntry] = []
    var indexBuilder: IndexBuilder
    var end: FilePosition
  }

  /// The longest prefix that the last segment has space for.
  private func fitting(_ batches: ArraySlice<RecordBatch>) -> Run {
    let limit = largestStore - UInt64(SyncMark.bytes)
    let freeEntries = active.index.freeEntries
    // No batch is too large for an empty segment.
    let isEmpty = accepted.nextIndex == lastSegment.base.nextIndex
    var run = Run(indexBuilder: indexBuilder, end: owesMark ? end.advanced(by: SyncMark.bytes) : end)
    for batch in batches {
      var builder = run.indexBuilder
      let entry = builder.entry(for: batch, at: run.end)
      let next = run.end.advanced(by: batch.byteCount)
      let fits = (next.rawValue <= limit && !batch.beginsSegment) || (isEmpty && run.batches.isEmpty)
      guard fits, entry == nil || run.entries.count < freeEntries else { break }
      if let entry { run.entries.append(entry) }
      run.batches = batches.prefix(run.batches.count + 1)
      run.indexBuilder = builder
      run.end = next
    }
    return run
  }

  /// The length that the last store does not grow past, but for a single batch that is larger. A checkpoint does not count.
  private var largestStore: UInt64 {
    min(UInt64(configuration.maximumStoreBytes) + UInt64(active.store.header.checkpointBytes), UInt64(UInt32.max))
  }

  private mutating func write(_ run: Run) throws(LogError) {
    try allocate(to: run.end.advanced(by: SyncMark.bytes))
    // The mark of the last sync goes with the batches after it: true before they are written, and no call of its own.
    var buffers: [ByteBuffer] = []
    buffers.reserveCapacity(run.batches.count + 1)
    if owesMark { buffers.append(active.store.mark(at: end)) }
    for batch in run.batches { buffers.append(batch.buffer) }
    let zeroedEnd = zeroedEnd(ahead: run)
    try extend(by: buffers, to: run.end, zeroingTo: zeroedEnd)
    wrote(to: zeroedEnd)
    for entry in run.entries where !active.index.append(entry) {
      preconditionFailure("\(active.store.file.path): its index is too full for \(entry), though the run fitted")
    }
    addLocations(of: run)
    indexBuilder = run.indexBuilder
    owesMark = false
    for batch in run.batches {
      accepted = accepted.after(batch)
      derived.apply(batch)
    }
  }

  /// Writes at the end of the last store, and moves the end.
  private mutating func extend(
    by buffers: [ByteBuffer], to next: FilePosition, zeroingTo zeroedEnd: FilePosition
  ) throws(LogError) {
    let (file, blockBytes) = (active.store.file, configuration.blockBytes)
    // The zeros that fill the last block must not make the file longer.
    guard writesDirectly, next.advanced(by: blockBytes) <= allocated else {
      try file.write(buffers, at: end.rawValue)
      try writeZeros(from: next, to: zeroedEnd)
      end = next
      return
    }
    var appender =
      if let directAppender { directAppender } else { try DirectAppender(file, end: end, blockBytes: blockBytes) }
    try appender.append(buffers, zeroingTo: zeroedEnd)
    end = next
    directAppender = appender
  }

  private func addLocations(of run: Run) {
    var locations: [StoredBatch] = []
    var position = FilePosition(run.end.rawValue - run.batches.reduce(0) { $0 + UInt64($1.byteCount) })
    locations.reserveCapacity(run.batches.reduce(0) { $0 + max(1, $1.topicPartCount) })
    for entry in run.batches {
      entry.forEachStoredBatch(at: position) { locations.append($0) }
      position = position.advanced(by: entry.byteCount)
    }
    if !locations.isEmpty { active.partitions.append(locations) }
  }

  /// Where zeros that are written behind a small run end, over the zeros that are read there anyway.
  ///
  /// A block that was reserved and never written is one by its metadata, which its first sync has to journal: two more threads
  /// of the kernel to wait for, and with ext4 nearly twice the time. So a small write now and then takes a stretch of blocks
  /// along, into which those after it are written. A large one pays for its metadata less than it would for writing twice.
  private func zeroedEnd(ahead run: Run) -> FilePosition {
    let length = UInt64(configuration.zeroedAheadBytes)
    let next = run.end.advanced(by: SyncMark.bytes)
    guard next > written, run.end.rawValue - end.rawValue <= length / Self.smallWritesAhead else { return run.end }
    let stretch = min(length, max(run.end.rawValue, UInt64(Self.leastZeroedBytes)))
    return FilePosition(min(run.end.rawValue + stretch, allocated.rawValue))
  }

  /// The stretch grows with the segment from this size, because a segment that is ended by time may get only a few records.
  static let leastZeroedBytes = 64 << 10

  /// A write is small when as many of its size fit the stretch that is zeroed ahead. So a batch of 64 KiB is, with what it has
  /// beside its records: it begins and ends within blocks, and into new ones takes a fifth longer than whole blocks would.
  private static let smallWritesAhead: UInt64 = 6

  /// In short writes, for a long one makes large folios, and to the kernel a process that changes a byte of a folio has written
  /// all of it.
  private func writeZeros(from start: FilePosition, to end: FilePosition) throws(LogError) {
    let step = UInt64(Self.zeros.readableBytes)
    var position = start.rawValue
    while position < end.rawValue {
      let next = min(end.rawValue, (position / step + 1) * step)
      var zeros = Self.zeros
      zeros.moveWriterIndex(to: Int(next - position))
      try active.store.file.write([zeros], at: position)
      position = next
    }
  }

  /// Few enough to stay in a processor's cache.
  static let zeros = ByteBuffer(repeating: 0, count: 64 << 10)

  /// Reserves blocks ahead; only as many as needed when the disk has no more, or little.
  private mutating func allocate(to needed: FilePosition) throws(LogError) {
    guard needed > allocated else { return }
    let file = active.store.file
    let isAmple = reservedBytes == configuration.reserveBytes
    let ahead =
      isAmple
      ? max(needed.rawValue, min(allocated.rawValue + UInt64(configuration.preallocationBytes), largestStore))
      : needed.rawValue
    do throws(LogError) {
      try file.allocate(from: allocated.rawValue, to: ahead)
      allocated = FilePosition(ahead)
    } catch {
      guard case .noSpace = error, ahead > needed.rawValue else { throw error }
      try file.allocate(from: allocated.rawValue, to: needed.rawValue)
      allocated = needed
    }
  }

  /// Ends the last segment, all of which is flushed, when it has a batch. On an error the log is as it was.
  mutating func sealLastSegment() throws(LogError) {
    guard accepted.nextIndex > lastSegment.base.nextIndex else { return }
    try rollOrRevert(to: active.store.header.format)
  }

  private mutating func rollOrRevert(to format: StoreFormat) throws(LogError) {
    let before = self
    do throws(LogError) {
      try roll(to: format)
    } catch {
      if case .syncFailed = error { failure = error } else { revert(to: before) }
      throw failure ?? error
    }
  }

  /// Seals the last segment and starts another. The old one is synced at its exact length before the new one appears: a
  /// segment with a successor is whole.
  private mutating func roll(to format: StoreFormat) throws(LogError) {
    let sealed = lastSegment
    try active.store.file.truncate(to: end.rawValue)
    allocated = end
    try active.store.file.sync()
    try active.index.seal()
    if active.store.header.format >= .topics {
      try active.partitions.seal(in: directory, header: active.store.header)
    }
    guard let bytes = UInt32(exactly: end.rawValue) else {
      preconditionFailure("\(active.store.file.path) has \(end) bytes, more than the largest store")
    }
    let files = try Self.createSegment(
      in: directory, configuration, incarnation, base: accepted,
      previous: StoreHeader.SealedSegment(base: sealed.base.nextIndex, bytes: bytes), state: derived, format: format,
      omitsLargeTables: omitsLargeTables)
    if sealed.header.format >= .topics {
      active.partitions.saveTimes(
        of: TimeIndex.Owner(segment: sealed.header, before: files.store.header), in: directory)
    }
    sealedSinceFlush.append((sealed, end))
    cache.used(sealed)
    segments.append(
      Segment(active: files, in: directory, readableEnd: files.store.firstPosition, rebuilds: cache.rebuilds))
    start(files)
    if needsStateFile { unsavedState = (files.store.header, derived) }
  }

  mutating func start(_ files: OpenSegment) {
    active = files
    end = files.store.firstPosition
    allocated = end
    owesMark = false
    indexBuilder = IndexBuilder(base: files.base)
  }

  static func createSegment(
    in directory: Directory, _ configuration: Log.Configuration, _ incarnation: LogIncarnation, base: LogEnd,
    previous: StoreHeader.SealedSegment?, state: DerivedState, format: StoreFormat? = nil,
    omitsLargeTables: Bool = false
  ) throws(LogError) -> OpenSegment {
    let store = try Store.create(
      in: directory, base: base, incarnation: incarnation, previous: previous, state: state,
      format: format ?? StoreFormat(state.clusterVersion), omitsLargeTables: omitsLargeTables)
    return try indexed(store, in: directory, configuration)
  }

  static func indexed(
    _ store: Store, in directory: Directory, _ configuration: Log.Configuration
  ) throws(LogError) -> OpenSegment {
    // The next segment may be what a full disk needs to be rid of this one.
    let index = try Index.createOrHold(
      in: directory, header: store.header, entries: [], maximumBytes: configuration.maximumIndexBytes)
    return OpenSegment(store: store, index: index, partitions: PartitionIndex())
  }

  /// Undoes an append that failed half-way, so that nothing of it can be read or comes back when the log is opened.
  ///
  /// It needs no ``CutIntent``: the only mark in what is cut off is the one at its very front, which is where zeros would begin,
  /// so that whatever a crash leaves of it is an unfinished write. A mark comes behind a batch only after a flush.
  private mutating func revert(to before: LogState) {
    do throws(LogError) {
      try removeUnfinishedSegment()
      for segment in segments[before.segments.count...].reversed() { try remove(segment) }
      self = before
      cache.forget(lastSegment)
      // Synced, for what was written may have reached the disk, with a segment that was sealed or by itself.
      try active.store.cut(at: end)
      allocated = end
      active.index.truncate(from: end)
      active.partitions.truncate(from: end, logEnd: accepted.nextOffset)
      derived = try Replay.state(of: active.store, at: end)
    } catch {
      failure = error
    }
  }

  /// Removes what was made of a next segment. It remembers the length of the one before it, which must not change before it
  /// is gone.
  private func removeUnfinishedSegment() throws(LogError) {
    let name = Store.name(accepted.nextIndex)
    guard accepted.nextIndex != lastSegment.base.nextIndex, directory.has(name) else { return }
    try directory.remove(name)
    try directory.sync()
  }

  /// Removes a segment at either end of the log.
  func remove(_ segment: Segment) throws(LogError) {
    segment.retire()
    cache.forget(segment)
    try Store.removeFiles(base: segment.base.nextIndex, in: directory)
  }

  /// Syncs everything accepted and shows it to readers.
  mutating func flush() throws(LogError) -> Flushed {
    try checkUsable()
    guard flushed != accepted else { return Flushed(end: flushed) }
    try failing { (state) throws(LogError) in try state.active.store.file.sync() }
    showFlushed()
    return Flushed(end: flushed)
  }

  /// Everything accepted has been synced.
  mutating func showFlushed() {
    for (segment, end) in sealedSinceFlush { segment.readableEnd = end }
    sealedSinceFlush = []
    lastSegment.readableEnd = end
    flushed = accepted
    endMark?.advance(to: flushed)
    owesMark = end > active.store.firstPosition
  }

  /// Writes the mark of the last sync, when no batch has taken it along: it reaches the disk in the kernel's own time, or with
  /// the next sync. That it fails is no failure of the log, whose data is safe.
  mutating func mark() {
    let next = end.advanced(by: SyncMark.bytes)
    guard failure == nil, owesMark, flushed == accepted else { return }
    do throws(LogError) {
      try extend(by: [active.store.mark(at: end)], to: next, zeroingTo: next)
      // A log that was opened and got no batch since has no space reserved behind its last one.
      allocated = max(allocated, next)
      owesMark = false
    } catch {}
  }

  /// Flushes, and syncs the mark as well, so that damage while the log is closed is never taken for a torn write.
  mutating func close() throws(LogError) {
    if failure == nil {
      _ = try flush()
      mark()
      try failing { (state) throws(LogError) in
        try state.active.store.file.sync()
        try state.endMark?.close()
      }
    }
    failure = .closed
    lock = nil
    reservedInodes = []
    directAppender = nil
  }
}
