import LogFormat
import NIOCore
import ReplicatedState
import Synchronization

/// The ``TimeIndex`` files of one log, and the summaries that lookups have read from them. Any thread may use it.
final class TimeIndexes: Sendable {
  /// Names a summary. The records behind a key never change, so no summary becomes wrong.
  enum Key: Hashable {
    /// The offsets are nil for a segment.
    case row(TimeIndex.Owner, PartitionNumber, Range<Offset>?)
    /// The number of a ``RunIndex``, and the first entry of a span in it.
    case span(index: UInt64, entry: UInt32)
  }

  /// These take about 16 MiB, and save a lookup opening an index for each file that it passes over.
  private static let maximumSummaries = 96 << 10
  /// Indexes that a full disk has refused stay in memory up to this size, so that lookups still end.
  private static let maximumUnsavedBytes = 16 << 20

  private let directory: Directory
  private let summaries = Mutex<[Key: TimedRange]>([:])
  /// The oldest first.
  private let unsaved = Mutex<[(owner: TimeIndex.Owner, bytes: ByteBuffer)]>([])
  /// Held while an index is replaced, so that no lookup undoes the progress of another.
  private let writing = Mutex(())

  init(in directory: Directory) { self.directory = directory }

  func summary(_ key: Key) -> TimedRange? { summaries.withLock { $0[key] } }

  func remember(_ summary: TimedRange, as key: Key) {
    summaries.withLock { summaries in
      if summaries.count >= Self.maximumSummaries { summaries = [:] }
      summaries[key] = summary
    }
  }

  /// - Returns: nil if the index is missing or damaged.
  func reading<Result>(
    _ owner: TimeIndex.Owner, _ body: (TimeIndex) throws(LogError) -> Result?
  ) throws(LogError) -> Result? {
    let held = unsaved.withLock { $0.first { $0.owner == owner }?.bytes }
    guard held != nil || directory.has(owner.name) else { return nil }
    do throws(LogError) {
      let file: any File =
        if let held { MemoryFile(owner.name, held) } else { try directory.open(owner.name, .reading) }
      return try body(TimeIndex(file, of: owner))
    } catch {
      guard error.damagedFile != nil else { throw error }
      discard(owner)
      return nil
    }
  }

  func discard(_ owner: TimeIndex.Owner) {
    unsaved.withLock { $0.removeAll { $0.owner == owner } }
    try? directory.remove(owner.name)
  }

  func replace(_ owner: TimeIndex.Owner, by ranges: [PartitionNumber: [TimedRange]]) {
    writing.withLock { _ in save(ranges, of: owner) }
  }

  /// The index of a merged file may cover only some of its offsets. The new ranges replace what it says about theirs.
  func add(_ new: [PartitionNumber: [TimedRange]], to file: MergedFile) throws(LogError) {
    try writing.withLock { (_) throws(LogError) in
      var all = try allRanges(of: file)
      for (partition, ranges) in new {
        let (covered, hull) = (RangeSet(ranges.map(\.offsets)), TimedRange(covering: ranges).offsets)
        let kept = all[partition, default: []].flatMap { old -> [TimedRange] in
          guard old.offsets.overlaps(hull) else { return [old] }
          return RangeSet(old.offsets).subtracting(covered).ranges.map {
            TimedRange(offsets: $0, latest: old.latest, bytes: old.bytes)
          }
        }
        all[partition] = (kept + ranges).sorted { $0.offsets.lowerBound < $1.offsets.lowerBound }
      }
      save(all, of: .merged(file))
    }
  }

  private func allRanges(of file: MergedFile) throws(LogError) -> [PartitionNumber: [TimedRange]] {
    try reading(.merged(file)) { (index) throws(LogError) in try index.allRanges() } ?? [:]
  }

  private func save(_ ranges: [PartitionNumber: [TimedRange]], of owner: TimeIndex.Owner) {
    let bytes = TimeIndex.encoded(ranges, of: owner)
    let isSaved = TimeIndex.save(bytes, of: owner, in: directory)
    unsaved.withLock { unsaved in
      unsaved.removeAll { $0.owner == owner }
      guard !isSaved else { return }
      var total = unsaved.reduce(bytes.readableBytes) { $0 + $1.bytes.readableBytes }
      while total > Self.maximumUnsavedBytes, !unsaved.isEmpty { total -= unsaved.removeFirst().bytes.readableBytes }
      unsaved.append((owner, bytes))
    }
  }

  /// Indexes what is missing of a file that is about to be evicted, which a lookup would otherwise have to download.
  func complete(_ file: MergedFile) throws(LogError) {
    let reader = try MergedFileReader(file.name, in: directory)
    let known = try allRanges(of: file).mapValues { RangeSet($0.map(\.offsets)) }
    var new: [PartitionNumber: [TimedRange]] = [:]
    for stored in try reader.runs(of: file) {
      let run = stored.run
      guard !RangeSet(run.offsets).isSubset(of: known[run.partition] ?? RangeSet()) else { continue }
      var builder = TimedRangeBuilder(from: run.offsets.lowerBound)
      try reader.forEachBatch(of: stored, from: run.offsets.lowerBound) { batch in
        builder.add(batch)
        return true
      }
      builder.cover(upTo: run.offsets.upperBound)
      new[run.partition, default: []] += builder.ranges
    }
    if !new.isEmpty { try add(new, to: file) }
  }

  /// Removes the indexes of merged files that the manifest has no use for, and that no later one can name.
  ///
  /// - Parameter names: all that are in the directory.
  func removeObsolete(by manifest: Manifest, names: [String]) throws(LogError) {
    // Every stored file has one, so names are spelled only for the merges that have more or fewer indexes than files.
    var counts: [LogIndex: Int] = [:]
    let indexes = names.compactMap { name -> (name: String, point: LogIndex)? in
      guard name.utf8.reversed().starts(with: Self.ofMergedFile) else { return nil }
      return UInt64(Substring(name.utf8.prefix { $0 != UInt8(ascii: "-") })).map { (name, LogIndex($0)) }
    }
    for (_, point) in indexes { counts[point, default: 0] += 1 }
    for (name, point) in indexes {
      let files = manifest.files.made(by: point)
      guard counts[point] != files.count, case let owner = String(name.dropLast(TimeIndex.suffix.count)),
        !files.contains(where: { $0.name == owner }), manifest.hasPassed(fileNamed: owner)
      else { continue }
      try directory.remove(name)
    }
  }

  /// The end of the name of a merged file's index, backwards.
  private static let ofMergedFile = Array((MergedFile.suffix + TimeIndex.suffix).utf8.reversed())
}

extension TimedRangeBuilder {
  mutating func add(_ batch: MergedBatch) {
    let latest: Timestamp? =
      switch batch.contents {
      case .topic(let batch): batch.latestTimestamp(decompressing: true)
      case .log(let batch): batch.appendTime
      }
    add(upTo: batch.offsets.upperBound, latest: latest ?? .distantFuture, bytes: batch.buffer.readableBytes)
  }
}
