package import NIOCore
import Synchronization

/// The merged files in a log's directory: which are there and sound, and which of them readers get.
///
/// Any thread may read. One at a time changes it.
package final class MergedFiles: Sendable {
  private struct State {
    /// The directories of the files that were found.
    var runs: [MergedFile: [StoredRun]] = [:]
    /// Their sound blocks are served until they are replaced.
    var damaged: Set<MergedFile> = []
    var catalog: MergedCatalog
  }

  private let directory: Directory
  private let state: Mutex<State>

  init(in directory: Directory) {
    self.directory = directory
    state = Mutex(State(catalog: MergedCatalog([], runs: [:], end: nil)))
  }

  var catalog: MergedCatalog { state.withLock { $0.catalog } }

  /// Readers get these files from now on, as far as they are here.
  ///
  /// - Parameter end: the first entry that is needed beside them.
  func serve(_ files: [MergedFile], end: LogIndex) {
    let catalog = catalog(of: files, end: end)
    state.withLock { $0.catalog = catalog }
  }

  func catalog(of files: [MergedFile], end: LogIndex) -> MergedCatalog {
    var runs: [MergedFile: [StoredRun]] = [:]
    for file in files { runs[file] = try? self.runs(of: file) }
    return MergedCatalog(files, runs: runs, end: end)
  }

  func runs(of file: MergedFile) throws(LogError) -> [StoredRun] {
    if let known = state.withLock({ $0.runs[file] }) { return known }
    let runs = try MergedFileReader(file.name, in: directory).runs(of: file)
    state.withLock { $0.runs[file] = runs }
    return runs
  }

  /// Those that readers should get, and that are missing or known to be damaged.
  package var lacking: [MergedFile] {
    let (catalog, damaged) = state.withLock { ($0.catalog, $0.damaged) }
    return damaged.isEmpty ? catalog.missing : catalog.files.filter(damaged.union(catalog.missing).contains)
  }

  /// The files that readers should get.
  package var files: [MergedFile] { catalog.files }

  /// Whatever goes wrong in `body` is a reason to fetch the file again.
  func reading<Result>(
    _ file: MergedFile, _ body: (MergedFileReader) throws(LogError) -> Result
  ) throws(LogError) -> Result {
    do throws(LogError) { return try body(try MergedFileReader(file.name, in: directory)) } catch {
      suspect(file)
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
      suspect(file)
      throw error
    }
  }

  private func suspect(_ file: MergedFile) { state.withLock { if $0.runs[file] != nil { $0.damaged.insert(file) } } }

  private func accept(_ file: MergedFile, _ runs: [StoredRun]) {
    state.withLock {
      $0.runs[file] = runs
      $0.damaged.remove(file)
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

  /// Removes the files that the manifest has no use for, and that no later one can name.
  func removeObsolete(by manifest: Manifest) throws(LogError) {
    let needed = Set(manifest.files.map(\.name))
    let obsolete = try directory.names().filter { name in
      guard let point = MergedFile.point(inName: name) else { return false }
      return !needed.contains(name) && point <= manifest.revision && point != manifest.pending?.index
    }
    // Whoever named the files that replace them may have been killed before it synced.
    try directory.sync()
    let gone = Set(obsolete)
    state.withLock { state in
      state.runs = state.runs.filter { !gone.contains($0.key.name) }
      state.damaged = state.damaged.filter { !gone.contains($0.name) }
    }
    for name in obsolete { try directory.remove(name) }
  }
}

/// Where one set of merged files has the records of each partition.
final class MergedCatalog: Sendable {
  /// A row in the directory of a file.
  struct Location {
    var file: UInt32
    var row: UInt32
  }

  let files: [MergedFile]
  let missing: [MergedFile]
  /// The first entry that is needed beside the files; nil in a cluster without topics.
  let end: LogIndex?
  /// Of each file; empty for one that is missing.
  let directories: [[StoredRun]]
  /// In the order of their offsets.
  private let locations: [PartitionNumber: [Location]]

  init(_ files: [MergedFile], runs: [MergedFile: [StoredRun]], end: LogIndex?) {
    let directories = files.map { runs[$0] ?? [] }
    var locations: [PartitionNumber: [Location]] = [:]
    for (file, rows) in directories.enumerated() {
      for (row, stored) in rows.enumerated() {
        locations[stored.run.partition, default: []].append(Location(file: UInt32(file), row: UInt32(row)))
      }
    }
    func start(_ location: Location) -> Offset {
      directories[Int(location.file)][Int(location.row)].run.offsets.lowerBound
    }
    self.locations = locations.mapValues { $0.sorted { start($0) < start($1) } }
    (self.files, self.directories, self.end) = (files, directories, end)
    missing = files.filter { runs[$0] == nil }
  }

  subscript(location: Location) -> (file: MergedFile, stored: StoredRun) {
    (files[Int(location.file)], directories[Int(location.file)][Int(location.row)])
  }

  /// The runs of a partition that end behind `offset`.
  func locations(of partition: PartitionNumber, from offset: Offset) -> ArraySlice<Location> {
    let all = locations[partition] ?? []
    return all[all.sortedIndex { self[$0].stored.run.offsets.upperBound <= offset }...]
  }
}
