import LogFormat
import NIOCore

/// Reading the batches of one partition, which are scattered through the store.
extension OpenSegment {
  /// Batches looked up at once: as many small ones as fill a large answer.
  private static let batchesAtOnce = 4096
  /// For fewer batches than these, a store is not worth mapping.
  private static let leastMappedBatches = 4
  /// The processor loads so many batches ahead of the one that is being copied.
  private static let batchesLoadedAhead = 2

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
  func verifyBatch(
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
  ///
  /// - Parameter map: is called if many small batches are wanted.
  func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, to limit: FilePosition,
    map: () -> CachedPages? = { nil }
  ) throws(LogError) -> [JoinedBatches] {
    let most = min(Self.batchesAtOnce, max(0, maximumBytes) / TopicBatch.headerBytes + 1)
    var rest = partitions.batches(of: partition, from: offset, limit: most).prefix { $0.position < limit }
    var reader = LocatedBatchReader(store, to: limit)
    guard let location = rest.popFirst(), location.offset <= offset,
      let first = try reader.read(partition, [location], maximumBytes: .max), first.baseOffset == location.offset,
      first.nextOffset > offset
    else { return [] }
    var found = BatchJoiner()
    var lastBytes = first.byteCount
    // The others are likely to be about as large as the last.
    var expected: ArraySlice<BatchLocation> { rest.prefix(max(0, maximumBytes - found.byteCount) / lastBytes) }
    var pages: CachedPages.Reader?
    if lastBytes < BatchJoiner.leastUnjoinedBytes {
      found.reserve(min(maximumBytes, (expected.count + 1) * lastBytes))
      if expected.count >= Self.leastMappedBatches { pages = map()?.reader(to: limit.rawValue) }
    }
    found.append(first)
    var loadedEnd = rest.startIndex
    while let location = rest.first, location.offset == found.nextOffset {
      let before = found.byteCount
      if rest.count > Self.batchesLoadedAhead {
        pages?.prefetch(at: rest[rest.startIndex + Self.batchesLoadedAhead].position.rawValue, count: lastBytes)
      }
      let outcome = found.appendStamped(of: partition, at: location.offset, maximumBytes: maximumBytes - before) {
        pages?.copy(from: location.position.rawValue + UInt64($0), to: $1) == true
      }
      if outcome == .tooLarge { break }
      if outcome == .failed {
        if rest.startIndex >= loadedEnd { loadedEnd = rest.startIndex + reader.prefetch(expected) }
        guard
          let batch = try reader.read(partition, rest.prefix(expected.count + 1), maximumBytes: maximumBytes - before),
          batch.baseOffset == location.offset
        else { break }
        found.append(batch)
      }
      lastBytes = found.byteCount - before
      rest.removeFirst()
    }
    return found.finish()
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
        var source = bytes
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
