import KubernetesClient

/// The result of one pass over a log. The log itself, its mirrors, users, topics and queues each add a delay or an error.
struct PassResult: Sendable {
  /// The shortest delay that any kind has asked for.
  var delay: Duration?
  var errors: [KubernetesError] = []

  /// Serves one kind. The closure returns the time after which it needs another pass even if no watch reports a change.
  mutating func add(_ serve: () async throws(KubernetesError) -> Duration?) async {
    do throws(KubernetesError) {
      guard let wanted = try await serve() else { return }
      delay = min(wanted, delay ?? wanted)
    } catch {
      errors.append(error)
    }
  }

  /// Queues a log again after errors, and returns the delay. The delay grows with each failure, but not beyond the one that the other
  /// kinds need. If the API server has asked for a pause, that applies to all kinds.
  func retry(_ log: ObjectKey, in queue: WorkQueue<ObjectKey>) -> Duration {
    if let pause = errors.compactMap(\.retryAfter).max() {
      queue.add(log, after: pause)
      return pause
    }
    let backOff = queue.retry(log)
    guard let delay, delay > .zero, delay < backOff else { return backOff }
    queue.add(log, after: delay)
    return delay
  }
}
