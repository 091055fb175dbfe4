package import LogFormat
package import NIOCore
import ReplicatedState

/// A reading of the clocks by which jobs wait.
///
/// The monotonic clock stands still while a machine sleeps, and the wall clock can be set back. Either alone could keep
/// a job waiting for weeks, so a wait ends as soon as one of them says so.
package struct QueueClock: Sendable {
  /// Smaller differences are skew between the members' clocks, which must not shorten a wait.
  static let leastStep = TimeAmount.minutes(1)

  package var now: NIODeadline
  /// The time that a quorum's wall clocks have reached, or nil while that is not known.
  package var time: Timestamp?
  /// Returns how old an entry with this append time is at least, even if its leader's clock was wrong.
  package var leastAge: (@Sendable (Timestamp) -> Duration)?

  package init(now: NIODeadline, time: Timestamp?) {
    self.now = now
    self.time = time
  }

  func time(at moment: NIODeadline) -> Timestamp? { time?.advanced(by: Duration(moment - now)) }

  /// Whether the wall clock was set, the machine has slept, or more is known than at an earlier reading.
  package func hasStepped(since earlier: QueueClock) -> Bool {
    guard let time else { return false }
    guard let expected = earlier.time(at: now), leastAge == nil || earlier.leastAge != nil else { return true }
    return max(time, expected) > min(time, expected).advanced(by: Duration(Self.leastStep))
  }

  /// Returns the rest of a backoff or a lock. No part of it counts as over while the time is not known.
  func rest(of state: UnfinishedRange.State) -> TimeAmount {
    let byTime = TimeAmount.microseconds(state.backoffMicroseconds(leftAt: time ?? .distantPast))
    guard byTime > .zero, let time, let age = leastAge?(state.backoffStart) else { return byTime }
    let reached = state.backoffStart.advanced(by: age)
    let wasSetBack = reached > time.advanced(by: Duration(Self.leastStep))
    return wasSetBack ? .microseconds(state.backoffMicroseconds(leftAt: reached)) : byTime
  }
}
