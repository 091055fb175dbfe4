package import LogFormat
import NIOCore
package import ReplicatedState
import Synchronization

/// Evicting stored files, and reading them from the ``ChunkCache`` afterwards. Nothing here waits for the network.
extension MergedFiles {
  package func withChunks<Result: Sendable>(_ body: (inout ChunkCache) -> Result) -> Result {
    chunks.withLock { body(&$0) }
  }

  /// nil: the file is not stored, or a merge has replaced it.
  package func folder(of file: MergedFile) -> RemoteFolder? { catalog.stored[file] }

  /// The files that are in object storage, whether or not they are here too.
  package var storedFiles: FileMap<RemoteFolder> { catalog.stored }

  /// Whether the offset is in a stored file, by what is in memory. That file may be on the disk too.
  package func isStored(_ offset: Offset, of partition: PartitionNumber) -> Bool {
    !catalog.spans(of: partition, holding: offset).isEmpty
  }

  package func hasStoredRecords(of partition: PartitionNumber, from offset: Offset) -> Bool {
    catalog.indexes.all.contains { !$0.spans(of: partition, from: offset).isEmpty }
  }

  package func isEvicted(_ file: MergedFile) -> Bool {
    state.withLock { $0.catalog.isIndexed(file) && !$0.copies.contains(file) }
  }

  /// Whether some records can only be read from object storage here.
  package var hasEvictedFiles: Bool {
    let (catalog, copies) = state.withLock { ($0.catalog, $0.copies) }
    return catalog.unindexed.count + copies.count(where: catalog.isIndexed) < catalog.files.count
  }

  /// The live records of these files, as far as their directories are known here. Blocks on the disk.
  package func offsets(in files: Set<MergedFile>, of topics: TopicTable) -> [PartitionOffsets] {
    let indexes = state.withLock { $0.indexes }
    let indexed = indexes.all.filter { $0.members.contains { files.contains($0.file) } }.flatMap {
      (try? directories(in: $0, where: files.contains)) ?? []
    }
    let local = files.filter { indexes[$0] == nil }.compactMap { try? localRuns(of: $0) }
    let runs = indexed.flatMap(\.runs) + local.joined()
    return topics.named(runs.filter { $0.run.bytes > 0 }.map { ($0.run.partition, $0.run.offsets) })
  }

  // MARK: Storing and evicting

  /// The sound local files that may be stored, the oldest first. Compaction would have to download the others again.
  package func storableFiles(in state: DerivedState) -> [MergedFile] {
    let excluded = Set(lacking + (state.manifest.pending?.job.files ?? []))
    return catalog.unindexed.filter { file in
      guard state.manifest.stored[file] == nil, file.retentionClass != .compacted, !excluded.contains(file),
        let runs = try? localRuns(of: file)
      else { return false }
      return !runs.contains { state.topics.topic(of: $0.run.partition)?.settings.needsKeys == true }
    }
  }

  /// The stored files that are on the disk too, those with the oldest records first.
  package var evictableFiles: [MergedFile] {
    let (catalog, copies) = state.withLock { ($0.catalog, $0.copies) }
    return copies.filter(catalog.isIndexed).compactMap { file in
      catalog.indexes[file]?.members.first { $0.file == file }
    }
    .sorted { ($0.latest, $0.file.point, $0.file.number) < ($1.latest, $1.file.point, $1.file.number) }.map(\.file)
  }

  /// The size of ``evictableFiles``.
  package var evictableBytes: UInt64 {
    let (catalog, copies) = state.withLock { ($0.catalog, $0.copies) }
    return copies.reduce(0) { $0 + (catalog.isIndexed($1) ? $1.bytes : 0) }
  }

  /// Does nothing unless the file is stored and indexed.
  package func evict(_ file: MergedFile) throws(LogError) {
    let isCopy = state.withLock { $0.catalog.isIndexed(file) && $0.copies.remove(file) != nil }
    guard isCopy else { return }
    try? times.complete(file)
    try directory.remove(file.name)
  }

  // MARK: Reading

