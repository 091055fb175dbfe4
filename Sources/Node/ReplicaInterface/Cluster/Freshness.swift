/// Whether a node knows enough of the log to answer from its own copy.
package enum Freshness: Hashable, Sendable {
  /// Several elections fit into this time, and the pause of a disk after which a node reports that it is behind.
  package static let defaultMaximumStaleness = Duration.seconds(30)
  /// A node asks the leader at most once a second by itself, and must get more than one try.
  package static let leastMaximumStaleness = Duration.seconds(3)

  /// No leader has confirmed its log yet, and it is too early to call that a problem.
  case starting
  /// It has all that was acknowledged up to the maximum staleness ago.
  case fresh
  case stale
  case removed

  /// Whether the node sends its clients away, and reports that.
  package var isLost: Bool { self == .stale || self == .removed }
}
