import LogFormat
package import NIOCore
package import ReplicatedState
import Synchronization

/// The indexes of one log. No two have the same file.
struct RunIndexes: Sendable {
  private(set) var all: [RunIndex] = []
  private var byFile = FileMap<RunIndex>()
  /// No file in the directory has this number or a larger one.
  var nextNumber: UInt64 = 1

  subscript(file: MergedFile) -> RunIndex? { byFile[file] }
  func contains(_ file: MergedFile) -> Bool { byFile.contains(file) }

  mutating func add(_ index: RunIndex) {
    all.append(index)
    for member in index.members { byFile[member.file] = index }
  }

  mutating func remove(_ index: RunIndex) {
    all.removeAll { $0 === index }
    for member in index.members where byFile[member.file] === index { byFile[member.file] = nil }
  }
}

/// Indexing stored files, so that they can leave the disk.
extension MergedFiles {
  /// The largest index that another member may send.
  package static let maximumIndexBytes = RunIndex.maximumBytes
  /// One index has no more, so this many are worth adding at once.
  package static let filesInIndex = RunIndex.maximumFiles

  /// An index that is damaged or was replaced is left out, and removed with the next obsolete files.
  func openIndexes() throws(LogError) {
    let names = try directory.names()
    var indexes = RunIndexes()
    for number in names.compactMap(RunIndex.number).sorted(by: >) {
      indexes.nextNumber = max(indexes.nextNumber, number &+ 1)
      do throws(LogError) {
        let index = try RunIndex(number, from: directory.open(RunIndex.name(number), .reading))
        if index.members.allSatisfy({ indexes[$0.file] == nil }) { indexes.add(index) }
      } catch { guard error.damagedFile != nil else { throw error } }
    }
    let copies = Set(indexes.all.flatMap { $0.members.map(\.file) }.named(in: names))
    state.withLock { [indexes] in ($0.indexes, $0.copies) = (indexes, copies) }
  }

  /// Whether readers go by other indexes than there are now.
  var hasNewIndexes: Bool { state.withLock { !$0.catalog.indexes.all.elementsEqual($0.indexes.all, by: ===) } }

  // MARK: Reading

  /// A damaged index is forgotten, so that its files are lacking.
  func reading<Result>(_ index: RunIndex, _ body: (any File) throws(LogError) -> Result) throws(LogError) -> Result {
    do throws(LogError) { return try body(try directory.open(index.name, .reading)) } catch {
      guard error.damagedFile != nil else { throw error }
      state.withLock { $0.indexes.remove(index) }
      throw .elsewhere(why: error.finding)
    }
  }

  /// Those of the catalog's files.
  func runs(of span: RunIndex.Span, in index: RunIndex, _ catalog: MergedCatalog) throws(LogError) -> [LocatedRun] {
    try reading(index) { (file) throws(LogError) in try index.entries(of: span, in: file) }.compactMap { entry in
      let file = index.members[entry.member].file
      return catalog.stored[file] == nil ? nil : LocatedRun(file: file, stored: entry.stored, isIndexed: true)
    }
  }

  func directories(in index: RunIndex, where isWanted: (MergedFile) -> Bool) throws(LogError) -> [FileDirectory] {
    try reading(index) { (file) throws(LogError) in try index.directories(in: file, where: isWanted) }
  }

  /// Reads all of an index; nothing if it was replaced.
  func verifyIndex(_ number: UInt64, _ pace: @escaping ReadPace) throws(LogError) {
    guard let index = catalog.indexes.all.first(where: { $0.number == number }) else { return }
    try reading(index) { (file) throws(LogError) in
      let paced = PacedFile(file, pace)
      _ = try RunIndex(number, from: paced).directories(in: paced)
    }
  }

  // MARK: Members

  /// A part of the index that has the file, for another member's ``importIndex(_:)``.
  package func readIndex(of file: MergedFile, at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    guard let index = state.withLock({ $0.indexes[file] }) else { throw .elsewhere(why: "it has not indexed the file") }
    return try directory.open(index.name, .reading).read(at: min(position, UInt64(RunIndex.maximumBytes)), count: count)
  }

  /// Takes the directories of the stored files that are lacking here.
  ///
  /// - Parameter serves: false leaves it to the next ``FileKeeper/keep(_:leads:pace:)`` to show them to readers, which takes a pass
  ///   over all files.
  package func importIndex(_ bytes: ByteBuffer, serves: Bool = true) throws(LogError) {
    let file = MemoryFile("the index", bytes)
    try index(RunIndex(0, from: file).directories(in: file, where: catalog.stored.contains), serves: serves)
  }

  package func hasIndex(of file: MergedFile) -> Bool { state.withLock { $0.indexes.contains(file) } }

  // MARK: Archives

