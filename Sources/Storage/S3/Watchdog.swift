import Synchronization

/// Ends one attempt that makes no progress, or too little.
///
/// The HTTP client's own timeouts do not run while a service reads nothing of a large body, and none bounds an answer that
/// comes a byte at a time.
final class Watchdog: Sendable {
  private struct Progress {
    var last = ContinuousClock.now
    var bytes = 0
    var longestSilence = Duration.zero
  }

  let policy: RetryPolicy
  private let progress = Mutex(Progress())

  init(_ policy: RetryPolicy) { self.policy = policy }

  var movedBytes: Int { progress.withLock { $0.bytes } }
  var longestSilence: Duration { progress.withLock { $0.longestSilence } }

  func moved(_ bytes: Int) {
    progress.withLock {
      let now = ContinuousClock.now
      $0 = Progress(last: now, bytes: $0.bytes + bytes, longestSilence: max($0.longestSilence, now - $0.last))
    }
  }

  /// - Parameter work: must heed cancellation.
  /// - Throws: ``AttemptFailure`` when the policy allows no more time.
  func watch<Result: Sendable>(_ work: @escaping @Sendable () async throws -> Result) async throws -> Result {
    let start = ContinuousClock.now
    progress.withLock { $0 = Progress(last: start) }
    defer { moved(0) }
    return try await withThrowingTaskGroup(of: Result.self) { group in
      group.addTask { try await work() }
      group.addTask { throw try await self.expiry(since: start) }
      defer { group.cancelAll() }
      guard let result = try await group.next() else { preconditionFailure("the group has two tasks") }
      return result
    }
  }

  private func expiry(since start: ContinuousClock.Instant) async throws -> AttemptFailure {
    while true {
      let (seen, now) = (progress.withLock { $0 }, ContinuousClock.now)
      let (silent, slow) = (seen.last + policy.silence, start + policy.limit(afterMoving: seen.bytes))
      if silent <= now {
        return AttemptFailure(description: "no answer for \(policy.silence.components.seconds) s", mayPass: false)
      }
      if slow <= now {
        return AttemptFailure(
          description: "too slow: \(seen.bytes) bytes in \((now - start).components.seconds) s", mayPass: false)
      }
      try await Task.sleep(for: min(silent, slow) - now)
    }
  }
}
