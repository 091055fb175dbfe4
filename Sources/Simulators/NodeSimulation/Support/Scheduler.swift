import Glibc
import NIOCore
import SimulatorCore

/// Virtual time, chance, and the one queue of everything that will happen in a run.
final class Scheduler {
  private var events = EventHeap<() -> Void>()
  private let thread = pthread_self()
  /// Starts at zero.
  private(set) var now = NIODeadline.uptimeNanoseconds(0)
  /// The part of ``now`` that was skipped.
  private(set) var skipped = TimeAmount.zero
  var dice: Dice
  /// The event loop whose code is running; nil in blocking work, tasks and clients.
  var currentLoop: ObjectIdentifier?
  /// The run is over, and the nodes are being taken apart.
  var hasEnded = false

  init(seed: UInt64) { dice = Dice(seed: seed) }

  /// For the world and its clients: dropped when the run has ended.
  func schedule(in delay: TimeAmount, _ action: @escaping () -> Void) { schedule(at: now + delay, action) }

  func schedule(at time: NIODeadline, _ action: @escaping () -> Void) {
    enqueue(at: time) { [unowned self] in if !hasEnded { action() } }
  }

  /// For a node's own work, which also runs after the end: it may hold a promise or a continuation.
  func enqueue(at time: NIODeadline, _ action: @escaping () -> Void) {
    precondition(pthread_equal(thread, pthread_self()) != 0, "a node has used a real thread")
    events.push(action, at: VirtualTime(nanoseconds: max(time, now).uptimeNanoseconds))
  }

  /// Moves the time on at once. The events that were due meanwhile run late, in their order.
  func skip(_ duration: TimeAmount) {
    now = now + duration
    skipped += duration
  }

  /// - Returns: false when nothing is left.
  func runNext() -> Bool {
    guard let (time, action) = events.pop() else { return false }
    now = max(now, .uptimeNanoseconds(time.nanoseconds))
    action()
    return true
  }

  func duration(microseconds range: ClosedRange<Int>) -> TimeAmount { .microseconds(Int64(dice.within(range))) }

  func duration(milliseconds range: ClosedRange<Int>) -> TimeAmount {
    duration(microseconds: range.lowerBound * 1000...range.upperBound * 1000)
  }

  func chance(percent: Int) -> Bool { dice.below(100) < percent }
}
