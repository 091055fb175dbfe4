import NIOCore

/// Tells two nodes that have one name from one that was killed and came back at another address, as a pod does: such a
/// claim ends by itself, for a name is free when its owner has been gone for a while.
struct NameClaims {
  enum Report: Hashable {
    /// Perhaps the same node.
    case new
    /// Two nodes.
    case lasting
  }

  private struct Claim {
    var first: NIODeadline
    var last: NIODeadline
  }

  private var claims: [MemberName: Claim] = [:]

  /// Above the longest suspicion and the time for which a name is kept.
  static let gracePeriod = TimeAmount.minutes(2)
  /// The time after which a claim expires unless it is repeated. Members of large clusters exchange states every few
  /// minutes.
  static let memory = TimeAmount.minutes(10)
  /// Only a stranger claims more names.
  private static let maximumClaims = 64

  /// - Returns: nil where there is nothing to say that was not said.
  mutating func hear(_ name: MemberName, at now: NIODeadline) -> Report? {
    claims = claims.filter { now - $0.value.last < Self.memory }
    guard var claim = claims[name] else {
      guard claims.count < Self.maximumClaims else { return nil }
      claims[name] = Claim(first: now, last: now)
      return .new
    }
    claim.last = now
    claims[name] = claim
    return now - claim.first < Self.gracePeriod ? nil : .lasting
  }
}
