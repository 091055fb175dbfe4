package import LogFormat
import ReplicatedState

/// Where a partition's records are, between one member's disk and object storage.
package struct TierOffsets: Hashable, Sendable {
  /// From here on, all records are on the disk.
  package var localStart: Offset
  /// nil: object storage has no live record.
  package var lastStored: Offset?
  /// The first offset that is not in object storage; nil: nothing is uploaded.
  package var nextUpload: Offset?
}

extension MergedFiles {
  /// Blocks on the disk, for the indexes of the stored files that are here too and of the last one that is not.
  ///
  /// - Parameters:
  ///   - start: the partition's first offset.
  ///   - uploads: whether its records go to object storage.
  package func tiers(of partition: PartitionNumber, from start: Offset, uploads: Bool) throws(LogError) -> TierOffsets {
    let catalog = catalog
    guard !catalog.missing.contains(where: { catalog.stored[$0] != nil }) else {
      throw .elsewhere(why: "it has not indexed all stored files yet")
    }
    var localStart = start
    var storedEnd = start
    var firstUnstored: Offset?
    for run in catalog.locations(of: partition, from: start).map({ catalog[$0] }) {
      if catalog.stored[run.file] != nil {
        storedEnd = run.stored.run.offsets.upperBound
      } else if firstUnstored == nil {
        firstUnstored = max(start, run.stored.run.offsets.lowerBound)
      }
    }
    for (index, span) in catalog.spans(of: partition, from: start).reversed() where span.offsets.upperBound > localStart
    {
      for run in try runs(of: span, in: index, catalog) {
        let end = run.stored.run.offsets.upperBound
        storedEnd = max(storedEnd, end)
        if !hasCopy(of: run.file) { localStart = max(localStart, end) }
      }
    }
    return TierOffsets(
      localStart: localStart, lastStored: storedEnd > start ? Offset(storedEnd.rawValue - 1) : nil,
      // Several files go up at a time, so a later one may be there first.
      nextUpload: uploads ? min(storedEnd, firstUnstored ?? storedEnd) : nil)
  }
}
