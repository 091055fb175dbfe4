package import NIOCore

/// Who has used how much of late, and so has to wait. A value: it is told the time.
///
/// Each limit is a bucket that fills at its rate and holds one second of it. What a call takes beyond that is a debt, which it waits for after
/// it was served: so a batch that is larger than the bucket gets through, too.
package struct UsageMeter: Sendable {
  package enum Direction: String, Sendable {
    case produce
    case consume
  }

  /// Who owes more is refused. Else many calls at a time would each take what they want before they wait.
  package static let longestWait = TimeAmount.seconds(10)
  private static let burst = TimeAmount.seconds(1)

  private struct Key: Hashable {
    var scope: UsageLimits.Scope
    var direction: Direction
  }

  package var limits = UsageLimits() {
    didSet { if limits != oldValue { paid = [:] } }
  }
  /// When all that was taken is paid for.
  private var paid: [Key: NIODeadline] = [:]
  private var quotas = QuotaBuckets()

  package init() {}

  /// - Parameters:
  ///   - bytes: what the call takes.
  ///   - user: nil: nobody knows.
  ///   - quota: holds beside the limits, so the lower one decides.
  /// - Returns: how long to wait until more is asked for.
  package mutating func charge(
    _ direction: Direction, bytes: Int, on topic: String, by user: String?, quota: ClientQuota? = nil, now: NIODeadline
  ) throws(UsageRefusal) -> TimeAmount {
    let rates = limits.limits(on: topic, by: user).compactMap { scope, limit in
      (direction == .produce ? limit.produceRate : limit.consumeRate).map {
        (Key(scope: scope, direction: direction), $0)
      }
    }
    for (key, rate) in rates where (paid[key] ?? now) - now > Self.longestWait {
      throw .rate(key.scope, direction, bytesPerSecond: rate)
    }
    var wait = TimeAmount.zero
    if let quota {
      let bucket = quotas.bucket(for: quota, direction, now: now)
      let before = quotas.paid(bucket, rate: quota.rate) ?? now
      guard before - now <= Self.longestWait else { throw .rate(quota.scope, direction, bytesPerSecond: quota.rate) }
      let until = max(before, now) + Self.price(of: bytes, at: quota.rate)
      quotas.setPaid(bucket, until: until, rate: quota.rate)
      wait = max(wait, until - now - Self.burst)
    }
    for (key, rate) in rates {
      let until = max(paid[key] ?? now, now) + Self.price(of: bytes, at: rate)
      paid[key] = until
      wait = max(wait, until - now - Self.burst)
    }
    return wait
  }

  private static func price(of bytes: Int, at rate: Int) -> TimeAmount {
    .nanoseconds(Int64(clamping: Int128(bytes) * 1_000_000_000 / Int128(rate)))
  }
}
