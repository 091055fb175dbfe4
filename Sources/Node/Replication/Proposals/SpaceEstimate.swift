package import CommitLog

/// A leader's estimate of a quorum's free disk space: what it last heard, less what it has proposed since. A value without I/O.
///
/// Reports alone come too late for fast producers. They would fill the followers' disks, and a quorum that cannot take the leader's
/// last records cannot commit the merges that free space.
package struct SpaceEstimate {
  /// By this node, since it started.
  package private(set) var proposedBytes: UInt64 = 0
  /// This node's own disk, which stands in for the quorum's from an election until the first reports. It is nil until measured.
  package var ownSpace: DiskSpace?
  private var known: (space: DiskSpace, includedBytes: UInt64)?

  package init() {}

  package mutating func proposed(bytes: Int) { proposedBytes += UInt64(bytes) }

  /// - Parameter includedBytes: of ``proposedBytes``, those that were on the disks when the members were asked.
  package mutating func reported(_ space: DiskSpace?, includedBytes: UInt64) {
    known = space.map { ($0, includedBytes) }
  }

  package mutating func roleChanged(isLeader: Bool) {
    reported(isLeader ? ownSpace : nil, includedBytes: proposedBytes)
  }

  /// The remaining disk space, if it must stay free and producers are to be refused.
  package var shortage: DiskSpace? {
    guard case (var space, let includedBytes)? = known else { return nil }
    space.freeBytes -= min(space.freeBytes, proposedBytes - includedBytes)
    return space.pressure == .short ? space : nil
  }
}
