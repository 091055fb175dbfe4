import LogFormat
import ReplicatedState

/// The keys that one merge has read ahead of its inputs, for the merges that follow.
///
/// A merge takes a few segments, and compares them with all that comes behind. If each read that again, a backlog would take time
/// that grows with its square. The cache only saves reading: the files are the same with it and without.
struct KeyCache {
  private var compactors: [PartitionNumber: Compactor] = [:]
  private var keyCount = 0
  /// The point of the last merge that used the cache.
  private var point = LogIndex(0)

  /// Forgets all if a merge that was not carried out here has made one of the files, for it may have removed records.
  mutating func begin(_ point: MergePoint, files: [MergedFile]) {
    if files.contains(where: { $0.point > self.point }) { self = KeyCache() }
    self.point = point.index
    for number in compactors.keys where point.partitions[number]?.retentionClass != .compacted { _ = remove(number) }
  }

  /// Takes the partition's keys out of the cache, and reads those that it lacks.
  mutating func compactor(
    of number: PartitionNumber, _ compaction: MergeJob.Compaction, from start: Offset, maximumKeys: Int,
    read: Compactor.Read
  ) throws -> Compactor {
    if var known = remove(number), try known.resume(compaction, from: start, maximumKeys: maximumKeys, read: read) {
      return known
    }
    return try Compactor(compaction, from: start, maximumKeys: maximumKeys, read: read)
  }

  /// All partitions together keep fewer than `maximumKeys`.
  mutating func keep(_ compactor: Compactor, of number: PartitionNumber, maximumKeys: Int) {
    guard keyCount + compactor.keyCount < maximumKeys else { return }
    keyCount += compactor.keyCount
    compactors[number] = compactor
  }

  private mutating func remove(_ number: PartitionNumber) -> Compactor? {
    let compactor = compactors.removeValue(forKey: number)
    keyCount -= compactor?.keyCount ?? 0
    return compactor
  }
}