  /// One index of the first of these files, as many as fit and are indexed here. nil if the first is not.
  package func exportIndex(of files: some Sequence<MergedFile>) throws(LogError) -> (bytes: ByteBuffer, fileCount: Int)?
  {
    let indexes = state.withLock { $0.indexes }
    var (wanted, runCount) = (Set<MergedFile>(), 0)
    for file in files.prefix(RunIndex.maximumFiles) {
      guard let member = indexes[file]?.members.first(where: { $0.file == file }) else { break }
      runCount += Int(member.totals.count)
      guard wanted.isEmpty || runCount <= RunIndex.maximumRuns else { break }
      wanted.insert(file)
    }
    var found: [FileDirectory] = []
    let numbers = Set(wanted.compactMap { indexes[$0]?.number })
    for index in indexes.all where numbers.contains(index.number) {
      found += try directories(in: index, where: wanted.contains)
    }
    return found.isEmpty ? nil : (RunIndex.encoded(found), found.count)
  }

  /// Takes the directories of the wanted files from the result of ``exportIndex(of:)``, whose checksum the caller has checked.
  ///
  /// - Returns: the files of the index.
  package func adoptIndex(_ bytes: ByteBuffer, for wanted: Set<MergedFile>) throws(LogError) -> [MergedFile] {
    let file = MemoryFile("the index", bytes)
    let (source, indexes) = (try RunIndex(0, from: file), state.withLock { $0.indexes })
    let files = source.members.map(\.file)
    if files.allSatisfy({ wanted.contains($0) && indexes[$0] == nil }) {
      try replace([], by: bytes)
    } else {
      try index(source.directories(in: file, where: wanted.contains))
    }
    return files
  }

  // MARK: Writing

  /// Indexes the stored files whose directories can be read here.
  func indexLocalFiles(of manifest: Manifest) throws(LogError) {
    let indexes = state.withLock { $0.indexes }
    let files = manifest.files.filter { !indexes.contains($0) && manifest.stored.contains($0) }
    try index(files.compactMap { file in (try? localRuns(of: file)).map { FileDirectory(file, runs: Array($0)) } })
  }

  /// Durable on return. Each new index takes in the earlier ones that are no larger, so a run is written only a few times.
  package func index(_ directories: [FileDirectory], serves: Bool = true) throws(LogError) {
    var rest = state.withLock { state in directories.filter { state.indexes[$0.file] == nil } }[...]
    while let first = rest.popFirst() {
      var (batch, runCount, absorbed) = ([first], first.runs.count, [RunIndex]())
      func fits(files: Int, runs: Int) -> Bool {
        batch.count + files <= RunIndex.maximumFiles && runCount + runs <= RunIndex.maximumRuns
      }
      while let next = rest.first, fits(files: 1, runs: next.runs.count) {
        batch.append(rest.removeFirst())
        runCount += next.runs.count
      }
      let new = batch.map(\.file)
      for earlier in state.withLock({ $0.indexes.all }).sorted(by: { $0.members.count < $1.members.count }) {
        guard earlier.members.count <= batch.count, fits(files: earlier.members.count, runs: earlier.runCount),
          let found = try? self.directories(in: earlier, where: { _ in true })
        else { break }
        batch += found
        runCount += earlier.runCount
        absorbed.append(earlier)
      }
      let copies = new.filter { directory.has($0.name) }
      state.withLock { $0.copies.formUnion(copies) }
      try replace(absorbed, by: RunIndex.encoded(batch), serves: serves || !absorbed.isEmpty)
    }
  }

  /// Takes the files out of the indexes that were replaced, or that members keep again.
  func tidyIndexes(by manifest: Manifest, names: [String]) throws(LogError) {
    let (indexes, copies) = state.withLock { ($0.indexes.all, $0.copies) }
    let current = Set(indexes.map(\.number))
    for name in names where RunIndex.number(inName: name).map(current.contains) == false { try directory.remove(name) }
    guard !indexes.isEmpty else { return }
    func isNeeded(_ file: MergedFile) -> Bool {
      // After a restart, the committed state may be older than the index for a moment.
      manifest.stored.contains(file)
        || (manifest.files.made(by: file.point).contains(file)
          ? !copies.contains(file) : file.point > manifest.revision)
    }
    for index in indexes where !index.members.allSatisfy({ isNeeded($0.file) }) {
      // An index with too much is only slower. The next change of the manifest tries again.
      try? replace([index], by: directories(in: index, where: isNeeded))
    }
  }

  private func replace(_ old: [RunIndex], by directories: [FileDirectory]) throws(LogError) {
    try replace(old, by: directories.isEmpty ? nil : RunIndex.encoded(directories))
  }

  private func replace(_ old: [RunIndex], by bytes: ByteBuffer?, serves: Bool = true) throws(LogError) {
    var new: RunIndex?
    if let bytes {
      let number = state.withLock { state in
        defer { state.indexes.nextNumber += 1 }
        return state.indexes.nextNumber
      }
      let file = try UnfinishedFile(RunIndex.name(number), in: directory)
      try file.write(bytes, at: 0)
      try file.finish(named: RunIndex.name(number))
      new = try RunIndex(number, from: MemoryFile("the index", bytes))
    }
    let served = state.withLock { [new] state in
      for index in old { state.indexes.remove(index) }
      if let new { state.indexes.add(new) }
      return state.catalog
    }
    if serves { serve(served.files, stored: served.stored, end: served.end, progress: served.progress) }
    for index in old { try directory.remove(index.name) }
  }
}
