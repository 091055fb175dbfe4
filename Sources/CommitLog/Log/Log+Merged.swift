import NIOCore

/// Reading what is in merged files. They come before the segments, which may still have what compaction has removed.
extension Log {
  /// Readers get the merged files of a committed state from now on.
  package func serveMergedFiles(of state: DerivedState) {
    guard state.clusterVersion >= .topics else { return }
    var files = state.manifest.files
    if PlantedMergeFault.oldAndNewFilesLoaded.isPlanted { files += merged.files.filter { !files.contains($0) } }
    merged.serve(files, end: state.topics.neededFrom)
    forgetCached(before: state.topics.neededFrom)
  }

  /// Whether the merged files and the segments meet. They do not while a replica that got the start of its leader's log has yet to
  /// learn of the merges since.
  package var isContiguous: Bool { isContiguous(with: merged.catalog) }

  private func isContiguous(with catalog: MergedCatalog) -> Bool {
    catalog.end.map { $0.rawValue == 0 || start.nextIndex <= $0 } ?? true
  }

  /// Whether a sealed segment ends at `end` or before.
  package func hasSegment(before end: LogIndex) -> Bool {
    (try? view().segments.dropFirst().first).map { $0.base.nextIndex <= end } ?? false
  }

  /// The entries of the oldest segment, as far as they are flushed.
  package var firstSegment: Range<LogIndex>? {
    guard let view = try? view() else { return nil }
    return view.segments[0].base.nextIndex..<(view.segments.dropFirst().first?.base ?? view.flushed).nextIndex
  }

  /// Runs `body` again if a merge has replaced files under it.
  func withCatalog<Result>(_ body: (MergedCatalog) throws(LogError) -> Result) throws(LogError) -> Result {
    while true {
      let catalog = merged.catalog
      do throws(LogError) {
        let result = try body(catalog)
        if merged.catalog === catalog { return result }
      } catch {
        guard merged.catalog === catalog else { continue }
        noteDamage(error)
        throw error
      }
    }
  }

  /// Batches that end behind `offset`, and the offset up to which the files were searched; nil when no file covers `offset`.
  func readMerged(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog
  ) throws(LogError) -> (batches: [MergedBatch.Contents], end: Offset)? {
    var (found, bytes, next) = ([MergedBatch.Contents](), 0, offset)
    prefetch(partition, from: offset, maximumBytes: maximumBytes, in: catalog)
    for location in catalog.locations(of: partition, from: offset) {
      let (file, stored) = catalog[location]
      guard stored.run.offsets.lowerBound <= next else { break }
      let wantsMore: Bool
      do throws(LogError) {
        wantsMore = try merged.reading(file) { (reader) throws(LogError) in
          try reader.forEachBatch(of: stored, from: offset) { batch in
            bytes += batch.buffer.readableBytes
            if found.isEmpty || bytes <= maximumBytes { found.append(batch.contents) }
            return bytes < maximumBytes
          }
        }
      } catch {
        // What comes before the damage is given out; the next read reports it.
        guard found.isEmpty else { break }
        throw .elsewhere(why: "its copy of \(file.name) cannot be read")
      }
      next = stored.run.offsets.upperBound
      guard wantsMore else { break }
    }
    return found.isEmpty && next == offset ? nil : (found, next)
  }

  /// A small partition has a little in many files. The disk gets all those reads at once, instead of two for each file in turn.
  private func prefetch(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog)
  {
    var budget = maximumBytes
    for location in catalog.locations(of: partition, from: offset) {
      let (file, stored) = catalog[location]
      budget -= Int(stored.run.bytes)
      guard budget >= 0 else { return }
      // The read reports what fails.
      try? merged.reading(file) { $0.prefetch(stored) }
    }
  }

  /// The first offset in merged files that was appended at `time` or later.
  func mergedOffset(
    of partition: PartitionNumber, at time: Timestamp, in catalog: MergedCatalog
  ) throws(LogError) -> Offset? {
    guard catalog.missing.isEmpty, isContiguous(with: catalog) else { throw .notFetchedYet }
    var found: Offset?
    for location in catalog.locations(of: partition, from: Offset(0)) where found == nil {
      let (file, stored) = catalog[location]
      guard stored.run.times.upperBound >= time else { continue }
      _ = try merged.reading(file) { (reader) throws(LogError) in
        try reader.forEachBatch(of: stored, from: Offset(0)) { batch in
          if batch.appendTime >= time { found = batch.offsets.lowerBound }
          return found == nil
        }
      }
    }
    return found
  }
}
