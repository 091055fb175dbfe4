import LogFormat
import NIOCore
import ReplicatedState

/// The replacement of a damaged store, while it is written and installed.
///
/// It has no sync marks, and may begin later than the old one, so the header of the next store has to change with it. The two steps
/// are made one by the name `INDEX.repaired`, which the file gets once it is complete: whoever opens the log finishes from there.
struct RepairedStore: Sendable {
  static let suffix = ".repaired"
  private static let nextHeaderName = "repaired-header"

  let header: StoreHeader
  private(set) var end: LogEnd
  private(set) var length: FilePosition
  private let file: UnfinishedFile

  /// - Parameter isFirst: whether the log starts with it, later than before.
  init(
    base: LogEnd, state: DerivedState, replacing old: StoreHeader, isFirst: Bool, in directory: Directory
  ) throws(LogError) {
    let (header, checkpoint) = StoreHeader.make(
      base: base, incarnation: old.incarnation, previous: isFirst ? nil : old.previous, state: state, format: old.format
    )
    file = try UnfinishedFile(Store.name(base.nextIndex, suffix: Self.suffix), in: directory)
    try file.write(header.encoded(), at: 0)
    try file.write(checkpoint, at: UInt64(StoreHeader.bytes))
    (self.header, end, length) = (header, base, header.firstPosition)
  }

  /// All of them or none.
  mutating func append(_ entries: ArraySlice<RecordBatch>) throws(LogError) {
    var (next, bytes) = (end, ByteBuffer())
    for entry in entries {
      guard next.isContinued(by: entry) else {
        throw .notContiguous(expected: next, index: entry.index, baseOffset: entry.baseOffset, term: entry.term)
      }
      bytes.writeImmutableBuffer(entry.buffer)
      next = next.after(entry)
    }
    try file.write(bytes, at: length.rawValue)
    (end, length) = (next, length.advanced(by: bytes.readableBytes))
  }

  /// Saves the header that the next store is to get. A loss of power may tear it there.
  fileprivate func prepare(before next: StoreHeader?, in directory: Directory) throws(LogError) {
    guard var next else {
      try directory.remove(Self.nextHeaderName)
      return try directory.sync()
    }
    next.previous = StoreHeader.SealedSegment(base: header.base.nextIndex, bytes: UInt32(clamping: length.rawValue))
    _ = try directory.create(Self.nextHeaderName, content: [next.encoded()])
  }

  fileprivate func markComplete() throws(LogError) {
    try file.finish(named: Store.name(header.base.nextIndex, suffix: Self.suffix))
  }

  /// Can be interrupted and repeated.
  ///
  /// - Returns: the path of the store; nil if no repair was under way.
  static func finishInstalling(in directory: Directory) throws(LogError) -> String? {
    let base = try directory.names().lazy.compactMap { Store.baseIndex(ofName: $0, suffix: suffix) }.first
    if let base { try install(base, in: directory) }
    if directory.has(nextHeaderName) { try directory.remove(nextHeaderName) }
    return base.map { directory.path(of: Store.name($0)) }
  }

  private static func header(of file: any File) throws(LogError) -> StoreHeader {
    switch StoreHeader.decode(try file.read(at: 0, count: StoreHeader.bytes)) {
    case .success(let header): return header
    case .failure(let failure): throw .damaged(file: file.path, position: FilePosition(0), what: failure.what)
    }
  }

  private static func install(_ base: LogIndex, in directory: Directory) throws(LogError) {
    let repaired = try directory.open(Store.name(base, suffix: suffix), .reading)
    if directory.has(nextHeaderName) {
      let next = try header(of: directory.open(nextHeaderName, .reading))
      let store = try directory.open(Store.name(next.base.nextIndex), .existing)
      try store.write([next.encoded()], at: 0)
      try store.sync()
    }
    if try header(of: repaired).previous == nil {
      for earlier in try LogState.storeBases(directory) where earlier < base {
        try Store.removeFiles(base: earlier, in: directory)
      }
    }
    try Store.removeIndexes(base: base, in: directory)
    try directory.sync()
    try directory.fileSystem.rename(repaired.path, to: directory.path(of: Store.name(base)))
    try directory.sync()
  }
}

extension LogState {
  /// All that is accepted must be flushed. When it throws and the log has not failed, nothing was changed.
  mutating func replaceSegment(at position: Int, by repaired: RepairedStore) throws(LogError) {
    let isLast = position == segments.count - 1
    guard repaired.end == (isLast ? accepted : segments[position + 1].base) else {
      throw .elsewhere(why: "the segment has grown during its repair")
    }
    // Its file must be there, or the installation could not be finished.
    if !isLast { _ = try directory.open(Store.name(repaired.end.nextIndex), .existing) }
    try repaired.prepare(before: isLast ? nil : segments[position + 1].header, in: directory)
    try failing { (state) throws(LogError) in
      try repaired.markComplete()
      for segment in state.segments[position...].prefix(2) where isLast || segment !== state.lastSegment {
        segment.retire()
        state.cache.forget(segment)
      }
      _ = try RepairedStore.finishInstalling(in: state.directory)
      if isLast { return try state.reopenEmptyLastSegment() }
      state.segments[position] = Segment(
        sealed: repaired.header, in: state.directory, bytes: repaired.length, rebuilds: state.cache.rebuilds)
      try state.reopenSegment(at: position + 1)
    }
  }

  private func openStore(of segment: Segment) throws(LogError) -> Store {
    try Store.open(in: directory, base: segment.base.nextIndex, incarnation: incarnation)
  }

  /// With the header that it has on the disk now.
  private mutating func reopenSegment(at position: Int) throws(LogError) {
    let (store, readable) = (try openStore(of: segments[position]), segments[position].readableEnd)
    guard position == segments.count - 1 else {
      segments[position] = Segment(sealed: store.header, in: directory, bytes: readable, rebuilds: cache.rebuilds)
      return
    }
    active = OpenSegment(store: store, index: active.index, partitions: active.partitions)
    segments[position] = Segment(active: active, in: directory, readableEnd: readable, rebuilds: cache.rebuilds)
  }

  /// Only one without entries is repaired without being sealed.
  private mutating func reopenEmptyLastSegment() throws(LogError) {
    let files = try Self.indexed(openStore(of: lastSegment), in: directory, configuration)
    segments[segments.count - 1] = Segment(
      active: files, in: directory, readableEnd: files.store.firstPosition, rebuilds: cache.rebuilds)
    start(files)
  }
}
