package import CommitLog
package import LogFormat
import NIOCore
import NIOPosix
import PlantedFaults
import ReplicatedState
import Synchronization

/// Uploading bases and their merged files.
extension Archiver {
  /// A restore goes through all entries since its base. Up to this many segments' worth, that is no reason for another base.
  private static let segmentsAfterBase = 16

  /// If it is time for a base, uploads the merged files that the archive lacks. The base follows once its entries are there.
  ///
  /// - Parameter now: not before the last entry of `committed` was appended.
  package func uploadBase(_ committed: CommittedState, now: Timestamp) async throws {
    let (folder, manifest, needed) = (folder, committed.state.manifest, committed.state.topics.neededFrom)
    guard state.withLock({ needsBase($0, manifest, now: now) }) else { return }
    let (start, checkpoint) = try await threads.run { [log] in try log.checkpoint(before: needed) }
    guard start.nextIndex <= (needed.rawValue == 0 ? committed.end.nextIndex : needed) else { return }
    let stored = state.withLock { $0.index.files }
    let lacking = manifest.files.filter { manifest.stored[$0] == nil && stored[$0.name] != $0.bytes }
    guard try await upload(lacking, to: folder) else { return }
    let base = ArchiveIndex.Base(
      entries: start.nextIndex..<committed.end.nextIndex, generation: manifest.generation, time: now)
    var contents = BaseContents(start: start, files: manifest.files, state: checkpoint, stored: manifest.stored)
    if PlantedTierFault.baseWithoutRemoteFiles.isPlanted { contents.files.removeAll(where: log.merged.isEvicted) }
    update(folder) { $0.pendingBase = (base, contents) }
    try await uploadPendingBase(to: folder)
    if !manifest.stored.isEmpty { try await uploadRunIndexes(of: manifest, to: folder) }
  }

  /// Tells how far the disks were erased as of `committed`. Call it after each ``uploadBase(_:now:)``.
  package func noteErased(before time: Timestamp?, asOf committed: CommittedState) {
    state.withLock { state in
      guard let base = state.pendingBase?.base ?? state.index.bases.last else { return }
      state.erasure.note(newest: base, isCurrent: !isOutdated(base, committed.state.manifest), erasedBefore: time)
    }
  }

  /// Whether the log has dropped or merged something since the base.
  private func isOutdated(_ base: ArchiveIndex.Base, _ manifest: Manifest) -> Bool {
    log.start.nextIndex > base.entries.lowerBound || manifest.generation > base.generation
  }

  /// Merges go on meanwhile. They replace the newest files soonest, so those are held open. If they replace an older one, the next
  /// attempt has only the results of these merges left to upload.
  ///
  /// - Parameter files: in the order in which they were made.
  /// - Returns: whether all are uploaded.
  private func upload(_ files: [MergedFile], to folder: ArchiveFolder) async throws -> Bool {
    var held: [MergedFile: any File] = [:]
    for file in files.suffix(limits.openFiles) { held[file] = try await open(file) }
    var isComplete = true
    for file in files.reversed() {
      // Each gives its disk space back when it is uploaded.
      var opened = held.removeValue(forKey: file)
      if opened == nil { opened = try await open(file) }
      if let opened { try await putOnce(file, opened, to: folder) } else { isComplete = false }
    }
    return isComplete
  }

  /// nil if a merge has replaced the file, or it was evicted.
  func open(_ file: MergedFile) async throws -> (any File)? {
    do { return try await threads.run { [log] in try log.merged.open(file) } } catch is LogError
      where !log.merged.localFiles.contains(file)
    { return nil }
  }

  /// A new file is often wanted for a base and for tiering at the same moment.
  func putOnce(_ file: MergedFile, _ opened: any File, to folder: ArchiveFolder) async throws {
    while !uploads.withLock({ $0[file] == nil && $0.updateValue([], forKey: file) == nil }) {
      // The other upload is cancelled with this one.
      await withCheckedContinuation { waiter in
        if uploads.withLock({ $0[file]?.append(waiter) }) == nil { waiter.resume() }
      }
    }
    defer { for waiter in uploads.withLock({ $0.removeValue(forKey: file) }) ?? [] { waiter.resume() } }
    guard !has(file, in: folder) else { return }
    try await put(file, opened, to: folder)
  }

  func has(_ file: MergedFile, in folder: ArchiveFolder) -> Bool {
    state.withLock { $0.index.folder == folder && $0.index.files[file.name] == file.bytes }
  }

  func put(_ file: MergedFile, _ opened: any File, to folder: ArchiveFolder) async throws {
    try await threads.run { [log] in try log.merged.verify(file, opened: opened) }
    try await store.put(folder.key(file), bytes: file.bytes) { part in
      try await threads.run { try opened.read(at: part.lowerBound, count: part.count) }
    }
    update(folder) { $0.index.setFile(file.name, bytes: file.bytes) }
  }

  func uploadPendingBase(to folder: ArchiveFolder) async throws {
    var ready: (base: ArchiveIndex.Base, contents: BaseContents)?
    update(folder) { state in
      guard let entries = state.pendingBase?.base.entries,
        state.index.gap(from: entries.lowerBound).lowerBound >= entries.upperBound
      else { return }
      (ready, state.pendingBase) = (state.pendingBase, nil)
    }
    guard var base = ready?.base, let contents = ready?.contents else { return }
    let key = folder.key(base.name)
    let content = ArchiveObject.encoded(key, hasStoredFiles: !contents.stored.isEmpty, contents.encode)
    try await store.put(key, content)
    base.bytes = UInt64(content.readableBytes)
    update(folder) {
      $0.index.add(base)
      ($0.newestBase, $0.needsBase) = ((base.name, contents.unstoredFiles), false)
    }
  }

  private func needsBase(_ state: State, _ manifest: Manifest, now: Timestamp) -> Bool {
    let (index, start) = (state.index, log.start.nextIndex)
    func canBeContinued(_ base: ArchiveIndex.Base) -> Bool {
      index.gap(from: base.entries.lowerBound).lowerBound >= start
    }
    if let pending = state.pendingBase?.base { return !canBeContinued(pending) }
    guard !state.needsBase, let base = index.bases.last, canBeContinued(base) else { return true }
    // No restore to the present begins at the base of a clock that was ahead.
    if base.time > now.believable { return true }
    guard isOutdated(base, manifest) else { return false }
    // The archive reaches back to the last base before its retention, so by a quarter further at most.
    if base.time.advanced(by: min(retention / 4, limits.erasure?.baseInterval ?? retention)) <= now { return true }
    // A restore downloads no stored file, unless it has to repeat a merge that reads one.
    let newer = manifest.stored.keys.reversed().prefix { $0.point > base.generation }.count
    if newer >= Self.segmentsAfterBase { return true }
    let unstoredBytes = manifest.bytes &- manifest.stored.bytes
    let since = index.pieces.reversed().prefix { $0.entries.upperBound > base.entries.upperBound }
    return since.reduce(0) { $0 + $1.bytes }
      >= max(unstoredBytes, UInt64(Self.segmentsAfterBase * log.configuration.maximumStoreBytes))
  }
}
