import Authorization

/// Counts the calls that a ``MemberRelay`` has under way. It is a value.
struct RelayBudget {
  /// One user can ask all members of the largest cluster at once.
  private static let maximumCallsOfUser = 32
  /// Half of the streams of a connection between members. Only administrators may exceed it, so that no team can blind them.
  private static let maximumCalls = 128

  private var calls: [Subject?: Int] = [:]

  /// - Returns: false if the call must be refused.
  mutating func reserve(for identity: Identity?) -> Bool {
    let hasRoom = identity?.profile == .admin || calls.values.reduce(0, +) < Self.maximumCalls
    guard hasRoom, calls[identity?.subject, default: 0] < Self.maximumCallsOfUser else { return false }
    calls[identity?.subject, default: 0] += 1
    return true
  }

  mutating func release(for identity: Identity?) {
    calls[identity?.subject] = calls[identity?.subject].flatMap { $0 > 1 ? $0 - 1 : nil }
  }
}
