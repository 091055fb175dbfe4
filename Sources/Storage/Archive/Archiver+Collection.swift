import Basics
import CommitLog
import LogFormat
package import ReplicatedState
import Synchronization

/// Deleting what has expired, and joining small pieces.
extension Archiver {
  /// Pieces that one collection reads to join them. More than two days' worth, and few enough not to hold up a base for long.
  private static let maximumJoinedPieces = 20_000

  /// The time between two collections, which a restore has to finish after its base has expired. Pieces are joined within as long.
  package var collectionInterval: Duration {
    min(.seconds(3600), retention / 4, limits.erasure?.collectionInterval ?? retention)
  }

  /// Whether objects that may hold removed records should have been deleted by now.
  package func isCollectionOverdue(by ages: Ages) -> Bool {
    guard let erasure = limits.erasure else { return false }
    let horizon = ages.now.advanced(by: .zero - retention - erasure.collectionDeadline)
    return index.hasExpiredObjects(before: horizon, ages: ages)
  }

  /// Whether backups may have removed records whose deadline has passed by the calendar. They stay until they expire, because
  /// the calendar may be a clock that has jumped ahead.
  package func keepsOverdueRecords(by ages: Ages) -> Bool {
    guard let schedule = limits.erasure else { return false }
    return state.withLock { $0.erasure.isOverdue($0.index.bases, reach: $0.index.reach, by: schedule, ages: ages) }
  }

  /// The cluster's other folders that may hold records whose deadline has passed. Nothing is deleted there without proof.
  package func overdueFolders(by ages: Ages) -> [ArchiveFolder] {
    guard let deadline = limits.erasure?.deadline else { return [] }
    return otherFolders.withLock { $0 }.filter { ages.calendarAge(of: $0.value) > deadline }.keys.sorted {
      $0.number < $1.number
    }
  }

  func noteOtherFolder(_ index: ArchiveIndex) {
    // Merged files alone tell no time.
    let earliest = index.bases.first?.time ?? index.pieces.first?.until ?? (index.files.isEmpty ? nil : .distantPast)
    otherFolders.withLock { $0[index.folder] = earliest }
  }

  /// Deletes what retention no longer needs, and joins small pieces; the next collection deletes those. Not while a base is being
  /// uploaded.
  ///
  /// - Parameter report: Is told when moments can no longer be restored.
  package func collect(by ages: Ages, report: (Deletion) -> Void = { _ in }) async throws {
    let now = ages.now
    let (folder, horizon) = (folder, now.advanced(by: .zero - retention))
    // Somebody may have deleted them, and a running copy keeps its own folder within its retention.
    for other in overdueFolders(by: ages) {
      noteOtherFolder(ArchiveIndex(cluster: other.name, listing: try await store.list(other.key(""))))
    }
    let listing = try await reconcile()
    let unusable = state.withLock { $0.unusable }
    var listed = ArchiveIndex(cluster: folder.name, listing: listing.filter { !unusable.contains($0.key) })
    guard let oldest = listed.bases.first, let contents = try await readOrDiscard(oldest, from: folder) else { return }
    let files = contents.files
    let markers = Self.markers(before: contents.start.lastTerm, in: folder, listing: listing)
    let expired = listing.keys.filter { key in
      guard unusable.contains(key) || key.hasPrefix(folder.key("damaged/")) else { return false }
      let time = key.split(separator: "-").last.flatMap { Int64($0) }.map { Timestamp(microseconds: $0) }
      return time.map { ages.date(of: $0) <= horizon } == true
    }
    // The base names them too. But theirs may be the only copies, so one mistake must not be enough to delete them.
    let kept = Array(log.merged.storedFiles.keys)
    let runIndexes = RunIndexObjects(in: folder, listing: listing, stored: kept).obsolete.map { folder.key($0.name) }
    let garbage =
      listed.garbage(before: horizon, oldestFiles: files + kept, ages: ages) + expired.sorted() + runIndexes + markers
    let overhanging = listed.overhanging(before: horizon, ages: ages)
    let bases = listed.bases
    retire(garbage, in: folder)
    listed.remove(Set(garbage))
    _ = try await garbage.map(width: limits.width) { [store] in try await store.delete($0) }
    if listed.bases.count < bases.count {
      report(Deletion(.backups(folder: folder.name, objects: garbage.count), by: .archiveRetention(limit: retention)))
    }
    for (piece, trimmed) in overhanging {
      guard let entries = try await readOrDiscard(piece, from: folder) else { continue }
      try await put(trimmed, entries.filter { trimmed.entries.contains($0.index) }, to: folder)
      retire([folder.key(piece.name)], in: folder)
      try await store.delete(folder.key(piece.name))
    }
    // The files and entries of the bases that were just deleted go in the next collection.
    update(folder) { $0.erasure.keep(only: bases + $0.index.bases + [$0.pendingBase?.base].compactMap(\.self)) }
    listed.remove(Set(overhanging.map { folder.key($0.piece.name) }))
    var budget = Self.maximumJoinedPieces
    for group in listed.joins(span: collectionInterval, maximumBytes: UInt64(limits.pieceBytes), now: now) {
      guard budget > 0, self.folder == folder else { return }
      budget -= group.count
      try await join(group, in: folder)
    }
  }

  /// Takes objects out of the index before they are deleted. If that fails, the next listing must not take them for another log's.
  private func retire(_ keys: [String], in folder: ArchiveFolder) {
    update(folder) {
      $0.index.remove(Set(keys))
      $0.unanswered.formUnion(keys)
    }
  }

  /// From the archive's own objects, since the log may have removed the entries.
  private func join(_ group: [ArchiveIndex.Piece], in folder: ArchiveFolder) async throws {
    var joined: [RecordBatch] = []
    for entries in try await group.map(width: limits.width, { try await self.readOrDiscard($0, from: folder) }) {
      guard let entries else { return }
      for entry in entries {
        let slot = Int(entry.index.rawValue - group[0].entries.lowerBound.rawValue)
        if slot == joined.count { joined.append(entry) }
        // Joining would hide that the chain is broken.
        guard joined[slot] == entry else { return try await beginPeriod(after: folder, differingAt: entry.index) }
      }
    }
    try await put(ArchiveIndex.Piece(joining: group), joined, to: folder)
  }
}
