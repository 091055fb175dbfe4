import NIOCore
import ReplicaInterface

/// When each user or client has paid for what it took under a quota. Clients choose their IDs, so the number of buckets is bounded.
struct QuotaBuckets {
  struct Bucket: Hashable {
    /// nil: shared by all for which there is no space.
    fileprivate var scope: UsageScope?
    fileprivate var direction: UsageMeter.Direction
  }

  /// With the longest names, 25 MB. Only callers that took something in the last second, or are in debt, need one.
  static let maximumCount = 16_384
  /// A sweep visits every bucket.
  private static let sweepInterval = TimeAmount.seconds(1)

  private var buckets: [Bucket: (paid: NIODeadline, rate: Int)] = [:]
  private var nextSweep = NIODeadline.distantPast

  var count: Int { buckets.count }

  mutating func bucket(for quota: ClientQuota, _ direction: UsageMeter.Direction, now: NIODeadline) -> Bucket {
    let own = Bucket(scope: quota.scope, direction: direction)
    guard buckets.count >= Self.maximumCount, buckets[own] == nil else { return own }
    if now >= nextSweep {
      buckets = buckets.filter { $0.value.paid > now }
      nextSweep = now + Self.sweepInterval
    }
    return buckets.count < Self.maximumCount ? own : Bucket(scope: nil, direction: direction)
  }

  /// nil: nothing is owed. A debt ends with its quota, so that raising a quota helps at once.
  func paid(_ bucket: Bucket, rate: Int) -> NIODeadline? {
    buckets[bucket].flatMap { $0.rate == rate || bucket.scope == nil ? $0.paid : nil }
  }

  mutating func setPaid(_ bucket: Bucket, until: NIODeadline, rate: Int) { buckets[bucket] = (until, rate) }
}
