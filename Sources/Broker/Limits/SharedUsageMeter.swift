import CoreMetrics
import NIOCore
import Synchronization

/// A node's ``UsageMeter``, for every thread.
final class SharedUsageMeter: Sendable {
  private let meter = Mutex(UsageMeter())
  private let waits = Counter(label: "proglog_limited_calls_total", dimensions: [("outcome", "waited")])
  private let refusals = Counter(label: "proglog_limited_calls_total", dimensions: [("outcome", "refused")])

  /// - Parameter limits: nil: this node has no file of limits.
  /// - Returns: how long to wait until more is asked for.
  func charge(
    _ direction: UsageMeter.Direction, bytes: Int, on topic: String, by user: String?, limits: UsageLimits?,
    quota: ClientQuota?, now: NIODeadline
  ) throws(UsageRefusal) -> TimeAmount {
    do throws(UsageRefusal) {
      let wait = try meter.withLock { meter throws(UsageRefusal) in
        if let limits { meter.limits = limits }
        return try meter.charge(direction, bytes: bytes, on: topic, by: user, quota: quota, now: now)
      }
      if wait > .zero { waits.increment() }
      return wait
    } catch {
      refusals.increment()
      throw error
    }
  }
}
