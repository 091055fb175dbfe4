import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import SimulatorCore

/// One run of a node, from its start to its exit or crash: its clocks, threads and tasks, all on the scheduler's queue.
///
/// A crash cannot simply drop what is pending, because NIO traps on a promise that is never completed and a suspended task is never
/// freed. So a dead process is cut off instead: it keeps a disk that no later process sees, the networks ignore it, and it shuts
/// down unobserved.
final class SimulatedProcess: NodeEnvironment, TaskExecutor, @unchecked Sendable {  // The scheduler has one thread.
  private final class Sleeper: @unchecked Sendable {  // Woken and cancelled on the scheduler's one thread.
    var continuation: CheckedContinuation<Void, any Error>?
  }

  enum DiskStall {
    /// The storage thread waits, as on a frozen file system.
    case writes
    /// Reads wait too, as on a network volume.
    case everything
  }

  /// 2026-01-01, in microseconds.
  static let wallClockAtZero: Int64 = 1_767_225_600_000_000
  private static let computingMicroseconds = 100...5000

  let loop: SimulatedLoop
  let disk: SimulatedDisk
  private let scheduler: Scheduler
  private let recorder: Recorder
  var wallClockOffset: TimeAmount
  private weak var writer: LogWriter?
  private var lastWriterEvent = NIODeadline.uptimeNanoseconds(0)
  /// The duration of one round of the storage thread, and of blocking work.
  var diskMicroseconds: ClosedRange<Int>
  var diskStall: DiskStall? {
    didSet { for work in exchange(&stalledWork, with: []) { work() } }
  }
  private var stalledWork: [() -> Void] = []
  /// Nothing that it does from now on may reach a client, another node or an object store.
  private(set) var isDead = false
  /// Runs when the disk has stopped at a planned step.
  var onDiskStopped: (() -> Void)?
  /// Runs when the log has failed, on which the server ends its process.
  var onLogFailure: ((LogError) -> Void)?
  var onDeath: [() -> Void] = []

  init(
    _ scheduler: Scheduler, _ recorder: Recorder, disk: SimulatedDisk, diskMicroseconds: ClosedRange<Int>,
    wallClockOffset: TimeAmount
  ) {
    loop = SimulatedLoop(scheduler)
    self.scheduler = scheduler
    self.recorder = recorder
    self.disk = disk
    self.diskMicroseconds = diskMicroseconds
    self.wallClockOffset = wallClockOffset
  }

  func die() {
    isDead = true
    (onDiskStopped, onLogFailure) = (nil, nil)
    for action in onDeath { action() }
    onDeath = []
    diskStall = nil
    loop.resume()
  }

  func note(_ text: @autoclosure () -> String) { if !isDead { recorder.note(text()) } }

  func cover(_ situation: String) { if !isDead { recorder.cover(situation) } }

  /// Starts a task whose steps, and those of its children, are events of the run.
  @discardableResult
  func spawn(_ body: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
    Task(executorPreference: self, operation: body)  // The scheduler is synchronous, so there is no parent task.
  }

  func enqueue(_ job: consuming ExecutorJob) {
    let job = UnownedJob(job)
    loop.runOffLoop(at: scheduler.now) {
      job.runSynchronously(on: self.asUnownedTaskExecutor())
      self.checkDisk()
    }
  }

  private func useDisk(writing: Bool, _ work: @escaping () -> Void) {
    loop.runOffLoop(at: scheduler.now + scheduler.duration(microseconds: diskMicroseconds)) { [self] in
      guard diskStall == nil || diskStall == .writes && !writing else {
        return stalledWork.append { self.useDisk(writing: writing, work) }
      }
      work()
      checkDisk()
    }
  }

  private func checkDisk() { if disk.isStopped { onDiskStopped?() } }

  // MARK: NodeEnvironment

  var eventLoop: any EventLoop { loop }

  var now: NIODeadline { loop.now }

  var skippedTime: TimeAmount { scheduler.skipped }

  var time: Timestamp {
    let elapsed = Int64(scheduler.now.uptimeNanoseconds) + wallClockOffset.nanoseconds
    return Timestamp(microseconds: Self.wallClockAtZero + elapsed / 1000)
  }

  func random() -> UInt64 { scheduler.dice.next() }

  func runComputing<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    let promise = loop.makePromise(of: Value.self)
    loop.runOffLoop(at: scheduler.now + scheduler.duration(microseconds: Self.computingMicroseconds)) {
      promise.completeWith(Result(catching: work))
    }
    return promise.futureResult
  }

  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    let promise = loop.makePromise(of: Value.self)
    useDisk(writing: false) { promise.completeWith(Result(catching: work)) }
    return promise.futureResult
  }

  func sleep(until deadline: NIODeadline) async throws {
    let sleeper = Sleeper()
    try await withTaskCancellationHandler {
      try Task.checkCancellation()
      try await withCheckedThrowingContinuation { continuation in
        sleeper.continuation = continuation
        loop.runOffLoop(at: loop.schedulerTime(of: deadline)) { sleeper.continuation.take()?.resume() }
      }
    } onCancel: {
      sleeper.continuation.take()?.resume(throwing: CancellationError())
    }
  }

  func startWriter(
    of log: Log, maximumQueuedBytes: Int, onEvent: @escaping @Sendable (LogWriterEvent) -> Void
  ) -> LogWriter {
    let writer = LogWriter(
      log: log, maximumQueuedBytes: maximumQueuedBytes,
      onWork: { self.useDisk(writing: true) { self.writer?.writeQueued() } },
      onEvent: { self.deliver($0, to: onEvent) })
    self.writer = writer
    return writer
  }

  func exit(restarting: Bool) -> Never { preconditionFailure("the failure of a log goes to onLogFailure") }

  /// In order, but a little later: the log is ahead of what the event loop knows of it.
  private func deliver(_ event: LogWriterEvent, to onEvent: @escaping (LogWriterEvent) -> Void) {
    guard !disk.isStopped else { return }
    switch event {
    case .truncated where !isDead: recorder.cover("log truncated")
    case .reset where !isDead: recorder.cover("snapshot installed")
    // The replica would end the process, and with it the simulation.
    case .failed(let error): return scheduler.schedule(in: .zero) { self.onLogFailure?(error) }
    default: break
    }
    lastWriterEvent = max(lastWriterEvent, scheduler.now + scheduler.duration(microseconds: 0...200))
    loop.runOffLoop(at: lastWriterEvent) { onEvent(event) }
  }
}
