import CoreMetrics
package import NIOCore

/// Limits the work for clients in one tick of an event loop, and shares the loop between users when it is overloaded.
///
/// NIO runs tasks until none is left before it reads its sockets again. Without a limit, a user with hundreds of connections keeps
/// a leader from reading its followers' answers for seconds. Work for members never waits here. A loop has one scheduler, which
/// also runs the steps of long work; ``TickBudget`` has the rules.
package final class FairScheduler: @unchecked Sendable {  // Only `eventLoop` touches what can change.
  package typealias Party = ConnectionTable.Owner

  /// This holds a round of reads of a hundred busy connections.
  package static let defaultMaximumWaitingBytes = 32 << 20

  /// Input that would exceed this many bytes in all does not wait.
  let maximumWaitingBytes: Int
  let eventLoop: any EventLoop
  private let clock: (@Sendable () -> NIODeadline)?
  private var budget = TickBudget<Party, () -> Void>()
  private var isScheduled = false
  package internal(set) var waitingBytes = 0
  private let delays = Counter(label: "proglog_event_loop_delayed_steps_total")

  /// - Parameter clock: measures work instead of the event loop's clock, which stands still during work in a simulation.
  package init(
    eventLoop: any EventLoop, maximumWaitingBytes: Int = defaultMaximumWaitingBytes,
    clock: (@Sendable () -> NIODeadline)? = nil
  ) {
    self.maximumWaitingBytes = maximumWaitingBytes
    self.eventLoop = eventLoop
    self.clock = clock
  }

  private var now: NIODeadline { clock?() ?? eventLoop.now }

  /// The event loop has to call it, or every step waits for ever once the first slice is over.
  package func tickEnded() {
    eventLoop.assertInEventLoop()
    budget.tickEnded()
  }

  /// Whether work for a client may run at once; if not, ``schedule(for:_:)`` it. It is always true on other threads.
  package var hasTime: Bool {
    guard eventLoop.inEventLoop else { return true }
    return budget.hasTime(at: now)
  }

  /// - Parameter step: has to do some of its work without asking ``hasTime``.
  package func schedule(for party: Party, _ step: @escaping () -> Void) {
    eventLoop.assertInEventLoop()
    delays.increment()
    budget.append(step, as: .delayed(party))
    scheduleRun()
  }

  /// Schedules a step of long work. Unlike ``schedule(for:_:)``, it does not make new reads and answers wait.
  ///
  /// - Parameter party: is nil for the node's own work.
  package func scheduleLongWork(for party: Party?, _ step: @escaping () -> Void) {
    eventLoop.assertInEventLoop()
    budget.append(step, as: party.map { .longRequest($0) } ?? .node)
    scheduleRun()
  }

  private func scheduleRun() {
    guard !isScheduled, let delay = budget.delayOfSteps(at: now) else { return }
    isScheduled = true
    eventLoop.scheduleTask(in: delay) { self.run() }
  }

  private func run() {
    while let step = budget.nextStep(at: now) { step() }
    isScheduled = false
    scheduleRun()
  }
}
