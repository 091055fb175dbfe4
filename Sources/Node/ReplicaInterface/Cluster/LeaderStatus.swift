package import LogFormat
package import NIOCore

/// How well a node is in touch with its leader. Cheap enough to ask for with every request.
package struct LeaderStatus: Sendable {
  /// The newest that this node knows of, which may have no leader yet.
  package var term: Term
  /// nil: a leader is known.
  package var leaderlessSince: NIODeadline?
  /// Since when no quorum has confirmed a read; nil: the last one was confirmed.
  package var unconfirmedSince: NIODeadline?
  package var knowsMembers: Bool

  package init(
    term: Term, leaderlessSince: NIODeadline? = nil, unconfirmedSince: NIODeadline? = nil, knowsMembers: Bool
  ) {
    self.term = term
    self.leaderlessSince = leaderlessSince
    self.unconfirmedSince = unconfirmedSince
    self.knowsMembers = knowsMembers
  }
}
