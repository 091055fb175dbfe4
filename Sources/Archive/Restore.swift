package import CommitLog
import NIOCore
import Raft

/// Makes a log what a backup says. It blocks on the disk.
///
/// Merges since the base are carried out again and must come to the checksums that the cluster committed. So the archive needs no
/// file that lived between two bases, and a restore no more room than the cluster had. Of stored files it takes only the
/// directories: the new cluster borrows their objects.
package struct Restore: Sendable {
  package struct Timeouts: Sendable {
    /// How long the store may be out of reach at a time. Beginning again can cost hours.
    package var outage = Duration.seconds(3600)
    /// Between two attempts.
    package var pause = Duration.seconds(2)

    package init() {}
  }

  package struct Outcome: Sendable {
    /// The damaged or missing objects that the restore did without.
    package var faults: [String] = []
    /// Places where a piece does not begin with the entry before it, so that only offsets and terms could be checked.
    package var unchained = 0
  }

  /// A file of this name in a data directory says that a restore into it has not finished.
  package static let markerName = "restoring"

  /// Of one entry that says where files are: 100 KB.
  private static let filesInEntry = 4096
  /// Pieces that are fetched at a time, and their bytes together.
  private static let (width, windowBytes): (Int, UInt64) = (16, 32 << 20)
  /// Run indexes that are fetched at a time. Each has about 10 MiB at most.
  private static let runIndexWidth = 4
  /// More elections than the old cluster will have had since. Kafka's clients ignore a leader whose epoch they have seen passed.
  private static let termLeap = 1_000_000

  /// Whether stored files stay in object storage. Otherwise the disk must hold them all.
  package var borrows = true

  private let url: String
  private let index: ArchiveIndex
  private let store: WaitingStore
  private let time: Timestamp?
  private let backup: ArchiveIndex.Backup

  /// - Parameters:
  ///   - url: of the archive.
  ///   - time: what was appended later is left out; nil: nothing is.
  ///   - note: told why the restore waits or takes another way.
  package init(
    _ index: ArchiveIndex, in store: any ObjectStore, at url: String = "s3://archive", to time: Timestamp?,
    timeouts: Timeouts = Timeouts(),
    note: @escaping @Sendable (String) -> Void = { _ in }
  ) throws(ArchiveError) {
    (self.index, self.store, self.time) = (index, WaitingStore(store: store, timeouts: timeouts, note: note), time)
    (self.url, backup) = (url, try index.backup(at: time))
  }

  package var remoteFiles: RemoteFiles { RemoteFiles(store) }

  /// The archive's own copy if it has one, since the archive may have been copied elsewhere, or have stopped borrowing since.
  private func folder(of file: MergedFile, named: RemoteFolder?) -> RemoteFolder {
    let own = RemoteFolder(url: url, name: index.cluster)
    return index.files[file.name] == file.bytes ? own : named ?? own
  }

  /// All that was acknowledged before it will be there.
  package var until: Timestamp { backup.until }

  /// - Parameters:
  ///   - log: a new one.
  ///   - progress: told of the bytes so far, and of all.
  @discardableResult
  package func run(into log: Log, progress: (UInt64, UInt64) -> Void = { _, _ in }) async throws -> Outcome {
    var (outcome, index, backup) = (Outcome(), index, backup)
    var fileBytes: UInt64?
    while fileBytes == nil {
      do { fileBytes = try await begin(backup, in: log, progress) } catch let fault as ObjectFault {
        outcome.faults.append(fault.description)
        index.remove([index.key(backup.base.name)])
        guard let earlier = try? index.backup(at: time), earlier.until == until else {
          throw ArchiveError(
            outcome.faults.joined(separator: "; ") + "; no earlier base reaches \(until.rfc3339): choose another time")
        }
        store.note("\(fault); going on with the base before")
        backup = earlier
      }
    }
    let before = fileBytes ?? 0
    try await replay(backup, into: log, &outcome) { progress(before + $0, before + $1) }
    return outcome
  }

  /// Gives the log the state and the files of the base.
  ///
  /// - Returns: the bytes of the files.
  private func begin(
    _ backup: ArchiveIndex.Backup, in log: Log, _ progress: (UInt64, UInt64) -> Void
  ) async throws -> UInt64 {
    let base = try await BaseContents(backup.base, from: index.folder, in: store)
    let located = base.files.map { (file: $0, folder: folder(of: $0, named: base.stored[$0])) }
    let borrowed = located.filter { borrows && base.stored[$0.file] != nil }
    let copied = located.filter { !borrows || base.stored[$0.file] == nil }
    let all = (copied.map(\.file.bytes) + backup.pieces.map(\.bytes)).reduce(0, &+)
    var done: UInt64 = 0
    try await indexStoredFiles(borrowed, in: log) { progress(0, all) }
    for (file, folder) in copied {
      do {
        try await remoteFiles.download(file, in: folder, to: log.merged) { progress(done + $0, all) }
      } catch let fault as ObjectFault where base.stored[file] == nil {
        throw ObjectFault(key: index.folder.key(file), damage: fault.damage)
      }
      done += file.bytes
    }
    // Last, so that the log is still new if another base has to stand in.
    try log.reset(to: base.start, state: base.state)
    return done
  }

  /// From the archive's run indexes as far as they go, and otherwise from the object of each file.
  private func indexStoredFiles(
    _ files: [(file: MergedFile, folder: RemoteFolder)], in log: Log, progress: () -> Void
  ) async throws {
    // The listing shows that these objects exist. For the others, reading the directory shows it.
    let listed = Set(files.map(\.file).filter { index.files[$0.name] == $0.bytes })
    let listing = listed.isEmpty ? [:] : try await store.list(index.key(RunIndexObjects.prefix))
    let objects = RunIndexObjects(in: index.folder, listing: listing, stored: listed).useful
    var unindexed = Set(files.map(\.file))
    for first in stride(from: 0, to: objects.count, by: Self.runIndexWidth) {
      for case let bytes? in try await objects[first...].prefix(Self.runIndexWidth).map(
        width: Self.runIndexWidth, fetch)
      {
        unindexed.subtract(try log.merged.adoptIndex(bytes, for: listed).filter(listed.contains))
      }
      progress()
    }
    let rest = files.filter { unindexed.contains($0.file) }
    for first in stride(from: 0, to: rest.count, by: MergedFiles.filesInIndex) {
      try log.merged.index(await remoteFiles.directories(of: Array(rest[first...].prefix(MergedFiles.filesInIndex))))
      progress()
    }
  }

  /// nil if it is missing or damaged.
  private func fetch(_ object: RunIndexObjects.Object) async throws -> ByteBuffer? {
    let key = index.key(object.name)
    do {
      guard 1...UInt64(MergedFiles.maximumIndexBytes) ~= object.bytes else {
        throw ObjectFault(key: key, damage: "it has \(object.bytes) bytes")
      }
      let bytes = try await store.read(key, 0..<object.bytes, of: object.bytes)
      guard CRC32C.checksum(of: bytes) == object.checksum else {
        throw ObjectFault(key: key, damage: "it fails its checksum")
      }
      return bytes
    } catch let fault as ObjectFault {
      store.note("\(fault); reading the directories of its files instead")
      return nil
    }
  }

  private func replay(
    _ backup: ArchiveIndex.Backup, into log: Log, _ outcome: inout Outcome, _ progress: (UInt64, UInt64) -> Void
  ) async throws {
    let keeper = FileKeeper(log)
    var chain = PieceChain(backup, to: time)
    var (rest, unusable) = (chain.route(through: backup.pieces)[...], Set<String>())
    var (done, all): (UInt64, UInt64) = (0, rest.map(\.bytes).reduce(0, &+))
    var faults: [ObjectFault] = []
    while !chain.isComplete {
      try Task.checkCancellation()
      guard !rest.isEmpty else {
        throw ArchiveError(
          faults.map { "\($0); " }.joined() + "no other object has entry \(chain.next): choose an earlier time")
      }
      var bytes: UInt64 = 0
      let window = rest.prefix(Self.width).prefix { piece in
        defer { bytes &+= piece.bytes }
        return bytes < Self.windowBytes
      }
      rest = rest.dropFirst(window.count)
      for (piece, result) in zip(window, try await fetch(window)) {
        if case .failure(let fault) = result {
          faults.append(fault)
          unusable.insert(fault.key)
          // The leader may have joined the piece with others, or uploaded its entries again.
          let listing = try await store.list(index.key("entries/")).filter { !unusable.contains($0.key) }
          rest = chain.route(through: ArchiveIndex(cluster: index.cluster, listing: listing).pieces)[...]
          all = rest.map(\.bytes).reduce(done, &+)
          break
        }
        let entries = try chain.accept(result.get(), of: index.key(piece.name))
        try await append(entries[...], to: log, keeper, from: backup.base)
        done += piece.bytes
        progress(done, all)
      }
    }
    try await settle(log, keeper)
    outcome.faults += faults.filter { $0.damage != nil }.map(\.description)
    outcome.unchained = chain.unchained
  }

  private func fetch(_ pieces: ArraySlice<ArchiveIndex.Piece>) async throws -> [Result<[RecordBatch], ObjectFault>] {
    try await pieces.map(width: Self.width) { [folder = index.folder, store] piece in
      do { return .success(try await piece.read(from: folder, in: store)) } catch let fault as ObjectFault {
        return .failure(fault)
      }
    }
  }

  /// Appends to a restored log where its stored files are to be read, if that is not where the old cluster had them.
  package func relocateStoredFiles(of log: Log) throws(LogError) {
    let manifest = log.derivedState.manifest
    let moved = manifest.files.compactMap { file -> (file: MergedFile, folder: RemoteFolder?)? in
      guard let named = manifest.stored[file] else { return nil }
      let found = borrows ? folder(of: file, named: named) : nil
      return found == named ? nil : (file, found)
    }
    // All go to the same place: the archive's own folder, or the disk.
    for first in stride(from: 0, to: moved.count, by: Self.filesInEntry) {
      let (end, time) = (log.acceptedEnd, log.derivedState.maximumAppendTime)
      let change = MergeChange.stored(moved[0].folder, moved[first...].prefix(Self.filesInEntry).map(\.file))
      try log.append([
        RecordBatch.mergeChange(change, timestamp: time).stamped(
          index: end.nextIndex, term: end.lastTerm, baseOffset: end.nextOffset, appendTime: time)
      ])
    }
    try log.flush()
    log.serveMergedFiles(of: log.derivedState)
  }

  /// Downloads each borrowed file of a restored log in turn, checks every byte, and evicts it again.
  ///
  /// - Parameter progress: told of the bytes so far, and of all.
  /// - Returns: the objects that are missing or damaged.
  package func verifyStoredFiles(of log: Log, progress: (UInt64, UInt64) -> Void) async throws -> [String] {
    let manifest = log.derivedState.manifest
    let files = manifest.files.filter(log.merged.isEvicted)
    let all = files.reduce(0) { $0 + $1.bytes }
    var (faults, done) = ([String](), UInt64(0))
    for file in files {
      do {
        let folder = folder(of: file, named: manifest.stored[file])
        try await remoteFiles.download(file, in: folder, to: log.merged) { progress(done + $0, all) }
        try log.merged.evict(file)
      } catch let fault as ObjectFault { faults.append(fault.description) }
      done += file.bytes
    }
    return faults
  }

  /// Makes a restored log the start of another cluster, whose only member will be the node that opens it.
  package static func beginCluster(_ id: String, in log: Log) throws(LogError) {
    try log.saveVote(HardState(term: log.flushedEnd.lastTerm.advanced(by: termLeap)).encoded())
    try log.beginCluster(id)
  }

  private func append(
    _ entries: ArraySlice<RecordBatch>, to log: Log, _ keeper: FileKeeper, from base: ArchiveIndex.Base
  ) async throws {
    var rest = entries
    while !rest.isEmpty {
      try Task.checkCancellation()
      let last = rest.firstIndex { $0.kind == .mergeChange } ?? rest.endIndex - 1
      try log.append(Array(rest[...last]))
      rest = rest[(last + 1)...]
      if log.acceptedEnd.nextIndex >= base.entries.upperBound { try await settle(log, keeper) }
    }
  }

  /// Does what a replica does with the entries so far.
  private func settle(_ log: Log, _ keeper: FileKeeper) async throws {
    try log.flush()
    let state = log.derivedState
    let chore = try keeper.keep(state)
    if borrows, state.manifest.pending == nil { for file in log.merged.evictableFiles { try log.merged.evict(file) } }
    switch chore {
    case .download(let files):
      do {
        for file in files {
          let folder = folder(of: file, named: state.manifest.stored[file])
          try await remoteFiles.download(file, in: folder, to: log.merged) { _ in }
        }
      } catch let fault as ObjectFault {
        // The cluster may have abandoned the merge for the same reason.
        if let point = state.manifest.pending { keeper.fail(point, why: fault.description) }
      }
      try await settle(log, keeper)
    case .removeEntries(let end) where end.rawValue > 0:
      try log.removeSegments(before: Offset(.max), committed: LogIndex(end.rawValue - 1))
    case .removeEntries:
      if state.clusterVersion < .topics, state.retainedFrom > log.startOffset {
        try log.removeSegments(before: state.retainedFrom)
      }
    case .fetch(let files):
      let why = if case .failed(let why) = keeper.report.outcome { why } else { "its checksum differs" }
      throw ArchiveError("cannot make \(files[0].name) again: \(why)")
    }
  }
}
