import Dispatch
import NIOCore

/// The event loop of one process, on the scheduler's queue. It also stops and continues the rest of that process.
final class SimulatedLoop: EventLoop, @unchecked Sendable {  // Sendable for NIO; the scheduler has one thread.
  private final class Timer: @unchecked Sendable {  // Fired and cancelled on the scheduler's one thread.
    var fire: (() -> Void)?
  }

  let scheduler: Scheduler
  /// Monotonic clocks of different machines have nothing in common.
  private let uptimeAtZero: TimeAmount
  /// The tasks that became ready while the process was paused; nil if it is not paused.
  private var deferred: [() -> Void]?
  /// Timers fail from now on, as they do when a real loop shuts down.
  var isClosed = false

  init(_ scheduler: Scheduler) {
    self.scheduler = scheduler
    uptimeAtZero = scheduler.duration(milliseconds: 100_000...900_000)
  }

  // MARK: The process

  var isPaused: Bool { deferred != nil }

  /// As SIGSTOP.
  func pause() { deferred = deferred ?? [] }

  func resume() {
    let ready = deferred ?? []
    deferred = nil
    for action in ready { action() }
  }

  /// Runs `action` as another thread of this process.
  func runOffLoop(at time: NIODeadline, _ action: @escaping () -> Void) {
    scheduler.enqueue(at: time) { self.unlessPaused(action) }
  }

  func runOnLoop(at time: NIODeadline, _ action: @escaping () -> Void) {
    runOffLoop(at: time) { self.enter(action) }
  }

  private func unlessPaused(_ action: @escaping () -> Void) {
    if isPaused { deferred?.append { self.unlessPaused(action) } } else { action() }
  }

  /// Runs `body` at once, as if on the loop: for checks, which also look into a paused process.
  func enter<Value>(_ body: () throws -> Value) rethrows -> Value {
    let before = scheduler.currentLoop
    scheduler.currentLoop = ObjectIdentifier(self)
    defer { scheduler.currentLoop = before }
    return try body()
  }

  /// The scheduler's time at which this loop's clock shows `deadline`.
  func schedulerTime(of deadline: NIODeadline) -> NIODeadline { scheduler.now + max(.zero, deadline - now) }

  // MARK: EventLoop

  var inEventLoop: Bool { scheduler.currentLoop == ObjectIdentifier(self) }

  var now: NIODeadline { scheduler.now + uptimeAtZero }

  func execute(_ task: @escaping @Sendable () -> Void) { runOnLoop(at: scheduler.now, task) }

  func scheduleTask<Value>(in delay: TimeAmount, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value> {
    scheduleTask(deadline: now + delay, task)
  }

  func scheduleTask<Value>(deadline: NIODeadline, _ task: @escaping @Sendable () throws -> Value) -> Scheduled<Value> {
    let (promise, timer) = (makePromise(of: Value.self), Timer())
    timer.fire = {
      guard !self.isClosed else { return promise.fail(EventLoopError.shutdown) }
      promise.assumeIsolated().completeWith(Result(catching: task))
    }
    runOnLoop(at: schedulerTime(of: deadline)) { timer.fire.take()?() }
    return Scheduled(promise: promise) { timer.fire = nil }
  }

  func shutdownGracefully(queue: DispatchQueue, _ callback: @escaping @Sendable ((any Error)?) -> Void) {
    preconditionFailure("a simulated loop ends with its process")
  }
}
