import CommitLog
import Glibc

extension Log {
  /// The size of the log's file system and what is free of it, in bytes; nil: it does not say.
  var volume: (free: UInt64, all: UInt64)? {
    var space = statvfs()
    // ramfs and some FUSE file systems answer with zeros, which must not look like a full volume.
    guard statvfs(path, &space) == 0, space.f_blocks > 0 else { return nil }
    return (UInt64(space.f_bavail) * UInt64(space.f_frsize), UInt64(space.f_blocks) * UInt64(space.f_frsize))
  }
}
