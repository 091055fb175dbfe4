package import LogFormat
package import ReplicatedState

/// Counts how many more bytes a merge writes than it replaces, and stops it at a limit.
///
/// A merge compresses the rest of a batch at the codec's default level, so the result can be many times larger than the
/// producer's batch. All members must make the same files, so one that lacks the space can only stop.
package struct MergeGrowth: Sendable {
  struct TooLarge: Error, CustomStringConvertible {
    var description: String { "compressing records again would enlarge them by more than the disk can spare" }
  }

  /// Even a full disk takes this much, because a merge needs more than that to run at all.
  private static let negligibleBytes: UInt64 = 64 << 10

  private let spareBytes: UInt64
  /// These are negative where the merge frees space.
  private var bytes = 0
  private var bytesOfPartitions: [PartitionNumber: Int] = [:]
  private var partition = PartitionNumber.log

  init(spareBytes: UInt64 = .max) { self.spareBytes = spareBytes }

  /// Begins a partition. All its inputs count as freed at once, so that runs which shrink make up for earlier ones.
  mutating func begin(_ number: PartitionNumber, replacing inputBytes: UInt64) {
    partition = number
    add(-Int(inputBytes))
  }

  mutating func write(_ byteCount: Int) throws {
    add(byteCount)
    if exceeds(spareBytes) { throw TooLarge() }
  }

  /// Returns the partition that has grown most, if the merge was stopped or would not fit a disk with that much to spare.
  package func cause(beyond otherSpareBytes: UInt64) -> PartitionNumber? {
    guard exceeds(min(spareBytes, otherSpareBytes)) else { return nil }
    return bytesOfPartitions.max { ($0.value, $0.key) < ($1.value, $1.key) }?.key
  }

  private func exceeds(_ limit: UInt64) -> Bool { bytes > max(limit, Self.negligibleBytes) }

  private mutating func add(_ byteCount: Int) {
    bytes += byteCount
    bytesOfPartitions[partition, default: 0] += byteCount
  }
}

extension LogSurvey {
  /// Returns the offsets that a job reads of this partition, and of the rest of its topic, which has the same producers.
  package func offsets(in job: MergeJob, ofTopicWith number: PartitionNumber) -> [PartitionNumber: OffsetSet] {
    guard let topic = state.topics.topic(of: number) else { return [:] }
    let partitions = Set(topic.partitions)
    let inputs = Set(job.files)
    var offsets: [PartitionNumber: OffsetSet] = [:]
    func add(_ run: Run) {
      if partitions.contains(run.partition) { offsets[run.partition, default: OffsetSet()].insert(run.offsets) }
    }
    for file in files where inputs.contains(file.file) {
      for run in file.runs { add(run) }
    }
    for segment in segments where segment.entries.overlaps(job.entries) {
      for share in segment.shares { add(segment.run(of: share)) }
    }
    return offsets
  }
}
