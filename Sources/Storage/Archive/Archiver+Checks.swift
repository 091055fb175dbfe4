import CommitLog
package import LogFormat
import NIOCore
import NIOPosix
import ReplicatedState
import Synchronization

/// Noticing objects that are lost or damaged. They leave the index, and the usual uploads then fill what is missing.
extension Archiver {
  /// S3 lists this many in one request.
  private static let objectsPerListing = 1000
  /// Up to this many objects that a listing lacks are asked for, in case it is late. If it lacks more, they are gone.
  static let maximumProbes = 64
  /// One check stops reading after this many objects or bytes, so that its cost does not grow with the archive.
  private static let (scrubObjects, scrubBytes): (Int, UInt64) = (8, 1 << 20)

  /// Looks for lost objects, and reads a few. Not while a base is being uploaded.
  ///
  /// A large archive is listed as a whole only once in as many checks as that takes requests. Its newest base is looked for in each.
  ///
  /// - Parameter end: behind committed entries.
  package func check(before end: LogIndex, now: Timestamp) async throws {
    let (isListingScheduled, newest) = state.withLock { state in
      state.checksSinceListing += 1
      return (
        state.checksSinceListing * Self.objectsPerListing >= state.index.objectCount,
        state.index.bases.last.map { state.index.key($0.name) }
      )
    }
    var needsListing = isListingScheduled
    if !isListingScheduled, let newest { needsListing = try await store.list(newest).isEmpty }
    if needsListing { try await reconcile() }
    try await scrub(before: end, now: now)
  }

  /// Makes the index what a listing shows.
  ///
  /// - Returns: the listing.
  @discardableResult
  func reconcile() async throws -> [String: UInt64] {
    let (known, unanswered) = state.withLock { ($0.index, $0.unanswered) }
    let (folder, expected) = (known.folder, known.listing)
    var listing = try await store.list(folder.key(""))
    let absent = expected.filter { listing[$0.key] == nil }
    for (key, bytes) in absent.sorted(by: { $0.key < $1.key }) where absent.count <= Self.maximumProbes {
      if try await exists(key, bytes: bytes) { listing[key] = bytes }
    }
    let unusable = state.withLock { $0.unusable }
    let changed = listing.filter { expected[$0.key] != $0.value && !unusable.contains($0.key) }
    let (lost, added) = (
      absent.keys.filter { listing[$0] == nil }, ArchiveIndex(cluster: folder.name, listing: changed)
    )
    // Another node's uploads count only if they are of this history.
    var foreign = added.pieces.filter { !$0.entries.isEmpty && expected[folder.key($0.name)] == nil }
    if !foreign.isEmpty {
      let (uploaded, pending) = state.withLock { (Set($0.index.pieces), $0.unanswered) }
      foreign.removeAll { uploaded.contains($0) || pending.contains(folder.key($0.name)) }
    }
    guard try await prove(foreign, in: folder) else { return [:] }
    update(folder) { state in
      state.index.remove(Set(lost + changed.keys.filter { expected[$0] != nil }))
      let usable = changed.filter { [unusable = state.unusable] in !unusable.contains($0.key) }
      state.unanswered.subtract(unanswered)
      state.index.add(contentsOf: ArchiveIndex(cluster: folder.name, listing: usable))
      state.unusable = state.unusable.filter { listing[$0] != nil }
      state.checksSinceListing = 0
      state.listsStoredFiles = false
      state.markers = state.markers.filter { listing[$0.value] != nil }
      // It may name a lost file.
      if !lost.isEmpty { state.pendingBase = nil }
    }
    if !lost.isEmpty {
      // An earlier leader may still have been deleting those.
      let needed = Set(lost).subtracting(known.superseded.map { folder.key($0.name) })
      if !needed.isEmpty { report(.lost(needed.sorted())) }
    }
    // Those whose size has changed.
    for piece in added.pieces where expected[folder.key(piece.name)] != nil {
      _ = try await readOrDiscard(piece, from: folder)
    }
    for base in added.bases where expected[folder.key(base.name)] != nil {
      _ = try await readOrDiscard(base, from: folder)
    }
    try await checkNewestBase(reported: Set(lost))
    return listing
  }

  func exists(_ key: String, bytes: UInt64) async throws -> Bool {
    do { _ = try await store.read(key, 0..<1, of: bytes) } catch is ObjectFault { return false }
    return true
  }

  /// Drops the newest bases until one can be read and has its files.
  func checkNewestBase(reported: Set<String> = []) async throws {
    let folder = folder
    while let base = state.withLock({ $0.index.bases.last }) {
      var files = state.withLock { $0.newestBase?.name == base.name ? $0.newestBase?.files : nil }
      if files == nil { files = try await readOrDiscard(base, from: folder)?.unstoredFiles }
      guard let files else { continue }
      update(folder) { $0.newestBase = (base.name, files) }
      let stored = state.withLock { $0.index.files }
      var lacking = files.filter { stored[$0.name] != $0.bytes }
      for file in lacking where lacking.count <= Self.maximumProbes && stored[file.name] == nil {
        guard try await exists(folder.key(file), bytes: file.bytes) else { continue }
        update(folder) { $0.index.setFile(file.name, bytes: file.bytes) }
        lacking.removeAll { $0 == file }
      }
      guard !lacking.isEmpty else { return }
      forget(folder.key(base.name), in: folder, isUnusable: true)
      update(folder) { $0.needsBase = true }
      let unreported = lacking.map { folder.key($0) }.filter { !reported.contains($0) }
      if !unreported.isEmpty { report(.lost(unreported)) }
    }
  }

