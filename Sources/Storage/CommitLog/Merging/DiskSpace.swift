import LogFormat
package import ReplicatedState

/// The free space of a member's disk, and what follows from it for producers and merges.
package struct DiskSpace: Hashable, Sendable {
  package enum Pressure: Hashable, Sendable {
    case ample
    /// Less than one and a half times ``requiredBytes`` is free.
    case low
    /// Less than ``requiredBytes`` is free, so producers are refused.
    case short
  }

  /// One merge writes up to four segments' worth, and producers fill another before the leader looks again.
  private static let requiredSegments: UInt64 = 5
  /// While nothing needs merging, a quorum only has to take the leader's last records and the entry that deletes. With a
  /// third of a segment, a disk that has only two segments more than the limit in bytes still reaches that limit.
  private static let requiredShareOfSegment: UInt64 = 3
  /// However small the segments are, a merge needs ``overheadBytes``.
  private static let leastRequiredBytes: UInt64 = 8 << 20
  /// A small disk keeps no more than a quarter free.
  private static let requiredShare: UInt64 = 4
  /// Erasing a small topic must not depend on how full a large disk is.
  private static let negligibleShare: UInt64 = 256
  /// A merge stops below this: it is more than it writes between two checks.
  package static let leastFreeBytes: UInt64 = 2 << 20
  /// ``leastFreeBytes``, the log's own reserve, and an index.
  private static let overheadBytes = leastFreeBytes + (2 << 20)

  /// With the ``MergeReserve``.
  package var freeBytes: UInt64
  package let totalBytes: UInt64
  private let segmentBytes: UInt64
  private let needsMerges: Bool

  /// - Parameter needsMerges: false while the cluster frees only whole segments.
  package init(freeBytes: UInt64, totalBytes: UInt64, segmentBytes: UInt64, needsMerges: Bool = true) {
    self.freeBytes = freeBytes
    self.totalBytes = totalBytes
    self.segmentBytes = segmentBytes
    self.needsMerges = needsMerges
  }

  /// The disk space that stays free, because freeing more needs some.
  package var requiredBytes: UInt64 {
    let wanted =
      needsMerges
      ? max(Self.requiredSegments * segmentBytes, Self.leastRequiredBytes)
      : segmentBytes / Self.requiredShareOfSegment
    return min(wanted, totalBytes / Self.requiredShare)
  }

  package var pressure: Pressure {
    freeBytes < requiredBytes ? .short : freeBytes < requiredBytes + requiredBytes / 2 ? .low : .ample
  }

  /// The number of bytes that must be freed to admit producers.
  package var missingBytes: UInt64 { requiredBytes - min(requiredBytes, freeBytes) }

  /// Workers stop above the two thirds of ``requiredBytes`` that a ``MergeReserve`` can take.
  package func admits(_ priority: SpacePriority) -> Bool {
    switch priority {
    case .producer: pressure != .short
    case .jobOutput: freeBytes >= requiredBytes / 4 * 3
    case .jobProgress: freeBytes >= requiredBytes / 10 * 7
    }
  }

  /// Whether segments may stay for a slow follower or the archive.
  package var canHoldSegments: Bool { freeBytes >= Self.requiredSegments * segmentBytes && pressure != .short }

  /// Whether a merge that frees nothing can run without bringing producers near a refusal.
  package var allowsSorting: Bool {
    let during = freeBytes - min(freeBytes, Self.requiredSegments * segmentBytes)
    return canHoldSegments
      && DiskSpace(freeBytes: during, totalBytes: totalBytes, segmentBytes: segmentBytes).pressure == .ample
  }

  /// The number of bytes that one merge may write. Producers go on writing meanwhile.
  package var mergeBytes: UInt64 { freeBytes - min(freeBytes / 8, segmentBytes) }

  /// The number of bytes that a merge may add to the disk for good: what leaves space ample and a quarter of the disk free,
  /// or else too little to matter.
  package var spareBytes: UInt64 {
    let keptFree = max(requiredBytes + requiredBytes / 2, totalBytes / Self.requiredShare)
    return max(freeBytes - min(freeBytes, keptFree), freeBytes / Self.negligibleShare)
  }

  /// The size of a ``MergeReserve`` with which one segment can be merged, or a file of which a quarter can go; 0 if the disk is too
  /// small for one. Without merges, it is space for the leader's last records.
  ///
  /// - Parameter preallocationBytes: what the log takes at once when there is space again.
  package func reserveBytes(largestFileBytes: UInt64, preallocationBytes: UInt64) -> UInt64 {
    // The leader must refuse producers well before the file system does.
    let largest = requiredBytes / 3 * 2
    guard needsMerges else { return largest }
    let output = max(segmentBytes, largestFileBytes - largestFileBytes / 4)
    // A quarter more, for the directory of the file and for what `mergeBytes` holds back.
    let wanted = output + output / 4 + min(preallocationBytes, segmentBytes) + Self.overheadBytes
    return largest < segmentBytes + Self.leastFreeBytes ? 0 : min(wanted, largest)
  }
}
