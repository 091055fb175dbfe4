package import LogFormat
package import NIOCore
package import ReplicatedState

/// A reading of the clocks by which jobs wait.
///
/// The monotonic clock stands still while a machine sleeps, and the wall clock can be set back. Either alone could keep
/// a job waiting for weeks, so a wait ends as soon as one of them says so.
package struct QueueClock: Sendable {
  /// Smaller differences are skew between the members' clocks, which must not shorten a wait.
  private static let leastStep = ClockHistory.tolerance

  package let now: NIODeadline
  /// The time that a quorum's wall clocks have reached, or nil while that is not known.
  package let time: Timestamp?
  /// The time that entries get. It is later than ``time`` if the leader's clock is ahead of a quorum's.
  let appendTime: Timestamp
  private let machineTime: Timestamp
  let ages: Ages?

  package init(now: NIODeadline, time: Timestamp?, appendTime: Timestamp, machineTime: Timestamp, ages: Ages?) {
    self.now = now
    self.time = time
    self.appendTime = appendTime
    self.machineTime = machineTime
    self.ages = ages
  }

  /// Whether an entry with this append time was written before the cluster kept a history of its clocks.
  private func predatesHistory(_ time: Timestamp) -> Bool {
    ages.map { $0.runningAge(of: time) == $0.runningAge(of: .distantPast) } ?? false
  }

  /// Whether the wall clock was set, the machine has slept, or more is known than at an earlier reading.
  package func hasStepped(since earlier: QueueClock) -> Bool {
    guard let time else { return false }
    guard let before = earlier.time, ages == nil || earlier.ages != nil else { return true }
    return Self.isStep(from: before, to: time, in: now - earlier.now)
  }

  /// Whether this machine's clock has stepped. If not, it has not slept, and its monotonic clock has missed no time.
  func mayHaveSlept(since earlier: QueueClock) -> Bool {
    Self.isStep(from: earlier.machineTime, to: machineTime, in: now - earlier.now)
  }

  private static func isStep(from before: Timestamp, to time: Timestamp, in interval: TimeAmount) -> Bool {
    let expected = before.advanced(by: Duration(interval))
    return max(time, expected) > min(time, expected).advanced(by: Self.leastStep)
  }

  /// Returns the rest of a backoff, or zero if the record's own time has to be read again.
  ///
  /// For an hour after a sleep, release 0.4.0 stored waits for such times that were too long by the sleep. Only their
  /// lengths tell them from postponements, which are nearly always whole seconds and less than the longest backoff.
  func rest(ofBackoff state: UnfinishedRange.State, _ settings: GroupSettings) -> TimeAmount {
    let length = Int64(state.backoffMilliseconds)
    let isForOwnTime =
      settings.timeHeader != nil && state.deliveries == 0
      && (!length.isMultiple(of: 1000) || length == GroupSetting.longestBackoffMilliseconds)
    let mayBeTooLong = isForOwnTime && .milliseconds(length) > Self.leastStep && predatesHistory(state.backoffStart)
    return mayBeTooLong ? .zero : rest(of: state)
  }

  /// Returns the rest of a backoff or a lock. No part of it counts as over while the time is not known.
  func rest(of state: UnfinishedRange.State) -> TimeAmount {
    let byTime = TimeAmount.microseconds(state.backoffMicroseconds(leftAt: time ?? .distantPast))
    guard byTime > .zero, let time, let ages else { return byTime }
    let age = ages.clockEverWentBack ? ages.calendarAge(of: state.backoffStart) : ages.age(of: state.backoffStart)
    let reached = state.backoffStart.advanced(by: age)
    let wasSetBack = reached > time.advanced(by: Self.leastStep)
    return wasSetBack ? .microseconds(state.backoffMicroseconds(leftAt: reached)) : byTime
  }
}