  // MARK: Reading

  private func scrub(before end: LogIndex, now: Timestamp) async throws {
    let (index, files) = (index, log.merged.localFiles)
    let (folder, count) = (index.folder, index.bases.count + index.pieces.count + files.count)
    // Leaders that change often would never get past the first objects.
    var cursor = state.withLock { $0.scrub } ?? ScrubCursor(objectNumber: Int(now.microseconds.magnitude % (1 << 31)))
    defer { update(folder) { $0.scrub = cursor } }
    var bytes: UInt64 = 0
    for _ in 0..<min(count, Self.scrubObjects) where bytes < Self.scrubBytes {
      let (objectNumber, position) = (cursor.objectNumber % count, cursor.position)
      cursor.objectNumber = objectNumber
      // First, so that an object that cannot be had does not hold up the others.
      cursor.moveToNextObject()
      if objectNumber < index.bases.count {
        bytes += index.bases[objectNumber].bytes
        _ = try await readOrDiscard(index.bases[objectNumber], from: folder)
      } else if objectNumber < index.bases.count + index.pieces.count {
        let piece = index.pieces[objectNumber - index.bases.count]
        bytes += piece.bytes
        guard let entries = try await readOrDiscard(piece, from: folder) else { continue }
        guard try await compare(entries, from: folder, before: end) else { return }
      } else {
        let file = files[objectNumber - index.bases.count - index.pieces.count]
        guard index.files[file.name] == file.bytes, position < file.bytes else { continue }
        let part = position..<min(file.bytes, position + UInt64(limits.pieceBytes))
        bytes += UInt64(part.count)
        try await scrub(file, part, in: folder)
        if part.upperBound < file.bytes { cursor = ScrubCursor(objectNumber: objectNumber, position: part.upperBound) }
      }
    }
  }

  /// Compares a part of a file with the copy on the disk.
  private func scrub(_ file: MergedFile, _ part: Range<UInt64>, in folder: ArchiveFolder) async throws {
    guard let opened = try await open(file) else { return }
    let own = try await threads.run { try opened.read(at: part.lowerBound, count: part.count) }
    var fault = ObjectFault(key: folder.key(file), damage: "it differs from the file on the leader's disk")
    do {
      if try await store.read(fault.key, part, of: file.bytes) == own { return }
    } catch let found as ObjectFault { fault = found }
    // This verifies the copy on the disk first, which may be the damaged one.
    try await put(file, opened, to: folder)
    report(ArchiveFinding(fault))
  }

  /// nil if it is missing or damaged.
  func readOrDiscard(_ piece: ArchiveIndex.Piece, from folder: ArchiveFolder) async throws -> [RecordBatch]? {
    do { return try await piece.read(from: folder, in: store) } catch let fault as ObjectFault {
      await discard(fault, bytes: piece.bytes, in: folder)
      return nil
    }
  }

  /// nil if it is missing or damaged.
  func readOrDiscard(_ base: ArchiveIndex.Base, from folder: ArchiveFolder) async throws -> BaseContents? {
    do { return try await BaseContents(base, from: folder, in: store) } catch let fault as ObjectFault {
      update(folder) { if $0.index.bases.last == base { $0.needsBase = true } }
      await discard(fault, bytes: base.bytes, in: folder)
      return nil
    }
  }

  /// Moves a damaged object to `damaged/`: no restore or listing counts on it there, and its sound bytes are kept until it expires.
  func discard(_ fault: ObjectFault, bytes: UInt64, in folder: ArchiveFolder) async {
    if fault.damage != nil, bytes < ArchiveObject.maximumBytes {
      // If this fails the object stays where it is, and restores skip it. That is no reason to stop uploading.
      try? await moveAside(fault.key, bytes: bytes, in: folder)
    }
    forget(fault.key, in: folder, isUnusable: fault.damage != nil)
    report(ArchiveFinding(fault))
  }

  private func moveAside(_ key: String, bytes: UInt64, in folder: ArchiveFolder) async throws {
    let found = try await store.list(key)[key] ?? bytes
    if found > 0, let name = key.split(separator: "/").last {
      try await store.put(folder.key("damaged/\(name)"), bytes: found) { try await store.get(key, $0) }
    }
    try await store.delete(key)
  }

  private func forget(_ key: String, in folder: ArchiveFolder, isUnusable: Bool) {
    update(folder) {
      $0.index.remove([key])
      if isUnusable { $0.unusable.insert(key) }
    }
  }
}

extension ArchiveFinding {
  fileprivate init(_ fault: ObjectFault) {
    self = fault.damage.map { .damaged(key: fault.key, why: $0) } ?? .lost([fault.key])
  }
}
