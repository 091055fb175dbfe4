package import LogFormat

/// Why this node cannot tell where the log ends.
package enum EndUnconfirmed: Error, Sendable, Equatable {
  /// No leader is known, or it was deposed, or does not answer.
  case noLeader
  /// Entries that the leader has do not come here, or not in time.
  case behind(missing: UInt64, why: String?)
  /// This node was removed from its cluster, or has not been added.
  case notMember
  /// The request was judged by topics or rights that have since turned out to be old.
  case outdated
  /// The cluster has yet to be raised from this version.
  case oldVersion(ClusterVersion)
  case overloaded
  case shuttingDown
}

extension EndUnconfirmed: CustomStringConvertible {
  package var description: String {
    switch self {
    case .noLeader: "this node knows of no leader to confirm where the log ends; try again, or ask another node"
    case .behind(let missing, let why):
      "this node lacks \(missing) \(missing == 1 ? "entry" : "entries") that the leader has\(why.map { ": \($0)" } ?? ""); try "
        + "again, or ask another node"
    case .notMember: "this node is not a member of its cluster; ask another node"
    case .outdated: "this node's topics or rights were out of date when the request came; try again"
    case .oldVersion(let version): version.refusal
    case .overloaded: "too many reads are waiting for the leader to confirm where the log ends; try again later"
    case .shuttingDown: "the server is shutting down"
    }
  }
}
