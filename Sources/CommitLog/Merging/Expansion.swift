import LogFormat
import ReplicatedState

/// The result of trying a merge that stores the rest of compressed batches uncompressed, as before cluster version 6.
struct Expansion {
  /// The size of the records that the merge copies.
  var inputBytes: UInt64 = 0
  /// The bytes by which compaction enlarges a partition. Those that shrink are left out.
  var growth: [PartitionNumber: UInt64] = [:]

  /// Returns the compactions that have to wait. A partition may only grow for a deadline, and only into spare space.
  ///
  /// - Parameter due: the partitions that have such a deadline.
  func postponements(
    in job: MergeJob, due: Set<PartitionNumber>, _ limits: MergePlanner.Limits
  ) -> [PartitionNumber: Postponement] {
    var written = inputBytes
    var postponed: [PartitionNumber: Postponement] = [:]
    for (number, bytes) in growth.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }) {
      if due.contains(number), written + bytes <= limits.spareBytes {
        written += bytes
      } else if let end = job.compactions[number]?.end {
        postponed[number] = Postponement(end: end, pressure: limits.pressure, neededBytes: written + bytes)
      }
    }
    return postponed
  }
}

/// A compaction that waits, because it would enlarge its partition.
struct Postponement: Sendable {
  /// Another trial is worth its time once the new records make up this share of the partition.
  private static let newShare: UInt64 = 5

  /// The trial has seen the records before this offset.
  var end: Offset
  /// Producers may be refused before that share is reached, so other pressure is a reason for a trial too.
  var pressure: DiskSpace.Pressure
  var neededBytes: UInt64

  func holds(for history: PartitionHistory, before newEnd: Offset, isDue: Bool, _ limits: MergePlanner.Limits) -> Bool {
    pressure == limits.pressure && history.bytes(from: end, before: newEnd) * Self.newShare < history.bytes
      && !(isDue && neededBytes <= limits.spareBytes)
  }
}
