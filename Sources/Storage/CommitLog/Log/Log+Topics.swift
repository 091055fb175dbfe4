package import LogFormat
import NIOCore
import PlantedFaults
import ReplicatedState

/// Reading one partition of the many that share the log.
extension Log {
  /// Batches of a partition from the one that holds `offset` on: as many as fit in `maximumBytes`, but one at least. Fewer than there are
  /// at the end of a segment or a block. None when nothing flushed holds the offset. Where compaction has removed it, they begin later.
  package func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) throws(LogError) -> [TopicBatch] {
    try withCatalog { (catalog) throws(LogError) in
      try read(partition, from: offset, maximumBytes: maximumBytes, in: catalog)
    }
  }

  func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog
  ) throws(LogError) -> [TopicBatch] {
    if let (found, end) = try readMerged(partition, from: offset, maximumBytes: maximumBytes, in: catalog) {
      if found.isEmpty {
        // Clients of Kafka's old formats get past a hole only by a record behind it.
        return [TopicBatch(emptyBefore: end)]
          + ((try? read(partition, from: end, maximumBytes: maximumBytes, in: catalog)) ?? [])
      }
      return found.compactMap { if case .topic(let batch) = $0 { batch } else { nil } }
    }
    // In place of a missing file, the segments would give records that a tombstone has deleted, and the file may lack that tombstone.
    if !catalog.missing.isEmpty, let mark = catalog.progress.marks[partition], offset < mark.offset {
      throw .notFetchedYet
    }
    while true {
      let view = try self.view()
      if let batches = readCached(partition, from: offset, maximumBytes: maximumBytes) { return batches }
      var outcome: Result<[TopicBatch]?, LogError>
      do throws(LogError) { outcome = .success(try collect(partition, offset, maximumBytes, in: view)) } catch {
        outcome = .failure(error)
      }
      // As for all reads: what was cut or removed meanwhile is looked for again.
      if try self.view().truncations != view.truncations { continue }
      if let batches = try outcome.get() { return batches }
    }
  }

  /// The same without a system call, for an event loop: nil when the place is no longer, or not yet, in memory.
  package func readCached(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]? {
    cached(partition, from: offset, maximumBytes: maximumBytes)
  }

  /// nil: a segment was removed meanwhile.
  private func collect(
    _ partition: PartitionNumber, _ offset: Offset, _ maximumBytes: Int, in view: View
  ) throws(LogError) -> [TopicBatch]? {
    guard let number = try segment(of: partition, holding: offset, in: view) else { return nil }
    let segment = view.segments[number]
    guard let files = try segment.open() else { return nil }
    let found = try files.read(partition, from: offset, maximumBytes: maximumBytes, to: segment.readableEnd)
    if !found.isEmpty { return found }
    if PlantedMergeFault.damageReadsAsEnd.isPlanted { return [] }
    // The search went by single rows of checkpoints, which have no checksum of their own.
    for neighbour in view.segments[number...].prefix(2) { try neighbour.open()?.store.verifyCheckpoint() }
    if let damage = knownDamage(of: segment) { throw damage }
    if number == 0, let start = try files.store.nextOffset(of: partition), offset < start {
      throw .notFetchedYet
    }
    // The next segment knows whether the record must have been here, once all of this one is flushed.
    guard number + 1 < view.segments.count, view.segments[number + 1].base.nextIndex <= view.flushed.nextIndex,
      let next = try view.segments[number + 1].open()
    else {
      try files.verifyBatch(of: partition, at: offset, to: segment.readableEnd)
      return []
    }
    guard let end = try next.store.nextOffset(of: partition), offset < end else { return [] }
    try segment.rebuildPartitions()
    guard let rebuilt = try segment.open() else { return nil }
    let again = try rebuilt.read(partition, from: offset, maximumBytes: maximumBytes, to: segment.readableEnd)
    guard !again.isEmpty else {
      throw files.store.damaged(
        at: files.store.firstPosition, "no batch holds offset \(offset) of partition \(partition)")
    }
    return again
  }

  /// The last segment that begins at that offset of the partition, or before. nil: one was removed meanwhile.
  private func segment(
    of partition: PartitionNumber, holding offset: Offset, in view: View
  ) throws(LogError) -> Int? {
    var low = 0
    var high = view.segments.count
    while low < high {
      let middle = (low + high) / 2
      let segment = view.segments[middle]
      guard let files = try segment.open() else { return nil }
      if segment !== view.segments.last { cache.used(segment) }
      // Before the partition was there, none of its records was; after its deletion, all were.
      var start = try files.store.nextOffset(of: partition)
      if start == nil, try files.store.follows(creationOf: partition) { start = Offset(.max) }
      if start ?? Offset(0) <= offset { low = middle + 1 } else { high = middle }
    }
    return max(low - 1, 0)
  }
}

