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

  /// A caller that owes more is refused where its protocol allows. Else many calls at a time would each take what they want before
  /// they wait.
  package static let longestWait = TimeAmount.seconds(10)
  private static let burst = TimeAmount.seconds(1)

  private struct Key: Hashable {
    var scope: UsageLimits.Scope
    var direction: Direction
  }

  private typealias Rates = [(key: Key, rate: Int)]

  package var limits = UsageLimits() {
    didSet { if limits != oldValue { paid = [:] } }
  }
  /// When all that was taken is paid for.
  private var paid: [Key: NIODeadline] = [:]
  private var quotas = QuotaBuckets()

  package init() {}

  /// Counts what a call takes, unless the caller owes more than ``longestWait``.
  ///
  /// - Returns: how long to wait until more is asked for.
  package mutating func charge(
    _ direction: Direction, bytes: Int, on topic: String, by user: String?, quota: ClientQuota? = nil, now: NIODeadline
  ) -> Result<TimeAmount, UsageRefusal> {
    let rates = rates(direction, on: topic, by: user)
    if let refusal = refusal(direction, at: rates, quota: quota, now: now) { return .failure(refusal) }
    return .success(count(direction, bytes: bytes, at: rates, quota: quota, now: now))
  }

  /// Why a call should not be served; nil: the caller owes at most ``longestWait``.
  package mutating func refusal(
    _ direction: Direction, on topic: String, by user: String?, quota: ClientQuota? = nil, now: NIODeadline
  ) -> UsageRefusal? {
    refusal(direction, at: rates(direction, on: topic, by: user), quota: quota, now: now)
  }

  private mutating func refusal(
    _ direction: Direction, at rates: Rates, quota: ClientQuota?, now: NIODeadline
  ) -> UsageRefusal? {
    for (key, rate) in rates where (paid[key] ?? now) - now > Self.longestWait {
      return .rate(key.scope, direction, bytesPerSecond: rate)
    }
    guard let quota, let paid = quotas.paid(quotas.bucket(for: quota, direction, now: now), rate: quota.rate),
      paid - now > Self.longestWait
    else { return nil }
    return .rate(quota.scope, direction, bytesPerSecond: quota.rate)
  }

  /// - Parameters:
  ///   - bytes: what the call takes.
  ///   - user: nil: nobody knows.
  ///   - quota: holds beside the limits, so the lower one decides.
  /// - Returns: how long to wait until more is asked for.
  package mutating func count(
    _ direction: Direction, bytes: Int, on topic: String, by user: String?, quota: ClientQuota? = nil, now: NIODeadline
  ) -> TimeAmount {
    count(direction, bytes: bytes, at: rates(direction, on: topic, by: user), quota: quota, now: now)
  }

  private mutating func count(
    _ direction: Direction, bytes: Int, at rates: Rates, quota: ClientQuota?, now: NIODeadline
  ) -> TimeAmount {
    var wait = TimeAmount.zero
    if let quota {
      let bucket = quotas.bucket(for: quota, direction, now: now)
      let until = max(quotas.paid(bucket, rate: quota.rate) ?? now, now) + Self.price(of: bytes, at: quota.rate)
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

  /// The bytes that the lowest rate gives in ``longestWait``. Kafka bounds an answer in the same way.
  package func allowance(_ direction: Direction, on topic: String, by user: String?, quota: ClientQuota? = nil) -> Int {
    let lowest = rates(direction, on: topic, by: user).reduce(quota?.rate ?? .max) { min($0, $1.rate) }
    return Int(clamping: Int128(lowest) * Int128(Self.longestWait.nanoseconds) / 1_000_000_000)
  }

  private func rates(_ direction: Direction, on topic: String, by user: String?) -> Rates {
    limits.limits(on: topic, by: user).compactMap { scope, limit in
      (direction == .produce ? limit.produceRate : limit.consumeRate).map {
        (Key(scope: scope, direction: direction), $0)
      }
    }
  }

  private static func price(of bytes: Int, at rate: Int) -> TimeAmount {
    .nanoseconds(Int64(clamping: Int128(bytes) * 1_000_000_000 / Int128(rate)))
  }
}
