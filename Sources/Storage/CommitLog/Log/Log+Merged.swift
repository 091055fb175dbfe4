package import LogFormat
import NIOCore
import PlantedFaults
package import ReplicatedState

/// Reading what is in merged files. They come before the segments, which may still have what compaction has removed.
extension Log {
  /// Readers get the merged files of a committed state from now on.
  package func serveMergedFiles(of state: DerivedState) {
    guard state.clusterVersion.has(.topics) else { return }
    var files = state.manifest.files
    if PlantedMergeFault.oldAndNewFilesLoaded.isPlanted { files += merged.files.filter { !files.contains($0) } }
    merged.serve(
      files, stored: state.manifest.stored, end: state.topics.neededFrom,
      progress: .init(generation: state.manifest.generation, marks: state.manifest.marks))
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

  /// Makes a ``HeadCopy`` for the segment that is the oldest once those before `end` are removed.
  package func copyHead(forStartBefore end: LogIndex) throws(LogError) {
    guard let store = try view().segments.last(where: { $0.base.nextIndex <= end })?.open()?.store else { return }
    try HeadCopy.save(of: store)
  }

  /// The start of the oldest segment, and its end as far as it is flushed.
  package var firstSegmentBounds: (start: LogEnd, end: LogEnd)? {
    guard let view = try? view() else { return nil }
    return (view.segments[0].base, view.segments.dropFirst().first?.base ?? view.flushed)
  }

  /// The entries of that segment.
  package var firstSegment: Range<LogIndex>? { firstSegmentBounds.map { $0.start.nextIndex..<$0.end.nextIndex } }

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

  /// Passes verified blocks to `take`, from the one that holds `offset` on, until it has about `maximumBytes` of batches.
  ///
  /// - Parameter take: also gets how many more bytes are wanted, and returns the size of the batches that end behind `offset`.
  /// - Returns: the offset up to which the files were searched; nil when no file covers `offset`.
  func readMerged(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int, in catalog: MergedCatalog,
    take: (_ blocks: inout ByteBuffer, _ space: Int) throws -> Int
  ) throws(LogError) -> Offset? {
    var bytes = 0
    var next = offset
    var cursor = RunCursor(partition, from: offset, in: catalog, of: merged)
    var isFull: Bool { bytes > 0 && bytes >= maximumBytes }
    do throws(LogError) {
      while !isFull, let run = try cursor.next() {
        if next == offset { prefetch(run, before: cursor, maximumBytes: maximumBytes) }
        let isFinished = try reading(run) { (reader) throws(LogError) in
          var blocks = try reader.blocks(of: run.stored).drop { $0.nextOffset <= offset }
          while let first = blocks.first {
            let space = maximumBytes - bytes
            // The next read would have to take a block again that only partly fits.
            guard !isFull, bytes < Self.leastBytesForWholeBlocks || Int(first.bytes) <= space else { return false }
            // The cache of object storage may have one block and lack the next.
            var read = try reader.read(from: &blocks, of: run.stored, maximumBytes: run.isIndexed ? 0 : space)
            do { bytes += try take(&read, space) } catch { throw reader.file.damaged(at: first.position, "\(error)") }
          }
          return true
        }
        next = run.stored.run.offsets.upperBound
        guard isFinished else { break }
      }
    } catch {
      // Return the batches that precede the damage or are cached; the next read reports the rest.
      guard bytes > 0 else { throw error }
    }
    return bytes == 0 && next == offset ? nil : next
  }

  /// A read that has this much ends before a block that does not fit.
  private static let leastBytesForWholeBlocks = 256 << 10

  private func reading(_ run: LocatedRun, _ body: (MergedFileReader) throws(LogError) -> Bool) throws(LogError) -> Bool
  {
    do throws(LogError) { return try merged.reading(run, body) } catch {
      throw error.isTemporary ? error : .elsewhere(why: "its copy of \(run.file.name) cannot be read")
    }
  }

  /// Each stays open meanwhile, and a node has few descriptors to spare.
  private static let filesLoadedAtOnce = 4

  /// A small partition has a little in many files. The disk gets all those reads at once, instead of two for each file in turn.
  private func prefetch(_ first: LocatedRun, before rest: RunCursor, maximumBytes: Int) {
    var (next, cursor, budget) = (Optional(first), rest, maximumBytes)
    var ranges: [FileRange] = []
    defer { ranges.load() }
    while let run = next {
      budget -= Int(run.stored.run.bytes)
      guard budget >= 0, !run.isIndexed || merged.hasCopy(of: run.file) else { return }
      // The read reports what fails.
      try? merged.reading(run.file) { ranges.append($0.range(of: run.stored)) }
      if ranges.count == Self.filesLoadedAtOnce { exchange(&ranges, with: []).load() }
      next = try? cursor.next()
    }
  }

  /// The first offset in merged files that was appended at `time` or later.
  func mergedOffset(
    of partition: PartitionNumber, at time: Timestamp, ages: Ages, in catalog: MergedCatalog
  ) throws(LogError) -> Offset? {
    let future = ages.now.believable
    return try mergedOffset(of: partition, from: Offset(0), at: time, in: catalog) {
      $0 > future ? ages.date(of: $0) : $0
    }
  }

  /// The same among the runs that end after `start`, with append times as `date` corrects them.
  func mergedOffset(
    of partition: PartitionNumber, from start: Offset, at time: Timestamp, in catalog: MergedCatalog,
    date: (Timestamp) -> Timestamp
  ) throws(LogError) -> Offset? {
    guard catalog.missing.isEmpty, isContiguous(with: catalog) else { throw .notFetchedYet }
    func isLate(_ appended: Timestamp) -> Bool { date(appended) >= time }
    var found: Offset?
    for location in catalog.locations(of: partition, from: start) where found == nil {
      let run = catalog[location]
      guard isLate(run.stored.run.times.upperBound) else { continue }
      _ = try merged.reading(run.file) { (reader) throws(LogError) in
        try reader.forEachBatch(of: run.stored, from: Offset(0)) { batch in
          if isLate(batch.appendTime) { found = batch.offsets.lowerBound }
          return found == nil
        }
      }
    }
    for (index, span) in catalog.spans(of: partition, from: start) where span.times.upperBound >= time {
      guard span.offsets.lowerBound < found ?? Offset(.max) else { break }
      let runs = try merged.runs(of: span, in: index, catalog)
      guard let run = runs.first(where: { $0.stored.run.bytes > 0 && isLate($0.stored.run.times.upperBound) }) else {
        continue
      }
      found = [found, try firstOffset(of: run, where: isLate)].compactMap(\.self).min()
    }
    return found
  }

  private func firstOffset(of run: LocatedRun, where isLate: (Timestamp) -> Bool) throws(LogError) -> Offset? {
    guard !isLate(run.stored.run.times.lowerBound) else { return run.stored.run.offsets.lowerBound }
    return try merged.reading(run) { (reader) throws(LogError) in try reader.firstOffset(of: run.stored, where: isLate)
    }
  }
}