extension OpenSegment {
  /// Batches looked up at once: as many small ones as fill a large answer.
  private static let batchesAtOnce = 4096

  /// Returns the offset of the partition's first batch from `position` on, as the index has it.
  ///
  /// An index can lack batches: one that was made from a damaged store ends at the damage. It is complete here if the
  /// batch before ends at that offset, or else at `end`.
  ///
  /// - Parameter end: The partition's offset at the end of a sealed segment. Without it, the index is trusted.
  func lookUp(
    _ partition: PartitionNumber, from position: FilePosition, to limit: FilePosition, end: Offset?
  ) throws(LogError) -> (offset: Offset?, isComplete: Bool) {
    let start = try store.nextOffset(of: partition) ?? Offset(0)
    let batches = partitions.batches(of: partition, from: start, limit: .max)
    let found = batches.first { $0.position >= position && $0.position < limit }?.offset
    guard let end else { return (found, true) }
    guard let previous = batches.last(where: { $0.position < position }) else { return (found, start == found ?? end) }
    let reached = try read(partition, from: previous.offset, maximumBytes: 0, to: limit).first?.nextOffset
    return (found, reached == found ?? end)
  }

  /// For a segment whose index of partitions is in memory, and therefore right: throws unless the store has the batch that it names.
  fileprivate func verifyBatch(
    of partition: PartitionNumber, at offset: Offset, to limit: FilePosition
  ) throws(LogError) {
    guard let location = partitions.batches(of: partition, from: offset, limit: 1).first, location.position < limit
    else {
      return
    }
    var reader = LocatedBatchReader(store, to: limit)
    guard try reader.read(partition, [location], maximumBytes: .max)?.baseOffset != location.offset else { return }
    throw store.damaged(
      at: location.position, "the batch at offset \(location.offset) of partition \(partition) is invalid")
  }

  /// None when the store has no such batch where the index says, which is then wrong, or has nothing of it.
  fileprivate func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, to limit: FilePosition
  ) throws(LogError) -> [TopicBatch] {
    let locations = partitions.batches(of: partition, from: offset, limit: Self.batchesAtOnce).prefix {
      $0.position < limit
    }
    var reader = LocatedBatchReader(store, to: limit)
    var found: [TopicBatch] = []
    var bytes = 0
    var next: Offset?
    var loadedCount = 0
    for (number, location) in locations.enumerated() {
      let budget = found.isEmpty ? .max : maximumBytes - bytes
      guard let batch = try reader.read(partition, locations[(locations.startIndex + number)...], maximumBytes: budget),
        batch.baseOffset == location.offset, next.map({ $0 == location.offset }) ?? (location.offset <= offset),
        batch.nextOffset > offset
      else { break }
      found.append(batch)
      bytes += batch.byteCount
      if found.count > loadedCount {
        // The others are likely to be about as large.
        let expected = locations.dropFirst(found.count).prefix(max(0, maximumBytes - bytes) / batch.byteCount)
        loadedCount = found.count + reader.prefetch(expected)
      }
      next = batch.nextOffset
    }
    return found
  }
}

/// Reads scattered batches of a store, several at once where they are close.
private struct LocatedBatchReader {
  /// Batches that are no further apart come from the disk together, because volumes limit the number of operations.
  private static let loadedGapBytes = UInt64(BackgroundWindow.operationBytes / 2)
  /// One small batch before large ones makes the reader expect too many, so it asks the disk for no more at a time.
  private static let mostLoadedBytes = 4 << 20
  /// Most batches of small records are whole in this, and copying it from the page cache costs as much as a system call.
  private static let leastBytes = 8 << 10
  /// The next batch is expected to be at most a sixteenth larger.
  private static let slackShare = 16

