package import LogFormat
package import NIOCore
package import ReplicatedState
import Synchronization

/// The merged files in a log's directory: which are there and sound, and which of them readers get.
///
/// Any thread may read. One at a time changes it.
package final class MergedFiles: Sendable {
  struct State {
    /// The directories of the files that were found, unless they are read through an index.
    var runs: [MergedFile: RunDirectory] = [:]
    /// Their sound blocks are served until they are replaced.
    var damaged: Set<MergedFile> = []
    /// The system or the disk has refused to read these. They may be sound, so they are tried again.
    var unreadable: [MergedFile: LogError] = [:]
    var indexes = RunIndexes()
    /// The indexed files that are on the disk too.
    var copies: Set<MergedFile> = []
    var catalog = MergedCatalog([], unindexed: [], runs: [:], stored: FileMap(), indexes: RunIndexes(), end: nil)
  }

  /// A copy syncs after this many bytes anyway.
  private static let copyBytes = 1 << 20

  let directory: Directory
  let state = Mutex(State())
  let chunks: Mutex<ChunkCache>
  let times: TimeIndexes

  init(in directory: Directory, cache: ChunkCache.Limits) throws(LogError) {
    self.directory = directory
    chunks = Mutex(ChunkCache(cache))
    times = TimeIndexes(in: directory)
    try openIndexes()
  }

  var catalog: MergedCatalog { state.withLock { $0.catalog } }

  /// Whether readers get every file of the manifest, or of a later one.
  package func serves(_ manifest: Manifest) -> Bool {
    catalog.progress.generation >= manifest.generation && lacking.isEmpty
  }

  /// Readers get these files from now on, as far as they are here or indexed.
  ///
  /// - Parameter end: the first entry that is needed beside them.
  func serve(
    _ files: [MergedFile], stored: FileMap<RemoteFolder>, end: LogIndex?, progress: MergedCatalog.Progress
  ) {
    let catalog = catalog(of: files, stored: stored, end: end, progress: progress)
    state.withLock { state in
      state.catalog = catalog
      state.unreadable = state.unreadable.filter { files.contains($0.key) && !catalog.isIndexed($0.key) }
      for file in state.runs.keys.filter(catalog.isIndexed) {
        state.runs[file] = nil
        state.damaged.remove(file)
      }
    }
  }

  func catalog(
    of files: [MergedFile], stored: FileMap<RemoteFolder>, end: LogIndex?,
    progress: MergedCatalog.Progress = .init()
  ) -> MergedCatalog {
    let indexes = state.withLock { $0.indexes }
    var runs: [MergedFile: RunDirectory] = [:]
    let unindexed = files.filter { !stored.contains($0) || !indexes.contains($0) }
    // A new member lacks all stored files, and one listing is quicker than a failed open for each.
    let names = unindexed.count > RunIndex.maximumFiles ? try? directory.names() : nil
    for file in names.map(unindexed.named) ?? unindexed { runs[file] = try? localRuns(of: file) }
    return MergedCatalog(
      files, unindexed: unindexed, runs: runs, stored: stored, indexes: indexes, end: end, progress: progress)
  }

  func runs(of file: MergedFile) throws(LogError) -> RunDirectory {
    guard let index = state.withLock({ $0.runs[file] == nil ? $0.indexes[file] : nil }) else {
      return try localRuns(of: file)
    }
    return RunDirectory(try directories(in: index) { $0 == file }[0].runs)
  }

  func localRuns(of file: MergedFile) throws(LogError) -> RunDirectory {
    if let known = state.withLock({ $0.runs[file] }) { return known }
    let runs: RunDirectory
    do throws(LogError) { runs = RunDirectory(try MergedFileReader(file.name, in: directory).runs(of: file)) } catch {
      if error.isOfSystem || error.isOfDisk { suspect(file, error) }
      throw error
    }
    state.withLock { $0.runs[file] = runs }
    return runs
  }

  /// Those that readers should get, and that are missing, unreadable or known to be damaged.
  package var lacking: [MergedFile] {
    let (catalog, damaged) = state.withLock { ($0.catalog, $0.damaged.union($0.unreadable.keys)) }
    return damaged.isEmpty ? catalog.missing : catalog.files.filter(damaged.union(catalog.missing).contains)
  }

  /// The errors with which the system has refused to read files. Those files must not be replaced.
  package var unreadable: [MergedFile: LogError] { state.withLock { $0.unreadable.filter(\.value.isOfSystem) } }

  /// Reads the files again that the system or the disk has refused, and forgets the errors that have passed.
  func retryUnreadable() {
    // A failure notes itself.
    for file in state.withLock({ $0.unreadable }).keys.inMergeOrder { try? verify(file) }
  }

  /// Whether a reader could get a record here that a tombstone has deleted, although the tombstone's age is counted already. That
  /// reader might then miss the tombstone.
  package func isOutdated(at offset: Offset, of partition: PartitionNumber, by committed: Manifest) -> Bool {
    guard let mark = committed.marks[partition], offset < mark.offset else { return false }
    let served = catalog.progress
    return served.generation < committed.generation && served.marks[partition] != mark
  }

  /// The files that readers should get.
  package var files: [MergedFile] { catalog.files }

  /// Those of ``files`` that should be on the disk: all but the evicted ones.
  package var localFiles: [MergedFile] {
    let (catalog, copies) = state.withLock { ($0.catalog, $0.copies) }
    return catalog.unindexed + copies.filter(catalog.isIndexed).inMergeOrder
  }

  /// Whatever goes wrong in `body` is a reason to fetch the file again, except for an error of the system.
  func reading<Result>(
    _ file: MergedFile, _ body: (MergedFileReader) throws(LogError) -> Result
  ) throws(LogError) -> Result {
    do throws(LogError) { return try body(try MergedFileReader(file.name, in: directory)) } catch {
      suspect(file, error)
      throw error
    }
  }

  /// Reads all of a file, and notes whether it is sound.
  package func verify(_ file: MergedFile) throws(LogError) {
    accept(file, try reading(file) { (reader) throws(LogError) in try reader.verify(as: file) })
  }

  /// The same for one that was opened earlier, and may have lost its name.
  package func verify(_ file: MergedFile, opened: any File) throws(LogError) {
    do throws(LogError) { _ = try MergedFileReader(opened).verify(as: file) } catch {
      suspect(file, error)
      throw error
    }
  }

  /// The copy of an indexed file is only a cache, so it goes.
  private func suspect(_ file: MergedFile, _ error: LogError) {
    state.withLock { state in
      state.unreadable[file] = (error.isOfSystem || error.isOfDisk) && !state.catalog.isIndexed(file) ? error : nil
      if !error.isOfSystem, state.runs[file] != nil { state.damaged.insert(file) }
    }
    if error.damagedFile != nil { try? evict(file) }
  }

  private func accept(_ file: MergedFile, _ runs: [StoredRun]) {
    // Catalogs and surveys share the directory that is known.
    let directory = state.withLock { $0.runs[file] } ?? RunDirectory(runs)
    state.withLock {
      if $0.indexes[file] != nil { $0.copies.insert(file) }
      if !$0.catalog.isIndexed(file) { $0.runs[file] = directory }
      $0.damaged.remove(file)
      $0.unreadable[file] = nil
    }
  }

  // MARK: Copying

  /// It can be read for as long as it is held, even after a merge has replaced it.
  package func open(_ file: MergedFile) throws(LogError) -> any File { try directory.open(file.name, .reading) }

  package func read(_ file: MergedFile, at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    try open(file).read(at: min(position, file.bytes), count: count)
  }

  package func beginCopy(of file: MergedFile) throws(LogError) -> UnfinishedFile {
    try UnfinishedFile(file.name, in: directory)
  }

  /// Checks every byte of the copy before it gets its name.
  package func finish(_ copy: UnfinishedFile, as file: MergedFile) throws(LogError) {
    let runs = try MergedFileReader(copy.name, in: directory).verify(as: file)
    try copy.finish(as: file)
    accept(file, runs)
  }

  /// Copies a file that was made in another directory.
  package func copy(_ file: MergedFile, from source: any File) throws(LogError) {
    let copy = try beginCopy(of: file)
    for position in stride(from: 0, to: file.bytes, by: Self.copyBytes) {
      try copy.write(source.read(at: position, count: Self.copyBytes), at: position)
    }
    try finish(copy, as: file)
  }

  /// Removes the files that the manifest has no use for, and that no later one can name.
  func removeObsolete(by manifest: Manifest) throws(LogError) {
    let names = try directory.names()
    let needed = Set(manifest.files.named(in: names).map(\.name))
    let obsolete = names.filter { manifest.hasPassed(fileNamed: $0) && !needed.contains($0) }
    // Whoever named the files that replace them may have been killed before it synced.
    try directory.sync()
    let gone = Set(obsolete)
    state.withLock { state in
      state.runs = state.runs.filter { !gone.contains($0.key.name) }
      state.damaged = state.damaged.filter { !gone.contains($0.name) }
      state.copies = state.copies.filter { !gone.contains($0.name) }
    }
    for name in obsolete { try directory.remove(name) }
    try times.removeObsolete(by: manifest, names: names)
    try tidyIndexes(by: manifest, names: names)
  }
}
