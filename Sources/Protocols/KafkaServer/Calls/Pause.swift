import Broker
import NIOCore

/// A client's wait for a limit or a quota.
struct Pause {
  /// The time between two checks of whether it is still owed.
  static let checkInterval = TimeAmount.seconds(1)

  let time: TimeAmount
  private let direction: UsageMeter.Direction
  private let topic: String
  private let caller: Caller

  /// nil: the client need not wait.
  init?(_ time: TimeAmount, to direction: UsageMeter.Direction, topic: String, by caller: Caller) {
    guard time > .zero else { return nil }
    self.time = time
    self.direction = direction
    self.topic = topic
    self.caller = caller
  }

  /// As answers report it.
  var milliseconds: Int32 { Int32(clamping: time.nanoseconds / 1_000_000) }

  /// False once the limit or the quota has been changed or removed.
  func isOwed(at gate: Gate) -> Bool { gate.count(direction, bytes: 0, on: topic, to: caller) > .zero }
}

extension Pause? {
  mutating func extend(to other: Pause?) { if let other, other.time > self?.time ?? .zero { self = other } }
}
