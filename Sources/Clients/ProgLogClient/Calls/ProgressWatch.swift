import Synchronization

/// Ends a stream on which an answer is due and does not come. A stream has no deadline as a whole.
final class ProgressWatch: Sendable {
  struct TimedOut: Error {}

  private let timeout: Duration
  private let link: Link
  private let dueSince = Mutex<Link.Mark?>(nil)

  /// - Parameter timeout: leaves out the time in which `link` carries bytes.
  init(timeout: Duration, on link: Link) {
    self.timeout = timeout
    self.link = link
  }

  /// From now on an answer is due; each call starts the time anew.
  func expectAnswer() {
    self.dueSince.withLock { $0 = self.link.mark() }
  }

  /// Nothing is due, for as long as it takes.
  func relax() {
    self.dueSince.withLock { $0 = nil }
  }

  /// Whether an answer has been due for that long, even if bytes move.
  func hasWaited(_ time: Duration) -> Bool {
    self.dueSince.withLock { $0 }.map { $0.time + time <= .now } ?? false
  }

  /// Runs `body` to its end.
  ///
  /// - Parameter side: runs meanwhile; what it throws ends `body`, its end does not.
  /// - Throws: what `body` or `side` throws, or ``TimedOut``.
  func guarding(
    _ body: @Sendable @escaping () async throws -> Void, beside side: @Sendable @escaping () async throws -> Void = {}
  ) async throws {
    try await withThrowingTaskGroup(of: Bool.self) { group in
      group.addTask {
        try await self.waitForTimeout()
        return true
      }
      group.addTask {
        try await body()
        return true
      }
      group.addTask {
        try await side()
        return false
      }
      defer { group.cancelAll() }
      while let isOver = try await group.next(), !isOver {}
    }
  }

  private var deadline: ContinuousClock.Instant? {
    self.dueSince.withLock { $0 }.map { self.link.deadline(self.timeout, after: $0) }
  }

  private func waitForTimeout() async throws {
    while true {
      // With nothing due, a deadline that is set now falls no earlier than this sleep ends.
      try await Task.sleep(until: self.deadline ?? .now + self.timeout, clock: .continuous)
      if let current = self.deadline, current <= .now { throw TimedOut() }
    }
  }
}
