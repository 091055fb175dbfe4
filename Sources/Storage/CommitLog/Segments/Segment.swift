import LogFormat
import Synchronization

/// A stretch of the log that begins at `base`: one store and its index, open while they are used.
///
/// The header is always at hand; the files of a sealed segment are opened when something is read from it, and
/// ``SegmentCache`` bounds how many stay open.
final class Segment: Sendable {
  let header: StoreHeader
  private let directory: Directory
  private let rebuilds: IndexRebuilds
  private let files: Mutex<Files>
  /// Batches before this position are flushed: what readers may see.
  private let readable: Atomic<UInt64>
  /// The append time of the first batch in microseconds, once it has been looked up; otherwise `Int64.min`.
  private let firstTime = Atomic<Int64>(.min)

  private enum Files {
    case closed
    case open(OpenSegment)
    case removed
  }

  /// A segment with a successor: its batches end with its file.
  init(sealed header: StoreHeader, in directory: Directory, bytes: FilePosition, rebuilds: IndexRebuilds) {
    self.header = header
    self.directory = directory
    self.rebuilds = rebuilds
    files = Mutex(.closed)
    readable = Atomic(bytes.rawValue)
  }

  /// The segment that takes the appends.
  init(active: OpenSegment, in directory: Directory, readableEnd: FilePosition, rebuilds: IndexRebuilds) {
    header = active.store.header
    self.directory = directory
    self.rebuilds = rebuilds
    files = Mutex(.open(active))
    readable = Atomic(readableEnd.rawValue)
  }

  var base: LogEnd { header.base }

  var readableEnd: FilePosition {
    get { FilePosition(readable.load(ordering: .acquiring)) }
    set { readable.store(newValue.rawValue, ordering: .releasing) }
  }

  /// The open files; nil when the segment has been removed meanwhile. An index that is missing or contradicts itself is made
  /// anew.
  func open() throws(LogError) -> OpenSegment? {
    try files.withLock { (files) throws(LogError) in
      switch files {
      case .removed: return nil
      case .open(let segment): return segment
      case .closed:
        let store = try Store.open(in: directory, base: base.nextIndex, incarnation: header.incarnation)
        guard store.header == header else {
          throw store.damaged(at: FilePosition(0), "its header is not the one it had when the log was opened")
        }
        let index =
          if let present = try Index.openSealed(in: directory, header: header) { present } else {
            try makeIndex(of: store)
          }
        let segment = OpenSegment(
          store: store, index: index,
          partitions: try PartitionIndex.open(of: store, in: directory, rebuilds: rebuilds))
        files = .open(segment)
        return segment
      }
    }
  }

  /// When its first batch was appended, by a leader's clock; nil when it has none that readers may see, or was removed.
  func firstAppendTime() throws(LogError) -> Timestamp? {
    let known = firstTime.load(ordering: .relaxed)
    if known != .min { return Timestamp(microseconds: known) }
    guard let files = try open() else { return nil }
    var cursor = StoreCursor(
      files.store, from: files.store.firstPosition, to: readableEnd, expecting: base,
      windowBytes: StoreCursor.searchWindow)
    guard case .batch(let batch, _) = try cursor.next() else { return nil }
    firstTime.store(batch.appendTime.microseconds, ordering: .relaxed)
    return batch.appendTime
  }

  /// Makes the index of a sealed segment anew, after a reader found that it and the store disagree. Throws if the store is the
  /// damaged one: the old index still leads to the batches behind the damage, and a new one would not.
  func rebuildIndex() throws(LogError) {
    try files.withLock { (files) throws(LogError) in
      guard case .open(let segment) = files else { return }
      try segment.store.verifyEntries(to: readableEnd)
      files = .open(
        OpenSegment(
          store: segment.store, index: try makeIndex(of: segment.store), partitions: segment.partitions))
    }
  }

  /// The same for the index of partitions.
  func rebuildPartitions() throws(LogError) {
    try files.withLock { (files) throws(LogError) in
      guard case .open(let segment) = files else { return }
      try segment.store.verifyEntries(to: readableEnd)
      rebuilds.add()
      let partitions = try PartitionIndex.make(of: segment.store, in: directory)
      files = .open(OpenSegment(store: segment.store, index: segment.index, partitions: partitions))
    }
  }

  private func makeIndex(of store: Store) throws(LogError) -> Index {
    rebuilds.add()
    return try Index.make(of: store, in: directory)
  }

  /// Puts in other files, when a sealed segment becomes the last one again.
  func replaceFiles(_ segment: OpenSegment) {
    firstTime.store(.min, ordering: .relaxed)
    files.withLock { $0 = .open(segment) }
  }

  /// Lets go of the files. Who reads them goes on.
  func close() {
    files.withLock { files in
      if case .open = files { files = .closed }
    }
  }

  /// Nobody opens the files any more: they are about to be removed.
  func retire() {
    files.withLock { $0 = .removed }
  }
}
