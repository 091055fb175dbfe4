import LogFormat
import NIOCore
import ReplicatedState

/// A log as an opening finds it. Every reason to refuse a directory is here, for a start and for `logctl log verify`.
///
/// Finding a log begins a missing one, finishes an interrupted repair, reset or cut, and gives up a ``DamagedTail``
/// that other members have. So it runs on a ``draft(over:checksWriteAccess:)`` first, and on the disk only if that
/// has succeeded and has changes.
struct FoundLog {
  let metadata: LogMetadata
  let vote: ByteBuffer
  /// In order.
  let sealed: [(header: StoreHeader, bytes: FilePosition)]
  /// The first index of the last segment.
  let last: LogIndex
  /// It stands behind the last whole batch.
  let replay: Replay
  let report: RecoveryReport

  static func draft(over fileSystem: any FileSystem, checksWriteAccess: Bool) -> DraftFileSystem {
    DraftFileSystem(over: fileSystem, checksWriteAccess: checksWriteAccess) {
      $0.hasSuffix(DamagedTail.copyName + Directory.temporarySuffix)
    }
  }

  init(
    in directory: Directory, _ configuration: Log.Configuration, _ isReplicated: (DerivedState.Configuration?) -> Bool
  ) throws(LogError) {
    var report = RecoveryReport()
    let present = try LogState.readMetadata(directory)
    let metadata = if let present { present } else { try Self.begin(in: directory, configuration) }
    let incarnation = metadata.incarnation
    report.created = present == nil
    let vote = try VoteFile(in: directory, incarnation: incarnation).content
    // The second phase writes to it, and must not be the first to find that forbidden.
    if directory.has(EndMark.name) { _ = try directory.open(EndMark.name, .existing) }
    report.finishedRepair = try RepairedStore.finishInstalling(in: directory)
    if let intent = try ResetIntent.readNote(in: directory, incarnation: incarnation) {
      _ = try intent.perform(in: directory, configuration)
      report.finishedReset = intent.start
    }
    if let intent = try CutIntent.read(in: directory, incarnation: incarnation) {
      try intent.redo(in: directory)
      report.finishedCut = RecoveryReport.Cut(
        file: directory.path(of: Store.name(intent.base)), position: intent.position)
    }
    if !report.created { report.isTailUnverified = try EndMark.isTailUnverified(in: directory, incarnation) }
    do throws(LogError) {
      self = try FoundLog(segmentsIn: directory, metadata, vote: vote, report, isReplicated)
    } catch {
      guard let tail = try DamagedTail(error, in: directory, incarnation), try tail.resolve(isReplicated, &report)
      else { throw error }
      self = try FoundLog(segmentsIn: directory, metadata, vote: vote, report, isReplicated)
    }
  }

  /// Reads the headers of the sealed segments, and all of the last one.
  private init(
    segmentsIn directory: Directory, _ metadata: LogMetadata, vote: ByteBuffer, _ earlier: RecoveryReport,
    _ isReplicated: (DerivedState.Configuration?) -> Bool
  ) throws(LogError) {
    var report = earlier
    let bases = try LogState.storeBases(directory)
    guard let last = bases.last else {
      throw .damaged(file: directory.path, position: FilePosition(0), what: Self.missingSegments)
    }
    let active = try Store.open(in: directory, base: last, incarnation: metadata.incarnation)
    var next = active
    var sealed: [(header: StoreHeader, bytes: FilePosition)] = []
    for base in bases.dropLast().reversed() {
      // Its header alone: what it holds is checked when it is read.
      let store = try Store.open(in: directory, base: base, incarnation: metadata.incarnation)
      let bytes = try Self.sealedLength(of: store, before: next)
      do throws(LogError) { try store.verifyLength(bytes) } catch {
        guard !error.isOfSystem, isReplicated(try active.partialCheckpoint().configuration) else { throw error }
        report.damagedSegments.append(error)
      }
      sealed.append((store.header, bytes))
      next = store
    }
    let replay = try Self.replay(active, &report)
    if let marked = try EndMark.read(in: directory, metadata.incarnation), marked > replay.end.lastEntry {
      report.lostThrough = marked
    }
    self.metadata = metadata
    self.vote = vote
    self.sealed = sealed.reversed()
    self.last = last
    self.replay = replay
    self.report = report
  }

