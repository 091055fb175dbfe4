import CommitLog
import Glibc

/// The space that `statvfs` reports for a file system, as far as a log can use it.
struct VolumeSpace {
  /// Sizes are cut to 1 PiB, so that sums and products of them cannot overflow. Amazon EFS reports 8 EiB.
  static let largestBytes: UInt64 = 1 << 50
  /// A segment has a store and three indexes.
  private static let filesPerSegment: UInt64 = 4
  /// With tiny segments, an ordinary number of inodes must not look like a shortage.
  private static let leastBytesPerFile: UInt64 = 1 << 20

  /// No more than fits into the files that can still be created, so that all that guards against a full disk also guards
  /// against a lack of inodes.
  let freeBytes: UInt64
  let totalBytes: UInt64

  /// nil: ramfs and some FUSE file systems answer with zeros, which must not look like a full volume.
  init?(_ space: statvfs, segmentBytes: UInt64) {
    guard space.f_blocks > 0 else { return nil }
    totalBytes = Self.bytes(UInt64(space.f_blocks), of: UInt64(space.f_frsize))
    let inBlocks = Self.bytes(UInt64(space.f_bavail), of: UInt64(space.f_frsize))
    let bytesPerFile = max(segmentBytes / Self.filesPerSegment, Self.leastBytesPerFile)
    // Btrfs and EFS have no fixed number of inodes, and report none.
    freeBytes = space.f_files > 0 ? min(inBlocks, Self.bytes(UInt64(space.f_favail), of: bytesPerFile)) : inBlocks
  }

  private static func bytes(_ count: UInt64, of unitBytes: UInt64) -> UInt64 {
    let (product, overflows) = count.multipliedReportingOverflow(by: unitBytes)
    return overflows ? largestBytes : min(product, largestBytes)
  }
}

extension Log {
  /// The size of the log's file system and what is free of it, in bytes; nil: it does not say.
  var volume: (free: UInt64, all: UInt64)? {
    var space = statvfs()
    guard statvfs(path, &space) == 0 else { return nil }
    return VolumeSpace(space, segmentBytes: UInt64(configuration.maximumStoreBytes)).map {
      ($0.freeBytes, $0.totalBytes)
    }
  }
}
