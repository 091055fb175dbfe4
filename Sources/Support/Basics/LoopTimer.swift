import HeapModule
package import NIOCore
import NIOPosix

/// A timer for a connection or a request, which is likely to be cancelled. Use it only on its event loop.
///
/// NIO cancels a task by searching all tasks of the loop, even if it has run already. With a timer for each connection,
/// closing them all would take time in the square of their number. These timers share one task of NIO instead.
package struct LoopTimer {
  fileprivate weak var queue: TimerQueue?
  fileprivate let number: UInt64

  /// Does nothing if the timer has fired or was cancelled.
  package func cancel() { queue?.cancel(number) }
}

extension EventLoop {
  package func startTimer(in delay: TimeAmount, _ action: @escaping () -> Void) -> LoopTimer {
    startTimer(at: now + delay, action)
  }

  package func startTimer(at deadline: NIODeadline, _ action: @escaping () -> Void) -> LoopTimer {
    TimerQueue.of(self).start(at: deadline, action)
  }
}

/// The timers of one event loop.
final class TimerQueue {
  private struct Entry: Comparable {
    let deadline: NIODeadline
    let number: UInt64

    static func < (left: Self, right: Self) -> Bool { (left.deadline, left.number) < (right.deadline, right.number) }
  }

  /// As a dictionary's value, a bare closure would be allocated once more.
  private struct Action {
    let run: () -> Void
  }

  /// Each thread sees only its own value.
  nonisolated(unsafe) private static let ofThread = ThreadSpecificVariable<TimerQueue>()

  private let loop: any EventLoop
  /// The timers that are running, by their numbers.
  private var actions: [UInt64: Action] = [:]
  /// Cancelled timers stay here until they are due, or outnumber the running ones.
  private var entries = Heap<Entry>()
  private var nextNumber: UInt64 = 0
  /// The loop's task. It is due no later than the first timer.
  private var wakeUp: (deadline: NIODeadline, task: Scheduled<Void>)?

  init(_ loop: any EventLoop) { self.loop = loop }

  /// A simulated or embedded loop has no thread of its own, so each of its timers gets a queue, which its task keeps alive.
  static func of(_ loop: any EventLoop) -> TimerQueue {
    if let queue = ofThread.currentValue, queue.loop === loop { return queue }
    let queue = TimerQueue(loop)
    if MultiThreadedEventLoopGroup.currentEventLoop === loop { ofThread.currentValue = queue }
    return queue
  }

  var entryCount: Int { entries.count }

  func start(at deadline: NIODeadline, _ action: @escaping () -> Void) -> LoopTimer {
    let number = nextNumber
    nextNumber += 1
    actions[number] = Action(run: action)
    entries.insert(Entry(deadline: deadline, number: number))
    scheduleWakeUp()
    return LoopTimer(queue: self, number: number)
  }

  fileprivate func cancel(_ number: UInt64) {
    guard actions.removeValue(forKey: number) != nil, entries.count > 2 * actions.count else { return }
    entries.removeAll { actions[$0.number] == nil }
    if entries.isEmpty { wakeUp.take()?.task.cancel() }
  }

  private func scheduleWakeUp() {
    guard let due = entries.min?.deadline, wakeUp.map({ due < $0.deadline }) ?? true else { return }
    wakeUp?.task.cancel()
    wakeUp = (due, loop.assumeIsolated().scheduleTask(deadline: due) { self.fire(due: due) })
  }

  private func fire(due: NIODeadline) {
    // The loop may have taken the task from its queue just before it was cancelled, and another one may be waiting.
    if wakeUp?.deadline == due { wakeUp = nil }
    let now = max(due, loop.now)
    // Timers that these actions start wait for the next turn of the loop, even if they are due.
    let firstNew = nextNumber
    while let first = entries.min, first.number < firstNew, first.deadline <= now || actions[first.number] == nil {
      entries.removeMin()
      actions.removeValue(forKey: first.number)?.run()
    }
    scheduleWakeUp()
  }
}