  static let missingSegments =
    "the log has metadata, but its segments are missing. If you have the .store files, put them back"

  private static func replay(_ store: Store, _ report: inout RecoveryReport) throws(LogError) -> Replay {
    let size = FilePosition(try store.file.size())
    var replay = try Replay(of: store, to: size)
    var step = try replay.next()
    while case .batch = step { step = try replay.next() }
    guard case .invalid(let what) = step else { return replay }
    switch try store.judge(what, at: replay.scanned, size: size) {
    case .unused: break
    case .damaged(let what): throw store.damaged(at: replay.scanned, what)
    case .torn(let bytes):
      report.isTailUnverified = true
      report.tornTail = RecoveryReport.TornTail(file: store.file.path, position: replay.scanned, bytes: bytes)
    }
    return replay
  }

  /// A segment with a successor was synced whole before that one was made, which remembers its name and length.
  private static func sealedLength(of store: Store, before next: Store) throws(LogError) -> FilePosition {
    let base = store.header.base
    guard let sealed = next.header.previous, sealed.base == base.nextIndex,
      base.nextOffset <= next.header.base.nextOffset
    else {
      throw next.damaged(
        at: FilePosition(56),
        """
        it follows the segment at index \(next.header.previous?.base.description ?? "none"), but the one before it is at \
        index \(base.nextIndex): a segment is missing
        """)
    }
    return FilePosition(UInt64(sealed.bytes))
  }

  /// Makes the first segment, then the metadata. In this order a log that has metadata has segments: when they are missing
  /// later, they were lost, and the log must not begin anew under its old identity.
  private static func begin(
    in directory: Directory, _ configuration: Log.Configuration
  ) throws(LogError) -> LogMetadata {
    let missing = LogError.damaged(
      file: directory.path(of: LogMetadata.name), position: FilePosition(0),
      what: "it is missing, but there are other files of a log")
    let suffixes = [MergedFile.suffix, StateFile.suffix, HeadCopy.suffix]
    let names = try directory.names().filter {
      Store.baseIndex(ofName: String($0.prefix { $0.isNumber }), suffix: "") != nil
    }
    guard !names.contains(where: { suffixes.contains(where: $0.hasSuffix) }) else { throw missing }
    for base in try LogState.storeBases(directory) {
      // An earlier opening that stopped before writing the metadata leaves a segment without a batch.
      let file = try directory.open(Store.name(base), .existing)
      let empty = UInt64(StoreHeader.bytes + DerivedState().encoded().readableBytes)
      guard try file.size() <= empty, base == LogIndex(1) else { throw missing }
      try directory.remove(Store.name(base))
    }
    try directory.syncAncestors()
    let metadata = LogMetadata(incarnation: configuration.initialIncarnation ?? .random(), clusterID: nil)
    try VoteFile.create(in: directory, incarnation: metadata.incarnation)
    let base = LogEnd(nextIndex: LogIndex(1), nextOffset: configuration.initialOffset, lastTerm: Term(0))
    _ = try LogState.createSegment(
      in: directory, configuration, metadata.incarnation, base: base, previous: nil, state: DerivedState())
    _ = try directory.create(LogMetadata.name, content: [metadata.encoded()])
    return metadata
  }

  /// The files among these that an interrupted removal of their segment has left.
  ///
  /// A store that the log misses may be put back, so those of its files stay that cannot be made from it.
  func orphans(among names: [String]) -> [String] {
    let bases = Set(sealed.map(\.header.base.nextIndex) + [last])
    let first = bases.min() ?? last
    func isMissed(_ base: LogIndex) -> Bool {
      base < first ? replay.derived.topics.neededFrom < first : report.lostThrough != nil
    }
    return names.filter { name in
      func orphanedBase(_ suffixes: String...) -> LogIndex? {
        suffixes.compactMap { Store.baseIndex(ofName: name, suffix: $0) }.first { !bases.contains($0) }
      }
      if let base = orphanedBase(StateFile.suffix, HeadCopy.suffix) { return !isMissed(base) }
      return orphanedBase(Index.suffix, PartitionIndex.suffix, TimeIndex.suffix) != nil
    }
  }
}
