/// Lets `burst` requests through at once and `rate` a second on the average: a bucket that refills.
package struct TokenBucket: Sendable {
  private let interval: Duration
  private let burst: Int
  /// When the bucket would be full if nothing more were taken.
  private var fullAt: ContinuousClock.Instant?

  /// - Parameter rate: requests a second.
  package init(rate: Double, burst: Int) {
    precondition(rate > 0 && burst > 0, "a rate of \(rate)/s with bursts of \(burst) lets nothing through")
    interval = .seconds(1 / rate)
    self.burst = burst
  }

  /// Takes one token, which may be one of the future; returns how long to wait for it.
  package mutating func reserve(now: ContinuousClock.Instant) -> Duration {
    let next = max(fullAt ?? now, now) + interval
    fullAt = next
    return max(.zero, now.duration(to: next) - interval * burst)
  }
}

/// Runs `body` for at most `limit`, then cancels it. `body` must heed cancellation.
func withTimeLimit<Value: Sendable>(
  _ limit: Duration, _ body: @escaping @Sendable () async throws(KubernetesError) -> Value
) async throws(KubernetesError) -> Value {
  let outcome = await withTaskGroup(of: Result<Value, KubernetesError>?.self) { group in
    group.addTask {
      do throws(KubernetesError) {
        return .success(try await body())
      } catch {
        return .failure(error)
      }
    }
    group.addTask {
      // Cancelled when the body is through; then nobody looks at what this returns.
      try? await Task.sleep(for: limit)
      return nil
    }
    let first = await group.next() ?? nil
    group.cancelAll()
    return first
  }
  guard let outcome else { throw .transport("no complete answer within \(limit)") }
  return try outcome.get()
}
