package import ReplicatedState

/// How large files are with tiering, which of them go to object storage, and which leave the disk. A value without I/O.
package struct TierPolicy: Hashable, Sendable {
  /// With the usual segments a file has 1 GiB, and a thousand busy partitions have runs of 1 MiB.
  private static let (largestJobSegments, largestJobBytes): (UInt64, UInt64) = (16, 1 << 30)
  /// Local bytes hold the segments that wait for a merge, those being merged, their file, and the file that is being uploaded.
  package static let localShare: UInt64 = 4
  /// Files that retention and compaction may still need in a manifest that tiering has filled.
  private static let spareFiles = 256

  /// The target size of the segments and merged files on one disk.
  package let localBytes: UInt64
  private let segmentBytes: UInt64

  package init(localBytes: UInt64, segmentBytes: UInt64) {
    (self.localBytes, self.segmentBytes) = (localBytes, segmentBytes)
  }

  /// Sealed segments are merged once they have this many bytes.
  var jobBytes: UInt64 {
    let wanted = min(Self.largestJobSegments * segmentBytes, Self.largestJobBytes, localBytes / Self.localShare)
    // A segment is sealed a little before it is full.
    return max(wanted / segmentBytes, 1) * segmentBytes - segmentBytes / 2
  }

  /// More than one such merge writes, so that it leaves no small file.
  var fileBytes: UInt64 { jobBytes + 2 * segmentBytes }

  /// Whether merges fall behind, and should not be paced.
  package func isBehind(segmentCount: Int, space: DiskSpace) -> Bool {
    space.pressure != .ample || UInt64(segmentCount) * segmentBytes > jobBytes + fileBytes
  }

  static func allowsMoreFiles(in state: DerivedState) -> Bool {
    state.manifest.files.count < Manifest.maximumFiles(in: state.clusterVersion) - spareFiles
  }

  package static func problem(in state: DerivedState) -> String? {
    let count = state.manifest.files.count
    let limit = Manifest.maximumFiles(in: state.clusterVersion)
    guard count >= limit / 10 * 9 else { return nil }
    return "the log has \(count) of at most \(limit) merged files"
      + (allowsMoreFiles(in: state) ? "" : ", so new records stay on the disks until those are full")
      + ": shorten the retention, or raise --local-bytes for larger files"
  }

  /// Small files wait to be joined, for nothing joins them later. They go too once they take a quarter of the local bytes.
  ///
  /// - Parameter candidates: local files without compacted records, the oldest first.
  package func filesToStore(of candidates: [MergedFile], space: DiskSpace) -> [MergedFile] {
    let smallBelow = fileBytes / UInt64(MergePlanner.smallFiles)
    var smallBytes = candidates.reduce(0) { $0 + ($1.bytes < smallBelow ? $1.bytes : 0) }
    return candidates.filter { file in
      guard file.bytes < smallBelow, space.pressure == .ample else { return true }
      defer { smallBytes -= file.bytes }
      return smallBytes > localBytes / Self.localShare
    }
  }

  /// - Parameter usedBytes: of all segments and local files.
  package func shouldEvict(usedBytes: UInt64, space: DiskSpace) -> Bool {
    // Enough to stay clear of a shortage while a remote file is downloaded and written again.
    usedBytes > localBytes || space.freeBytes < 2 * space.requiredBytes + 2 * fileBytes
  }
}
