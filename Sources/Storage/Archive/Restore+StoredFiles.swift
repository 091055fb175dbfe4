import Basics
package import CommitLog
import LogFormat
import NIOCore
import NIOPosix
import ReplicatedState

/// The merged files of a restore that are in object storage: indexing, verifying, and doing without those that are lost.
extension Restore {
  /// One entry that says where this many files are has 100 KB.
  private static let filesInEntry = 4096
  /// Run indexes that are fetched at a time. Each has about 10 MiB at most.
  private static let runIndexWidth = 4

  /// The archive's own copy if it has one, since the archive may have been copied elsewhere, or have stopped borrowing since.
  func folder(of file: MergedFile, named: RemoteFolder?) -> RemoteFolder {
    let own = RemoteFolder(url: url, name: index.cluster)
    return index.files[file.name] == file.bytes ? own : named ?? own
  }

  private func folder(of file: MergedFile, in log: Log) -> RemoteFolder {
    folder(of: file, named: log.merged.folder(of: file))
  }

  // MARK: Indexing

  /// From the archive's run indexes as far as they go, and otherwise from the object of each file.
  ///
  /// - Returns: the files whose objects are faulty.
  func indexStoredFiles(
    _ files: [(file: MergedFile, folder: RemoteFolder)], in log: Log, progress: () -> Void
  ) async throws -> [(file: MergedFile, fault: ObjectFault)] {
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
    var faulty: [(file: MergedFile, fault: ObjectFault)] = []
    for first in stride(from: 0, to: rest.count, by: MergedFiles.filesInIndex) {
      let some = Array(rest[first...].prefix(MergedFiles.filesInIndex))
      let results = try await remoteFiles.directories(of: some)
      for case (let (file, _), .failure(let fault)) in zip(some, results) { faulty.append((file, fault)) }
      try log.merged.index(results.compactMap { try? $0.get() })
      progress()
    }
    return faulty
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

  // MARK: Faulty objects

  /// Downloads the file, or else makes it again.
  ///
  /// - Returns: false if it is lost.
  func obtain(_ file: MergedFile, into log: Log, _ faults: inout Faults) async throws -> Bool {
    do {
      try await remoteFiles.download(file, in: folder(of: file, in: log), to: log.merged) { _ in }
      return true
    } catch let fault as ObjectFault { return try await rebuild(file, after: fault, into: log, &faults) }
  }

  /// - Returns: false if the file is lost.
  @discardableResult
  func rebuild(_ file: MergedFile, after fault: ObjectFault, into log: Log, _ faults: inout Faults) async throws -> Bool
  {
    do {
      try await log.merged.copy(file, from: Rebuild(index, in: store, at: url, threads: nil).make(file, beside: log))
      store.note("\(fault); its file was made again from the archive's entries")
      faults.rebuilt[file] = fault
      return true
    } catch let error where error is ArchiveError || error is ObjectFault {
      store.note("\(fault), and \(error)")
      faults.lost[file] = fault
      return false
    }
  }

  /// A file that the restore has made may be the only sound copy, so it goes only when its object has passed.
  func evictVerifiedFiles(of log: Log, _ faults: inout Faults) async throws {
    for file in log.merged.evictableFiles where faults.rebuilt[file] == nil {
      do {
        try await remoteFiles.verify(file, in: folder(of: file, in: log))
        try log.merged.evict(file)
      } catch let fault as ObjectFault {
        store.note("\(fault); its file stays on the disk")
        faults.rebuilt[file] = fault
      }
    }
  }

  // MARK: After the restore

  /// Appends to a restored log where its stored files are to be read, if that is not where the old cluster had them. Those on the
  /// disk are not stored any more.
  package func relocateStoredFiles(of log: Log) throws(LogError) {
    let manifest = log.derivedState.manifest
    let stored = manifest.files.filter { manifest.stored[$0] != nil }
    let evicted = Set(stored.filter(log.merged.isEvicted))
    let moves: [(folder: RemoteFolder?, files: [MergedFile])] = [
      (nil, stored.filter { !evicted.contains($0) }),
      (
        RemoteFolder(url: url, name: index.cluster),
        stored.filter { evicted.contains($0) && folder(of: $0, named: manifest.stored[$0]) != manifest.stored[$0] }
      ),
    ]
    for (folder, files) in moves {
      for first in stride(from: 0, to: files.count, by: Self.filesInEntry) {
        let change = MergeChange.stored(folder, Array(files[first...].prefix(Self.filesInEntry)))
        try log.appendOffline(.mergeChange(change, timestamp: log.derivedState.maximumAppendTime))
      }
    }
    try log.flush()
    log.serveMergedFiles(of: log.derivedState)
  }

  /// Checks every byte of each borrowed file of a restored log.
  ///
  /// - Parameter progress: told of the bytes so far, and of all.
  /// - Returns: the objects that are faulty, each with its records.
  package func verifyStoredFiles(of log: Log, progress: (UInt64, UInt64) -> Void) async throws -> [String] {
    let state = log.derivedState
    let files = state.manifest.files.filter(log.merged.isEvicted)
    let all = files.reduce(0) { $0 + $1.bytes }
    var (faults, done) = ([String](), UInt64(0))
    for file in files {
      do { try await remoteFiles.verify(file, in: folder(of: file, in: log)) } catch let fault as ObjectFault {
        faults.append(fault.description(with: log.merged.offsets(in: [file], of: state.topics)))
      }
      done += file.bytes
      progress(done, all)
    }
    return faults
  }
}
