package import LogFormat
import NIOCore
package import ReplicatedState

/// Reads the files of a log as they are, and changes nothing. It takes no lock: what a running server is writing looks like an
/// unfinished write.
package struct LogInspector: Sendable {
  let directory: Directory
  package let metadata: LogMetadata
  /// Those that stay, in order.
  let bases: [LogIndex]
  /// A cut from the back that the next opening finishes: what it cuts off is not looked at.
  let pendingCut: CutIntent?
  /// The next opening replaces the log: its segments are not looked at.
  let pendingReset: ResetIntent?
  /// The note of a cut or a reset is damaged, so that no opening can tell where the log starts and ends.
  let noteDamage: [LogFinding]
  /// Nobody can tell any more for whom this node voted.
  let voteDamage: LogFinding?
  /// If this is set, ``metadata`` has only the incarnation, from a store.
  let metadataDamage: LogFinding?
  /// Read before the segments, which a running server makes longer meanwhile.
  let lastFlushed: EntryID?

  /// - Throws: when the directory has no log, or the system refuses to read it.
  package init(directory path: String, fileSystem: any FileSystem = DiskFileSystem()) throws(LogError) {
    try self.init(Directory(existing: path, in: FoundLog.draft(over: fileSystem, checksWriteAccess: false)))
  }

  /// Finishes the installation of a repaired store in the directory, because half of that looks like damage.
  init(_ directory: Directory) throws(LogError) {
    self.directory = directory
    let (metadata, metadataDamage) = try Self.identify(directory)
    self.metadata = metadata
    self.metadataDamage = metadataDamage
    _ = try RepairedStore.finishInstalling(in: directory)
    let cut = try Self.finding { () throws(LogError) in
      try CutIntent.read(in: directory, incarnation: metadata.incarnation)
    }
    let reset = try Self.finding { () throws(LogError) in
      try ResetIntent.readNote(in: directory, incarnation: metadata.incarnation)
    }
    voteDamage = try Self.finding { () throws(LogError) in
      try VoteFile(in: directory, incarnation: metadata.incarnation, .reading)
    }.damage
    lastFlushed = try EndMark.read(in: directory, metadata.incarnation)
    pendingCut = cut.value ?? nil
    pendingReset = reset.value ?? nil
    noteDamage = [cut.damage, reset.damage].compactMap(\.self)
    let last = pendingCut?.base
    let isReplaced = pendingReset != nil
    bases = try LogState.storeBases(directory).filter { base in !isReplaced && last.map { base <= $0 } ?? true }
  }

  /// Every store and every copy of a head has the incarnation too.
  private static func identify(_ directory: Directory) throws(LogError) -> (LogMetadata, LogFinding?) {
    let stored = try finding { () throws(LogError) in try LogState.readMetadata(directory) }
    if let metadata = stored.value ?? nil { return (metadata, nil) }
    var incarnations: Set<LogIncarnation> = []
    for name in try directory.names()
    where [Store.suffix, HeadCopy.suffix].contains(where: { Store.baseIndex(ofName: name, suffix: $0) != nil }) {
      let bytes = try directory.open(name, .reading).read(at: 0, count: StoreHeader.bytes)
      if case .success(let header) = StoreHeader.decode(bytes) { incarnations.insert(header.incarnation) }
    }
    guard let incarnation = incarnations.first, incarnations.count == 1 else {
      guard let damage = stored.damage else { throw .notALog(directory: directory.path) }
      throw .damaged(file: damage.file, position: damage.position, what: damage.what)
    }
    let missing = LogFinding(
      kind: .damage, file: directory.path(of: LogMetadata.name), position: FilePosition(0), what: "it is missing")
    return (LogMetadata(incarnation: incarnation, clusterID: nil), stored.damage ?? missing)
  }

  /// Returns a file's contents, or the damage that reading it found.
  private static func finding<Value>(
    _ read: () throws(LogError) -> Value
  ) throws(LogError) -> (value: Value?, damage: LogFinding?) {
    do throws(LogError) {
      return (try read(), nil)
    } catch {
      guard case .damaged(let file, let position, let what) = error else { throw error }
      return (nil, LogFinding(kind: .damage, file: file, position: position, what: what))
    }
  }

  /// The findings about the notes of unfinished changes.
  private var noteFindings: [LogFinding] {
    var findings = noteDamage
    if let pendingReset {
      findings.append(
        LogFinding(
          kind: .note, file: directory.path(of: ResetIntent.name), position: FilePosition(0),
          what: "opening the log will replace it with one that starts at index \(pendingReset.start.nextIndex)"))
    }
    return findings
  }

  /// Where a store ends, or will when the pending cut is done.
  private func limit(of store: Store) throws(LogError) -> FilePosition {
    let size = FilePosition(try store.file.size())
    guard let pendingCut, pendingCut.base == store.header.base.nextIndex else { return size }
    return min(size, pendingCut.position)
  }

  /// Reads every byte of the log and checks it. Without a finding of damage, a start opens it.
  ///
  /// - Throws: an error of the system, which says nothing about the files.
  package func verify(_ report: (SegmentReport) throws -> Void) throws {
    let identity = [metadataDamage, voteDamage].compactMap(\.self)
    for finding in identity { try report(SegmentReport(finding)) }
    var isDamaged = !identity.isEmpty
    try verifySegments { segment in
      // A running server may have removed it meanwhile.
      if segment.file.hasSuffix(Store.suffix), !directory.fileSystem.hasFile(segment.file) { return }
      isDamaged = isDamaged || segment.isDamaged
      try report(segment)
    }
    if !isDamaged, let refusal = try repeatedRefusalOfStart() { try report(SegmentReport(refusal)) }
    // The server rebuilds an index that is damaged, but waits for one that the system does not let it open.
    for name in try directory.names() where FileOwnership.isOfServer(name) {
      _ = try LogError.unlessDamaged { () throws(LogError) in try directory.open(name, .reading) }
    }
  }

  /// Beside a running server, a store may vanish or grow while it is read. That does not happen twice at one place.
  private func repeatedRefusalOfStart() throws(LogError) -> LogFinding? {
    let first = Result { () throws(LogError) in try refusalOfStart() }
    guard first != .success(nil), first == Result(catching: { () throws(LogError) in try refusalOfStart() }) else {
      return nil
    }
    return try first.get()
  }

  /// Asks the code of a start. Other members do not count, since damage that they can mend is damage too.
  func refusalOfStart() throws(LogError) -> LogFinding? {
    let draft = FoundLog.draft(over: directory.fileSystem, checksWriteAccess: false)
    return try Self.finding { () throws(LogError) in
      try FoundLog(in: Directory(existing: directory.path, in: draft), Log.Configuration()) { _ in false }
    }.damage
  }

  /// Checks the notes of unfinished changes, and then one segment after the other.
  func verifySegments(_ report: (SegmentReport) throws -> Void) throws {
    for finding in noteFindings { try report(SegmentReport(finding)) }
    var previous: SegmentReport?
    for base in bases {
      var segment = try verify(base, after: previous)
      if base == bases.last { checkEnd(of: &segment) }
      try checkHeadCopy(base, &segment)
      try report(segment)
      // A segment after a damaged one is checked on its own.
      previous = segment.isDamaged ? nil : segment
    }
  }

  /// Entries that were synced and are gone leave no invalid bytes behind.
  private func checkEnd(of last: inout SegmentReport) {
    guard !last.isDamaged, let lastFlushed, let end = last.end, end.lastEntry < lastFlushed else { return }
    last.add(
      .damage, directory.path(of: EndMark.name), FilePosition(0),
      "the log had been synced up to index \(lastFlushed.index) of term \(lastFlushed.term), but ends before index "
        + "\(end.nextIndex): its last segment was shortened or removed")
  }

  private func checkHeadCopy(_ base: LogIndex, _ report: inout SegmentReport) throws(LogError) {
    guard try HeadCopy.isDamaged(base, in: directory, incarnation: metadata.incarnation) else { return }
    // It is made anew from the store, if that can be read.
    report.add(
      report.derived == nil ? .damage : .repairable, directory.path(of: Store.name(base, suffix: HeadCopy.suffix)),
      FilePosition(0), "the copy of the store's header and checkpoint is damaged")
  }

  /// Reads every byte of a merged file; nil: it is sound.
  package func verify(_ file: MergedFile) throws(LogError) -> LogFinding? {
    var report = SegmentReport(file: directory.path(of: file.name))
    do throws(LogError) { _ = try MergedFileReader(file.name, in: directory).verify(as: file) } catch {
      try report.add(error)
    }
    return report.findings.first
  }

  /// The names of the merged files on the disk, whether or not the log knows them.
  package func mergedFileNames() throws(LogError) -> [String] {
    try directory.names().filter { MergedFile.point(inName: $0) != nil }
  }

  /// Calls `body` with each batch of the segments from the one that holds `offset` on, until it returns false. Stops at
  /// the first bad bytes.
  package func forEachBatch(
    from offset: Offset, _ body: (RecordBatch, _ file: String, FilePosition) throws -> Bool
  ) throws {
    var stores: [Store] = []
    for base in bases.reversed() {
      let store = try Store.open(in: directory, base: base, incarnation: metadata.incarnation, .reading)
      stores.append(store)
      if store.header.base.nextOffset <= offset { break }
    }
    for (number, store) in stores.reversed().enumerated() {
      let isLast = number == stores.count - 1
      let size = try limit(of: store)
      var cursor = store.scan(to: size)
      walk: while true {
        switch try cursor.next() {
        case .batch(let batch, let position):
          if batch.nextOffset <= offset && (batch.count > 0 || batch.baseOffset < offset) { continue }
          guard try body(batch, store.file.path, position) else { return }
        case .end: break walk
        case .invalid(let what):
          if isLast, pendingCut == nil, case .unused = try store.judge(what, at: cursor.position, size: size) {
            break walk
          }
          throw store.damaged(at: cursor.position, what)
        }
      }
    }
  }

  // MARK: One segment

  private func verify(_ base: LogIndex, after previous: SegmentReport?) throws(LogError) -> SegmentReport {
    var report = SegmentReport(file: directory.path(of: Store.name(base)))
    do throws(LogError) {
      let store = try Store.open(in: directory, base: base, incarnation: metadata.incarnation, .reading)
      report.base = store.header.base
      report.bytes = try limit(of: store).rawValue
      checkContinuity(of: store, after: previous, &report)
      try scan(store, from: startState(of: store, after: previous, &report), isLast: base == bases.last, &report)
    } catch {
      try report.add(error)
    }
    return report
  }

  private func checkContinuity(of store: Store, after previous: SegmentReport?, _ report: inout SegmentReport) {
    let header = store.header
    if let end = previous?.end, end != header.base {
      report.add(
        .damage, store.file.path, FilePosition(8),
        "it begins at \(header.base), but the segment before it ends at \(end)")
    }
    guard let base = previous?.base?.nextIndex else { return }
    if header.previous?.base != base {
      let remembered = header.previous.map { "index \($0.base)" } ?? "none"
      report.add(
        .damage, store.file.path, FilePosition(56),
        "it follows the segment at \(remembered), but the one before it is at index \(base)")
    } else if let bytes = previous?.bytes, let sealed = header.previous, bytes != UInt64(sealed.bytes) {
      report.add(
        .damage, store.file.path, FilePosition(64),
        "the segment before it had \(sealed.bytes) bytes when it was sealed and has \(bytes) now")
    }
  }

  /// The state at the segment's start: of its checkpoint, or of the segments before when that is damaged.
  private func startState(
    of store: Store, after previous: SegmentReport?, _ report: inout SegmentReport
  ) throws(LogError) -> DerivedState {
    let location = FilePosition(UInt64(StoreHeader.bytes))
    let computed = previous?.derived
    do throws(LogError) {
      let checkpoint = try store.checkpoint()
      if let computed, checkpoint != computed, try !differInRebuiltTables(checkpoint, computed) {
        report.add(.damage, store.file.path, location, "the checkpoint does not match the batches before it")
      }
      if computed != nil, store.header.omitsLargeTables, store.stateFile.exists, try store.stateFile.read() == nil {
        report.add(
          .repairable, directory.path(of: store.stateFile.name), FilePosition(0),
          "the state is damaged, but follows from the segments before it")
      }
      return checkpoint
    } catch {
      guard !error.isOfSystem, let computed,
        CRC32C.checksum(of: store.header.checkpoint(of: computed)) == store.header.checkpointChecksum
      else {
        throw error
      }
      report.add(.repairable, store.file.path, location, "the checkpoint is damaged, but can be rebuilt")
      return computed
    }
  }

  /// A repair may have rebuilt the state file of the first segment, and then its large tables are not the original ones.
  private func differInRebuiltTables(_ saved: DerivedState, _ computed: DerivedState) throws(LogError) -> Bool {
    try Store.open(in: directory, base: bases[0], incarnation: metadata.incarnation, .reading).header.omitsLargeTables
      && saved.encodedWithRows(omitsLargeTables: true).bytes == computed.encodedWithRows(omitsLargeTables: true).bytes
  }

  private func scan(
    _ store: Store, from state: DerivedState, isLast: Bool, _ report: inout SegmentReport
  ) throws(LogError) {
    let size = try limit(of: store)
    var replay = Replay(of: store, from: state, to: size)
    walk: while true {
      switch try replay.next() {
      case .batch(let batch, let position):
        report.batches += 1
        do throws(BatchError) { try batch.validateRecords() } catch {
          report.add(.damage, store.file.path, position, error.description)
        }
      case .end: break walk
      case .invalid(let what):
        try judge(what, in: store, at: replay.scanned, size: size, isLast: isLast, &report)
        break walk
      }
    }
    report.end = replay.end
    report.derived = replay.derived
    if let pendingCut, isLast, !report.isDamaged { try judge(pendingCut, in: store, &report) }
    if !isLast { try compareIndex(of: store, with: replay.entries, &report) }
  }

  private func judge(_ cut: CutIntent, in store: Store, _ report: inout SegmentReport) throws(LogError) {
    if let damage = try cut.damage(of: store) { return try report.add(damage) }
    let location = directory.path(of: CutIntent.name)
    report.add(
      .note, location, FilePosition(0),
      "truncating the log at byte \(cut.position) of \(store.file.path) is unfinished; opening the log will finish it")
  }

  private func judge(
    _ what: String, in store: Store, at position: FilePosition, size: FilePosition, isLast: Bool,
    _ report: inout SegmentReport
  ) throws(LogError) {
    // The bytes that a truncation keeps were synced, whether or not a sync mark follows them.
    guard isLast, pendingCut == nil else { return report.add(.damage, store.file.path, position, what) }
    switch try store.judge(what, at: position, size: size) {
    case .unused: return
    case .torn(let bytes):
      report.add(
        .note, store.file.path, position, "\(bytes) bytes of an unfinished write; opening the log will remove them")
    case .damaged(let what): report.add(.damage, store.file.path, position, what)
    }
  }

  /// The index of the last segment is made anew by every opening, those of the others are to be right.
  private func compareIndex(
    of store: Store, with entries: [IndexEntry], _ report: inout SegmentReport
  ) throws(LogError) {
    let name = Store.name(store.header.base.nextIndex, suffix: Index.suffix)
    let expected = Index.encoded(store.header, entries)
    guard directory.has(name) else {
      return report.add(.repairable, directory.path(of: name), FilePosition(0), "the index is missing")
    }
    let file = try directory.open(name, .reading)
    // One more than expected, to see that the file is longer.
    let found = try file.read(at: 0, count: expected.readableBytes + 1)
    guard found != expected else { return }
    let same = zip(found.readableBytesView, expected.readableBytesView).prefix { $0 == $1 }.count
    report.add(
      .repairable, file.path, FilePosition(UInt64(same)), "the index does not match the store")
  }
}

extension SegmentReport {
  fileprivate init(_ finding: LogFinding) {
    self.init(file: finding.file)
    findings = [finding]
  }

  /// An error of the system is thrown instead.
  fileprivate mutating func add(_ error: LogError) throws(LogError) {
    guard !error.isOfSystem else { throw error }
    switch error {
    case .damaged(let file, let position, let what): add(.damage, file, position, what)
    case _ where error.isOfDisk:
      let what = "\(error); check the disk. If the error stays, copy the directory with ddrescue, and repair the copy"
      findings.append(LogFinding(kind: .damage, file: file, position: FilePosition(0), what: what, diskError: error))
    default: add(.damage, file, FilePosition(0), error.description)
    }
  }
}
