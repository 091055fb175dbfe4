import NIOCore
import RPCServer

extension RPCCall {
  /// A tenth of what is left before the deadline, but not more than this, is kept for the answer's way back.
  private static let answerTime = TimeAmount.milliseconds(100)

  /// Shortens a wait for records, so that an empty answer arrives before the deadline.
  func fitting(_ wait: TimeAmount) -> TimeAmount { Self.fit(wait, before: deadline, now: .now()) }

  static func fit(_ wait: TimeAmount, before deadline: NIODeadline?, now: NIODeadline) -> TimeAmount {
    guard let deadline else { return wait }
    let left = deadline - now
    return min(wait, left - min(answerTime, .nanoseconds(left.nanoseconds / 10)))
  }
}
