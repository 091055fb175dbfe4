import Synchronization

/// Whether a node can do its part in its cluster, as its readiness probe tells it. Never a reason to restart it.
package final class ClusterHealth: Sendable {
  package enum Standing: Sendable, Equatable {
    case inNoCluster
    /// It was removed, or does not know yet that it was added.
    case notMember
    case noLeader
    /// Nothing comes of what the leader has.
    case behind(missing: UInt64, why: String?)
    /// It does not know that its log is recent enough to serve reads.
    case unconfirmed
    /// The leader lacks entries that are committed here.
    case diverged(String)
    case oldVersion(String)
    case lacksFiles(String)
    case diskStalled
    case ready
  }

  private let standing = Mutex(Standing.inNoCluster)

  package init() {}

  package func report(_ new: Standing) { standing.withLock { $0 = new } }

  package var current: Standing { standing.withLock { $0 } }
}
