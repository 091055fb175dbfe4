import LogFormat
import Synchronization

/// The open files of a segment.
final class OpenSegment: Sendable {
  let store: Store
  let index: Index
  let partitions: PartitionIndex

  init(store: Store, index: Index, partitions: PartitionIndex) {
    self.store = store
    self.index = index
    self.partitions = partitions
  }

  var base: LogEnd { store.header.base }

  /// A cursor that stands before the batch which holds the key, or a little before it. Found through the index when the
  /// store agrees with it, else from the first batch on; then the index has to be made anew.
  func cursor(
    before key: LogKey, to limit: FilePosition
  ) throws(LogError) -> (cursor: StoreCursor, indexIsWrong: Bool) {
    let start = StoreCursor(
      store, from: store.firstPosition, to: limit, expecting: base, windowBytes: StoreCursor.searchWindow)
    switch index.lookup(key) {
    case .damaged: return (start, true)
    case .none: return (start, false)
    case .found(let entry):
      guard let cursor = try cursor(at: entry, to: limit) else { return (start, true) }
      return (cursor, false)
    }
  }

  /// A cursor at an entry of the index; nil when the store has no such batch there.
  private func cursor(at entry: IndexEntry, to limit: FilePosition) throws(LogError) -> StoreCursor? {
    let position = FilePosition(UInt64(entry.position))
    let cursor = StoreCursor(
      store, from: position, to: limit, expecting: nil, windowBytes: StoreCursor.searchWindow)
    #if PLANTED_BUGS
    if PlantedIndexTrust.isPlanted { return cursor }
    #endif
    guard position >= store.firstPosition, position < limit else { return nil }
    var probe = cursor
    guard case .batch(let batch, position) = try probe.next(),
      batch.index.rawValue &- base.nextIndex.rawValue == UInt64(entry.relativeIndex),
      batch.baseOffset.rawValue &- base.nextOffset.rawValue == UInt64(entry.relativeOffset)
    else { return nil }
    return cursor
  }
}

/// Bounds how many sealed segments of a log have their files open: those used last.
final class SegmentCache: Sendable {
  /// Two descriptors and a mapping each. Consumers read at a few places at a time; more are opened again in microseconds.
  static let limit = 64

  /// The one used last is last.
  private let segments = Mutex<[Segment]>([])
  /// Segments hold this and not the cache, which holds them.
  let rebuilds = IndexRebuilds()
  let mapped = MappedStores()

  func used(_ segment: Segment) {
    let evicted: Segment? = segments.withLock { segments in
      if let slot = segments.lastIndex(where: { $0 === segment }) {
        segments.remove(at: slot)
        segments.append(segment)
        return nil
      }
      segments.append(segment)
      return segments.count > Self.limit ? segments.removeFirst() : nil
    }
    // Outside the lock: closing takes the segment's own.
    evicted?.close()
  }

  func forget(_ segment: Segment) {
    segments.withLock { $0.removeAll { $0 === segment } }
    // Its space must be free once it is removed, and it does not say which file it had.
    mapped.releaseAll()
  }
}
