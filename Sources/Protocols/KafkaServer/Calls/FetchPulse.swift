import NIOCore

/// Tells whether a consumer still gets its answers on a connection. Only its next Fetch proves that. It is a value.
struct FetchPulse {
  struct Answer {
    var bytes: Int
    var time: NIODeadline

    func transferTime(bytesPerSecond: Int) -> TimeAmount { .milliseconds(Int64(bytes * 1000 / max(1, bytesPerSecond))) }
  }

  /// librdkafka pauses for a second when its queue is full.
  private static let longestPause = TimeAmount.seconds(2)

  /// nil: a Fetch is waiting here.
  var answer: Answer?

  /// Returns the bytes that are on their way, or nil if they should have arrived at that rate.
  func bytesInFlight(leastBytesPerSecond: Int, at now: NIODeadline) -> Int? {
    guard let answer else { return 0 }
    let transfer = answer.transferTime(bytesPerSecond: leastBytesPerSecond)
    return now < answer.time + transfer + Self.longestPause ? answer.bytes : nil
  }
}
