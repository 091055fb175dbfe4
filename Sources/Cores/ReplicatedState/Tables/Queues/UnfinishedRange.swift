package import LogFormat

/// Consecutive records of a queue that are not finished, and have the same history.
package struct UnfinishedRange: Hashable, Sendable {
  /// The reason why a record is never delivered again, and only waits for its dead letter.
  package enum Retirement: UInt8, Sendable {
    case rejected = 1
    case deliveryLimit = 2
  }

  /// The order of the fields leaves no padding.
  package struct State: Hashable, Sendable {
    /// The append time of the entry that began the backoff; 0 without a backoff.
    package var backoffStart = Timestamp(microseconds: 0)
    /// With key order, the hash of a locked record's key from cluster version 6 on. Otherwise it is 0.
    package var keyHash: UInt64 = 0
    /// The worker that has locked the records. The backoff is then the time of its lock.
    package var holder: WorkerID?
    package var retirement: Retirement?
    package var deliveries: UInt16
    /// The length is kept beside the start, so that a leader whose clock was ahead cannot postpone a record for longer.
    package var backoffMilliseconds: UInt32

    package init(deliveries: UInt16 = 0, backoffMilliseconds: UInt32 = 0, retirement: Retirement? = nil) {
      (self.deliveries, self.backoffMilliseconds, self.retirement) = (deliveries, backoffMilliseconds, retirement)
    }

    package func backoffMicroseconds(leftAt time: Timestamp) -> Int64 {
      let passed = max(0, Int128(time.microseconds) - Int128(backoffStart.microseconds))
      return Int64(max(0, Int128(backoffMilliseconds) * 1000 - passed))
    }
  }

  package var offsets: Range<Offset>
  package var state: State

  package init(_ offsets: Range<Offset>, _ state: State = State()) { (self.offsets, self.state) = (offsets, state) }
}

extension Range<Offset> {
  /// The range of one offset.
  package init(only offset: Offset) { self = offset..<offset.advanced(by: 1) }

  /// The number of offsets.
  package var length: Int { Int(upperBound.rawValue - lowerBound.rawValue) }

  /// Returns the first `count` offsets, or all of them.
  package func limited(to count: Int) -> Self { count < length ? lowerBound..<lowerBound.advanced(by: count) : self }
}
