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
    case lacksFiles(String)
    case ready
  }

  private let standing = Mutex(Standing.inNoCluster)

  package init() {}

  package func report(_ new: Standing) { standing.withLock { $0 = new } }

  package var current: Standing { standing.withLock { $0 } }

  package var readiness: ProbeAnswer {
    switch current {
    case .inNoCluster:
      .failing("the node is in no cluster: start one with --bootstrap, or join one with --start-join-addrs")
    case .notMember: .failing("the node is not a member of its cluster: add it with 'logctl cluster add'")
    case .noLeader: .failing("the node knows of no leader: fewer than a quorum may be reachable")
    case .behind(let missing, let why):
      .failing(
        "the node lacks \(missing) of the leader's entries and receives none: "
          + (why ?? "see the leader's log and 'logctl cluster status'")
      )
    case .lacksFiles(let lack): .failing("the node is not a full copy: \(lack)")
    case .ready: .passing
    }
  }
}
