import LogFormat
import ReplicatedState

/// Where one set of merged files has the records of each partition.
final class MergedCatalog: Sendable {
  typealias Location = RunLocations.Location

  /// How far the manifest had got that the files are of.
  struct Progress {
    var generation = LogIndex(0)
    var marks: [PartitionNumber: CleanMark] = [:]
  }

  let files: [MergedFile]
  let progress: Progress
  let missing: [MergedFile]
  /// The first entry that is needed beside the files; nil in a cluster without topics.
  let end: LogIndex?
  let stored: FileMap<RemoteFolder>
  /// They may have runs of other files too, which do not count.
  let indexes: RunIndexes
  /// The files whose runs are in memory, or missing.
  let unindexed: [MergedFile]
  /// The directory of each unindexed file; empty for one that is missing.
  private let directories: [RunDirectory]
  private let locations: RunLocations

  init(
    _ files: [MergedFile], unindexed: [MergedFile], runs: [MergedFile: RunDirectory], stored: FileMap<RemoteFolder>,
    indexes: RunIndexes,
    end: LogIndex?, progress: Progress = Progress()
  ) {
    let directories = unindexed.map { runs[$0] ?? [] }
    locations = RunLocations(directories)
    (self.files, self.directories, self.end, self.progress) = (files, directories, end, progress)
    (self.stored, self.indexes, self.unindexed) = (stored, indexes, unindexed)
    missing = unindexed.filter { runs[$0] == nil }
  }

  func isIndexed(_ file: MergedFile) -> Bool { stored[file] != nil && indexes[file] != nil }

  subscript(location: Location) -> LocatedRun {
    LocatedRun(file: unindexed[location.file], stored: directories[location.file][location.row])
  }

  /// The runs of a partition in unindexed files that end behind `offset`.
  func locations(of partition: PartitionNumber, from offset: Offset) -> ArraySlice<Location> {
    let all = locations[partition]
    return all[all.sortedIndex { directories[$0.file].offsets(at: $0.row).upperBound <= offset }...]
  }

  /// The same in indexes, in the order of their offsets.
  func spans(of partition: PartitionNumber, from offset: Offset) -> [(index: RunIndex, span: RunIndex.Span)] {
    indexes.all.flatMap { index in index.spans(of: partition, from: offset).map { (index, $0) } }
      .sorted { $0.1.offsets.lowerBound < $1.1.offsets.lowerBound }
  }

  func spans(of partition: PartitionNumber, holding offset: Offset) -> [(index: RunIndex, span: RunIndex.Span)] {
    indexes.all.compactMap { index in
      index.spans(of: partition, from: offset).first.flatMap { $0.offsets.lowerBound <= offset ? (index, $0) : nil }
    }
  }
}

struct LocatedRun {
  var file: MergedFile
  var stored: StoredRun
  /// Then the file may have been evicted.
  var isIndexed = false
}

/// The runs of a partition from an offset on, as far as they follow each other without a gap.
struct RunCursor {
  private let merged: MergedFiles
  private let catalog: MergedCatalog
  private let partition: PartitionNumber
  private var offset: Offset
  private var locations: ArraySlice<MergedCatalog.Location>
  /// The rest of the span that was read last.
  private var indexed: ArraySlice<LocatedRun> = []

  init(_ partition: PartitionNumber, from offset: Offset, in catalog: MergedCatalog, of merged: MergedFiles) {
    (self.merged, self.catalog, self.partition, self.offset) = (merged, catalog, partition, offset)
    locations = catalog.locations(of: partition, from: offset)
  }

  mutating func next() throws(LogError) -> LocatedRun? {
    var found = locations.first.map { catalog[$0] }.flatMap { $0.stored.run.offsets.lowerBound <= offset ? $0 : nil }
    if found == nil { found = try nextIndexed() } else { locations.removeFirst() }
    offset = found?.stored.run.offsets.upperBound ?? offset
    return found
  }

  private mutating func nextIndexed() throws(LogError) -> LocatedRun? {
    if indexed.first?.stored.run.offsets.contains(offset) == true { return indexed.popFirst() }
    for (index, span) in catalog.spans(of: partition, holding: offset) {
      indexed = try merged.runs(of: span, in: index, catalog).drop { [offset] in
        $0.stored.run.offsets.upperBound <= offset
      }
      if indexed.first?.stored.run.offsets.contains(offset) == true { return indexed.popFirst() }
    }
    return nil
  }
}
