package import LogFormat
package import ReplicatedState

extension MergePlanner {
  package struct Limits: Equatable, Sendable {
    package var retention: RetentionPolicy
    package var segmentBytes: UInt64
    /// The usual time between two plans.
    package var interval = Duration.zero
    /// The number of bytes that a merge may write, set by the fullest disk in the quorum with the most free space.
    package var spaceBytes = UInt64.max
    /// The part of that which may stay in use afterwards.
    package var spareBytes = UInt64.max
    /// The pressure on that same disk.
    package var pressure = DiskSpace.Pressure.ample
    /// While producers are refused, its ``DiskSpace/missingBytes``.
    package var missingBytes: UInt64 = 0
    /// A follower or the archive still wants the entries from here on.
    package var wantedFrom = LogIndex(.max)
    /// A table of these takes 48 MiB.
    package var maximumKeys: UInt32 = 1_500_000
    /// During a ``RetentionHold``, only the merges for tiering are proposed.
    package var isHeld = false
    package var erasure: Erasure.Target?
    /// How long a deleted topic can come back.
    package var undeleteWindow = ErasureSchedule.longestUndeleteWindow
    /// With it, all segments become files, so that they can be stored.
    package var tiering: TierPolicy?
    /// The first entry that the archive lacks. Merging for tiering waits for it, since no file could be stored meanwhile.
    package var archivedBefore = LogIndex(.max)
    /// Whether the disks have space to spare, and no voter would have to fetch the files.
    package var allowsSorting = true
    /// The parts of merges that have failed lately.
    package var skipped: Set<MergePart> = []
    /// Merges remove no records from the runs within these offsets, because that has enlarged them too much.
    package var growingRuns: [PartitionNumber: OffsetSet] = [:]
    /// Whether `segment.ms` hurries the compaction of small partitions.
    package var followsSegmentTime = true
    /// A merge writes one file again or takes segments, so that a failure tells which is to blame.
    package var takesOnePart = false
    /// A member has lost its oldest segments up to this entry. It can get their records back only as merged files.
    package var lostBefore = LogIndex(0)
    /// Whether segments are sorted and old runs are joined only so that the members need less memory.
    package var savesMemory = false

    package init(retention: RetentionPolicy, segmentBytes: UInt64) {
      (self.retention, self.segmentBytes) = (retention, segmentBytes)
    }
  }
}

/// Something that can make a merge fail, and that later merges can do without.
package enum MergePart: Hashable, Sendable {
  case file(MergedFile)
  case compaction(PartitionNumber)
  case segments
}
