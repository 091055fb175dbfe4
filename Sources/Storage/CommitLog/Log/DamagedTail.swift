import LogFormat
import NIOCore
import ReplicatedState

/// Damage in the last store, found when a log is opened. The log cannot be opened with it, because its state follows from every entry
/// there, and a node without its log cannot ask others.
///
/// So a replica gives up the entries from the damage on. Its ``EndMark`` says that it had them, which makes this a loss of entries like
/// any other: the leader sends them again, and the node votes as if it still had them.
struct DamagedTail {
  /// The store as it was found, kept until the log has caught up.
  static let copyName = "damaged-tail"

  private let error: LogError
  private let position: FilePosition
  private let store: Store
  private let directory: Directory

  /// nil if the error is about anything else, or about the store's header.
  init?(_ error: LogError, in directory: Directory, _ incarnation: LogIncarnation) throws(LogError) {
    guard case .damaged(let file, let position, _) = error, position.rawValue >= UInt64(StoreHeader.bytes),
      let last = try LogState.storeBases(directory).last, file == directory.path(of: Store.name(last))
    else { return nil }
    (self.error, self.position, self.directory) = (error, position, directory)
    store = try Store.open(in: directory, base: last, incarnation: incarnation)
  }

  /// - Returns: false if nothing was changed, because the log has no other copy.
  func resolve(
    _ isReplicated: (DerivedState.Configuration?) -> Bool, _ report: inout RecoveryReport
  ) throws(LogError) -> Bool {
    guard position >= store.firstPosition else { return try rebuildCheckpoint(isReplicated, &report) }
    var replay = try Replay(of: store, to: position)
    while case .batch = try replay.next() {}
    let (last, configuration) = try searchBehindDamage()
    let incarnation = store.header.incarnation
    guard isReplicated(configuration ?? replay.derived.configuration) else { return false }
    // The mark is written for whole syncs, so one that is past the damage covers all that followed it without a sync mark.
    var lost = max(last ?? .none, try EndMark.read(in: directory, incarnation) ?? .none)
    if lost <= replay.end.lastEntry {
      // The damage is in the last write before a loss of power. Its sync mark shows that it had one entry at least.
      lost = EntryID(index: replay.end.nextIndex, term: replay.end.lastTerm)
      report.isTailUnverified = true
    }
    _ = try EndMark.open(
      in: directory, incarnation, at: replay.end, lostThrough: lost, isTailUnverified: report.isTailUnverified)
    if !directory.has(Self.copyName) { try keepCopy() }
    try store.cut(at: position)
    report.discardedTail = error
    return true
  }

  /// The last entry and the last configuration. The search resumes at sync marks only, which no client can put into a record.
  private func searchBehindDamage() throws(LogError) -> (EntryID?, DerivedState.Configuration?) {
    let size = FilePosition(try store.file.size())
    var (next, last, configuration) = (position, EntryID?.none, DerivedState.Configuration?.none)
    while let mark = try store.firstMark(from: next, to: size) {
      var cursor = StoreCursor(store, from: mark, to: size, expecting: nil, windowBytes: StoreCursor.scanWindow)
      while case .batch(let entry, _) = try cursor.next() {
        last = EntryID(index: entry.index, term: entry.term)
        if entry.kind == .configuration { configuration = .init(index: entry.index, payload: entry.payload) }
      }
      next = cursor.position
    }
    return (last, configuration)
  }

  private func keepCopy() throws(LogError) {
    let copy = try UnfinishedFile(Self.copyName, in: directory)
    var position: UInt64 = 0
    while case let bytes = try store.file.read(at: position, count: StoreCursor.scanWindow), bytes.readableBytes > 0 {
      try copy.write(bytes, at: position)
      position += UInt64(bytes.readableBytes)
    }
    try copy.finish(named: Self.copyName)
  }

  /// From the segment before, without any loss.
  private func rebuildCheckpoint(
    _ isReplicated: (DerivedState.Configuration?) -> Bool, _ report: inout RecoveryReport
  ) throws(LogError) -> Bool {
    guard let previous = store.header.previous, directory.has(Store.name(previous.base)) else { return false }
    let state = try Replay.state(
      of: Store.open(in: directory, base: previous.base, incarnation: store.header.incarnation),
      at: FilePosition(UInt64(previous.bytes)))
    let checkpoint = store.header.checkpoint(of: state)
    guard isReplicated(state.configuration), CRC32C.checksum(of: checkpoint) == store.header.checkpointChecksum else {
      return false
    }
    try store.file.write([checkpoint], at: UInt64(StoreHeader.bytes))
    try store.file.sync()
    report.rebuiltCheckpoint = store.file.path
    return true
  }
}

extension Log {
  /// For a log that has all entries again that it gave up when it was opened. Blocks on the disk.
  package func removeDamagedTail() throws(LogError) { try directory.remove(DamagedTail.copyName) }
}
