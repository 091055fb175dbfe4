/// The part of replacements that the operator remembers between passes. Losing it only makes a replacement later.
struct ReplacementMemory: Sendable, Hashable {
  /// The time for which a quorum was seen to work while one server had no node.
  struct Absence: Sendable, Hashable {
    var seconds: Int64 = 0
    /// The time of the last look, in seconds since 1970.
    var seenAt: Int64
    /// The leader's term at the last look, if a quorum of the others worked then.
    var term: UInt64?
  }

  /// The keys are the UIDs of the servers' claims.
  var absences: [String: Absence] = [:]
  /// Volumes are not watched, so they are listed until it is known that none is kept.
  var mayKeepVolumes = true
}
