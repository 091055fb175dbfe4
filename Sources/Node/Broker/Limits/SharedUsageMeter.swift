import CoreMetrics
import NIOCore
import Synchronization

/// A node's ``UsageMeter``, for every thread.
final class SharedUsageMeter: Sendable {
  private let meter = Mutex(UsageMeter())
  private let waits = Counter(label: "proglog_limited_calls_total", dimensions: [("outcome", "waited")])
  private let refusals = Counter(label: "proglog_limited_calls_total", dimensions: [("outcome", "refused")])

  /// One caller's use of one topic, with the limits that apply now.
  struct Use {
    var direction: UsageMeter.Direction
    var topic: String
    var user: String?
    /// nil: this node has no file of limits.
    var limits: UsageLimits?
    var quota: ClientQuota?
  }

  func check(_ use: Use, now: NIODeadline) throws(UsageRefusal) {
    let refusal = withMeter(for: use) {
      $0.refusal(use.direction, on: use.topic, by: use.user, quota: use.quota, now: now)
    }
    guard let refusal else { return }
    refusals.increment()
    throw refusal
  }

  /// - Returns: how long to wait until more is asked for.
  func count(_ use: Use, bytes: Int, now: NIODeadline) -> TimeAmount {
    let wait = withMeter(for: use) {
      $0.count(use.direction, bytes: bytes, on: use.topic, by: use.user, quota: use.quota, now: now)
    }
    if wait > .zero, bytes > 0 { waits.increment() }
    return wait
  }

  /// Checks and counts under one lock, so that calls on several threads cannot pass the check together.
  func charge(_ use: Use, bytes: Int, now: NIODeadline) throws(UsageRefusal) -> TimeAmount {
    let outcome = withMeter(for: use) {
      $0.charge(use.direction, bytes: bytes, on: use.topic, by: use.user, quota: use.quota, now: now)
    }
    switch outcome {
    case .success(let wait): if wait > .zero, bytes > 0 { waits.increment() }
    case .failure: refusals.increment()
    }
    return try outcome.get()
  }

  func allowance(for use: Use) -> Int {
    withMeter(for: use) { $0.allowance(use.direction, on: use.topic, by: use.user, quota: use.quota) }
  }

  private func withMeter<Value: Sendable>(for use: Use, _ body: (inout UsageMeter) -> Value) -> Value {
    meter.withLock { meter in
      if let limits = use.limits { meter.limits = limits }
      return body(&meter)
    }
  }
}