  /// Reads the disk if the file is there, and otherwise the cache.
  func reading<Result>(
    _ run: LocatedRun, _ body: (MergedFileReader) throws(LogError) -> Result
  ) throws(LogError) -> Result {
    guard run.isIndexed else { return try reading(run.file, body) }
    if hasCopy(of: run.file) {
      do throws(LogError) { return try reading(run.file, body) } catch {
        // It was evicted meanwhile, or for this damage.
        throw error.damagedFile == nil || hasCopy(of: run.file) ? error : .needsChunks([])
      }
    }
    let object = CachedRun(run, in: self)
    do throws(LogError) { return try body(MergedFileReader(object)) } catch {
      guard case .damaged = error else { throw error }
      let suspects = object.lastRead
      withChunks { cache in for chunk in suspects { cache.reject(chunk, why: error.finding) } }
      throw .needsChunks(suspects)
    }
  }

  func hasCopy(of file: MergedFile) -> Bool { state.withLock { $0.copies.contains(file) } }

  /// The chunks of evicted files that a reader needs for about `bytes` from `offset` on, in the order in which it needs them.
  package func chunks(of partition: PartitionNumber, from offset: Offset, bytes: Int) -> [RemoteChunk] {
    var cursor = RunCursor(partition, from: offset, in: catalog, of: self)
    var (found, budget) = ([RemoteChunk](), UInt64(max(0, bytes)))
    while budget > 0, let run = try? cursor.next() {
      let object = CachedRun(run, in: self, marksRead: false)
      let isRemote = run.isIndexed && !hasCopy(of: run.file)
      let start = object.position(of: offset, isCached: isRemote)
      let end = min(run.stored.end, start + budget)
      // A run without records counts too, so that the search ends.
      budget -= min(budget, max(end - start, 1 << 10))
      guard isRemote, start < end else { continue }
      let table = object.chunks(covering: run.stored.end - UInt64(run.stored.tableBytes)..<run.stored.end)
      found += table + object.chunks(covering: start..<end).filter { !table.contains($0) }
    }
    return found
  }
}

/// One run of an evicted file, as far as the cache has it.
private final class CachedRun: ReadOnlyFile {
  private let run: LocatedRun
  private let merged: MergedFiles
  private let marksRead: Bool
  private let chunkBytes: UInt64
  private let last = Mutex<[RemoteChunk]>([])

  init(_ run: LocatedRun, in merged: MergedFiles, marksRead: Bool = true) {
    (self.run, self.merged, self.marksRead) = (run, merged, marksRead)
    chunkBytes = UInt64(merged.withChunks { $0.limits.chunkBytes })
  }

  var path: String { "\(merged.folder(of: run.file).map { "\($0)/files/" } ?? "")\(run.file.name)" }
  var lastRead: [RemoteChunk] { last.withLock { $0 } }

  func size() -> UInt64 { run.file.bytes }

  /// Chunks are counted from the start of the run, so that all readers ask for the same ones.
  func chunks(covering range: Range<UInt64>) -> [RemoteChunk] {
    guard !range.isEmpty else { return [] }
    let first = range.lowerBound - (range.lowerBound - run.stored.position) % chunkBytes
    return stride(from: first, to: range.upperBound, by: Int(chunkBytes)).map {
      RemoteChunk(file: run.file, range: $0..<min($0 + chunkBytes, run.stored.end))
    }
  }

  /// The position of the block that holds the offset; an estimate while the table of blocks is not in the cache.
  func position(of offset: Offset, isCached: Bool) -> UInt64 {
    let stored = run.stored
    guard offset > stored.run.offsets.lowerBound else { return stored.position }
    if isCached, let block = try? MergedFileReader(self).blocks(of: stored).first(where: { $0.nextOffset > offset }) {
      return block.position
    }
    return stored.position + stored.run.bytes - min(stored.run.bytes, stored.run.suffix(from: offset)?.bytes ?? 0)
  }

  func read(at position: UInt64, count: Int) throws(LogError) -> ByteBuffer {
    let range = position..<position + UInt64(count)
    let wanted = chunks(covering: range)
    last.withLock { $0 = wanted }
    let parts = merged.withChunks { cache in wanted.compactMap { marksRead ? cache.take($0) : cache.peek($0) } }
    guard parts.count == wanted.count else { throw .needsChunks(wanted) }
    var bytes = ByteBuffer()
    for (chunk, part) in zip(wanted, parts) {
      let shared = chunk.range.clamped(to: range)
      let start = part.readerIndex + Int(shared.lowerBound - chunk.range.lowerBound)
      // A copy: a slice would keep the whole chunk alive, and the cache would no longer bound the memory.
      bytes.reserveCapacity(count)
      bytes.writeImmutableBuffer(part.getSlice(at: start, length: shared.count) ?? ByteBuffer())
    }
    return bytes
  }
}
