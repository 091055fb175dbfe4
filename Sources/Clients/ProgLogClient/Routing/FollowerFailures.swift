/// Decides when a stream gives up on followers, and goes on at the leader. A value without clock.
///
/// After one failure it takes another follower, or each restart would bring more consumers to the leader. But it must not go back and
/// forth between followers that all lag.
struct FollowerFailures: Sendable {
  /// A stream finds out within this time that its next follower is slow too.
  private static let memory = Duration.seconds(30)

  private var last: ContinuousClock.Instant?
  private(set) var prefersLeader = false

  mutating func note(at now: ContinuousClock.Instant) {
    self.prefersLeader = self.last.map { now - $0 < Self.memory } ?? false
    self.last = now
  }
}
