import LogFormat
import ReplicatedState

/// The result of trying a merge that stores the rest of compressed batches uncompressed, as before cluster version 6.
struct Expansion {
  /// The size of the records that the merge copies.
  var inputBytes: UInt64 = 0
  /// The bytes by which compaction enlarges a partition's runs in this merge. Partitions that shrink are left out.
  var growth: [PartitionNumber: UInt64] = [:]
  /// The offsets of those runs, for all partitions that the merge compacts.
  var offsets: [PartitionNumber: OffsetSet] = [:]

  /// Returns the compactions that have to wait. A partition may only grow for a deadline, and only into spare space.
  ///
  /// - Parameter due: the partitions that have such a deadline.
  func postponements(
    in job: MergeJob, due: Set<PartitionNumber>, _ limits: MergePlanner.Limits
  ) -> [PartitionNumber: Postponement] {
    var allowed: UInt64 = 0
    var postponed: [PartitionNumber: Postponement] = [:]
    for (number, bytes) in growth.sorted(by: { ($0.value, $0.key) < ($1.value, $1.key) }) {
      let postponement = Postponement(
        offsets: offsets[number] ?? OffsetSet(), end: job.compactions[number]?.end ?? Offset(0),
        pressure: limits.pressure,
        inputBytes: inputBytes, growth: allowed + bytes)
      if due.contains(number), postponement.fits(limits) { allowed += bytes } else { postponed[number] = postponement }
    }
    return postponed
  }
}

/// Runs of one partition whose compaction waits, because it would enlarge them.
struct Postponement: Sendable {
  /// Another trial is worth its time once the new records make up this share of the partition.
  private static let newShare: UInt64 = 5

  var offsets: OffsetSet
  /// The trial has compared them with the records before this offset.
  var end: Offset
  /// Producers may be refused before that share is reached, so other pressure is a reason for a trial too.
  var pressure: DiskSpace.Pressure
  /// The size of the whole merge, and its growth with these runs.
  var inputBytes: UInt64
  var growth: UInt64

  func fits(_ limits: MergePlanner.Limits) -> Bool {
    growth <= limits.spareBytes && inputBytes + growth <= limits.spaceBytes
  }

  func holds(for history: PartitionHistory, before newEnd: Offset, isDue: Bool, _ limits: MergePlanner.Limits) -> Bool {
    pressure == limits.pressure && history.bytes(from: end, before: newEnd) * Self.newShare < history.bytes
      && !(isDue && fits(limits))
  }
}

extension [Postponement] {
  var offsets: OffsetSet { OffsetSet(flatMap(\.offsets.ranges)) }

  /// Forgets what earlier trials have found about these offsets.
  mutating func remove(_ offsets: OffsetSet) {
    for index in indices { self[index].offsets = self[index].offsets.subtracting(offsets) }
    removeAll(where: \.offsets.isEmpty)
  }
}
