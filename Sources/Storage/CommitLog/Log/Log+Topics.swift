package import LogFormat
import NIOCore
import PlantedFaults
import ReplicatedState

/// Reading one partition of the many that share the log.
extension Log {
  /// Batches of a partition from the one that holds `offset` on: as many as fit in `maximumBytes`, but one at least. Fewer than there are
  /// at the end of a segment or a block. None when nothing flushed holds the offset. Where compaction has removed it, they begin later.
  package func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) throws(LogError) -> [TopicBatch] {
    Array(try readJoined(partition, from: offset, maximumBytes: maximumBytes).joined())
  }

  /// The same batches, in as few buffers as their sizes and places allow.
  package func readJoined(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) throws(LogError) -> [JoinedBatches] {
    try withCatalog { (catalog) throws(LogError) in
      try readJoined(partition, from: offset, maximumBytes: maximumBytes, in: catalog)
    }
  }

  func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog
  ) throws(LogError) -> [TopicBatch] {
    Array(try readJoined(partition, from: offset, maximumBytes: maximumBytes, in: catalog).joined())
  }

  private func readJoined(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog
  ) throws(LogError) -> [JoinedBatches] {
    var found: [JoinedBatches] = []
    let end = try readMerged(partition, from: offset, maximumBytes: maximumBytes, in: catalog) { blocks, space in
      guard let batches = try MergedBatch.join(&blocks)?.split(at: offset).rest else { return 0 }
      if let fitting = batches.split(afterBytes: space, takesFirst: found.isEmpty).head { found.append(fitting) }
      return batches.byteCount
    }
    if let end {
      guard found.isEmpty else { return found }
      // Clients of Kafka's old formats get past a hole only by a record behind it.
      return [JoinedBatches(TopicBatch(emptyBefore: end))]
        + ((try? readJoined(partition, from: end, maximumBytes: maximumBytes, in: catalog)) ?? [])
    }
    // In place of a missing file, the segments would give records that a tombstone has deleted, and the file may lack that tombstone.
    if !catalog.missing.isEmpty, let mark = catalog.progress.marks[partition], offset < mark.offset {
      throw .notFetchedYet
    }
    while true {
      let view = try self.view()
      if let batches = readCached(partition, from: offset, maximumBytes: maximumBytes) {
        return batches.map(JoinedBatches.init)
      }
      var outcome: Result<[JoinedBatches]?, LogError>
      do throws(LogError) { outcome = .success(try collect(partition, offset, maximumBytes, in: view)) } catch {
        outcome = .failure(error)
      }
      // As for all reads: what was cut or removed meanwhile is looked for again.
      if try self.view().truncations != view.truncations { continue }
      if let batches = try outcome.get() { return batches }
    }
  }

  /// The same without a system call, for an event loop: nil when the place is no longer, or not yet, in memory.
  package func readCached(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]? {
    cached(partition, from: offset, maximumBytes: maximumBytes)
  }

  /// Call it every few seconds, but not on an event loop.
  package func releaseIdleMappings() { cache.mapped.releaseIdle() }

  /// nil: a segment was removed meanwhile.
  private func collect(
    _ partition: PartitionNumber, _ offset: Offset, _ maximumBytes: Int, in view: View
  ) throws(LogError) -> [JoinedBatches]? {
    guard let number = try segment(of: partition, holding: offset, in: view) else { return nil }
    let segment = view.segments[number]
    guard let files = try segment.open() else { return nil }
    let limit = segment.readableEnd
    let found = try files.read(partition, from: offset, maximumBytes: maximumBytes, to: limit) {
      // The last segment grows while it is mapped.
      cache.mapped.pages(of: files.store, length: Int(limit.rawValue) + configuration.maximumStoreBytes)
    }
    if !found.isEmpty { return found }
    if PlantedMergeFault.damageReadsAsEnd.isPlanted { return [] }
    // The search went by single rows of checkpoints, which have no checksum of their own.
    for neighbour in view.segments[number...].prefix(2) { try neighbour.open()?.store.verifyCheckpoint() }
    if let damage = knownDamage(of: segment) { throw damage }
    if number == 0, let start = try files.store.nextOffset(of: partition), offset < start {
      throw .notFetchedYet
    }
    // The next segment knows whether the record must have been here, once all of this one is flushed.
    guard number + 1 < view.segments.count, view.segments[number + 1].base.nextIndex <= view.flushed.nextIndex,
      let next = try view.segments[number + 1].open()
    else {
      try files.verifyBatch(of: partition, at: offset, to: segment.readableEnd)
      return []
    }
    guard let end = try next.store.nextOffset(of: partition), offset < end else { return [] }
    try segment.rebuildPartitions()
    guard let rebuilt = try segment.open() else { return nil }
    let again = try rebuilt.read(partition, from: offset, maximumBytes: maximumBytes, to: segment.readableEnd)
    guard !again.isEmpty else {
      throw files.store.damaged(
        at: files.store.firstPosition, "no batch holds offset \(offset) of partition \(partition)")
    }
    return again
  }

  /// The last segment that begins at that offset of the partition, or before. nil: one was removed meanwhile.
  private func segment(
    of partition: PartitionNumber, holding offset: Offset, in view: View
  ) throws(LogError) -> Int? {
    var low = 0
    var high = view.segments.count
    while low < high {
      let middle = (low + high) / 2
      let segment = view.segments[middle]
      guard let files = try segment.open() else { return nil }
      if segment !== view.segments.last { cache.used(segment) }
      // Before the partition was there, none of its records was; after its deletion, all were.
      var start = try files.store.nextOffset(of: partition)
      if start == nil, try files.store.follows(creationOf: partition) { start = Offset(.max) }
      if start ?? Offset(0) <= offset { low = middle + 1 } else { high = middle }
    }
    return max(low - 1, 0)
  }
}