  private let file: any File
  private let limit: UInt64
  private var window = ByteBuffer()
  private var windowStart: UInt64 = 0
  /// How much is read of a batch whose length is not known yet. A producer's batches are of similar size, so this saves a
  /// second call.
  private var expectedBytes = Self.leastBytes

  init(_ store: Store, to limit: FilePosition) {
    file = store.file
    self.limit = limit.rawValue
  }

  /// Asks the disk for these batches at once, and returns how many of them that has covered.
  func prefetch(_ locations: ArraySlice<BatchLocation>) -> Int {
    var ranges: [Range<UInt64>] = []
    var bytes = 0
    var count = 0
    for start in locations.lazy.map(\.position.rawValue) where bytes < Self.mostLoadedBytes {
      count += 1
      let end = min(start + UInt64(expectedBytes), limit)
      if let last = ranges.last, (last.lowerBound...last.upperBound + Self.loadedGapBytes).contains(start) {
        ranges[ranges.count - 1] = last.lowerBound..<max(end, last.upperBound)
        bytes += Int(max(end, last.upperBound) - last.upperBound)
      } else {
        ranges.append(start..<end)
        bytes += Int(end - start)
      }
    }
    ranges.map { FileRange(file: file, position: $0.lowerBound, count: $0.count) }.load()
    return count
  }

  /// The batch at the first of the locations, the others being those that will be read next. nil when it is not there, or too large.
  mutating func read(
    _ partition: PartitionNumber, _ locations: ArraySlice<BatchLocation>, maximumBytes: Int
  ) throws(LogError) -> TopicBatch? {
    guard let position = locations.first?.position.rawValue else { return nil }
    let least = BatchLayout.stampBytes + TopicBatchLayout.payload
    var needed = least
    // A batch that is unlikely to fit is read only if its header says that it does.
    if expectedBytes - expectedBytes / Self.slackShare > maximumBytes { expectedBytes = Self.leastBytes }
    while true {
      let bytes = try bytes(at: position, count: needed, locations)
      guard bytes.readableBytes >= least else { return nil }
      let whole = bytes.withUnsafeReadableBytes { TopicParts.length(of: $0) }
      guard whole >= least, whole - BatchLayout.stampBytes <= maximumBytes, position + UInt64(whole) <= limit else {
        return nil
      }
      if bytes.readableBytes >= whole {
        expectedBytes = max(Self.leastBytes, whole + whole / Self.slackShare)
        // A slice would keep the batches of other partitions in memory.
        var source =
          window.readableBytes > 2 * whole ? ByteBuffer(bytes: bytes.readableBytesView.prefix(whole)) : bytes
        do throws(BatchError) {
          let part = try TopicParts.Part(decoding: &source, at: 0)
          return part.partition == partition ? part.batch : nil
        } catch {
          return nil
        }
      }
      // The store was shortened in the middle of the batch.
      guard needed < whole else { return nil }
      needed = whole
    }
  }

  /// At least `count` bytes from there on, unless the store ends before.
  private mutating func bytes(
    at position: UInt64, count: Int, _ locations: ArraySlice<BatchLocation>
  ) throws(LogError) -> ByteBuffer {
    let held = Int(windowStart) + window.readableBytes - Int(position)
    if position < windowStart || held < count {
      var end = position
      for next in locations.lazy.map(\.position.rawValue) {
        // A damaged index may say anything, so that they need not ascend.
        guard next >= end, next - end <= Self.leastBytes, next - position < UInt64(StoreCursor.scanWindow) else {
          break
        }
        end = next
      }
      let wanted = max(count, Int(end - position) + expectedBytes)
      window = try file.read(at: position, count: min(wanted, Int(limit - position)))
      windowStart = position
    }
    let start = window.readerIndex + Int(position - windowStart)
    return window.getSlice(at: start, length: window.writerIndex - start) ?? ByteBuffer()
  }
}
