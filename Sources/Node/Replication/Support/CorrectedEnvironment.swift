import CommitLog
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState
import Synchronization

/// An environment whose wall clock yields to a quorum of the other voters. A leader with a wrong clock would otherwise stamp records,
/// holds and backups with times that the next leader acts on.
///
/// It takes a step only in ``accept(_:)``, so that no entry with the new time is proposed before the step is.
final class CorrectedEnvironment: NodeEnvironment {
  private static let toleranceMicroseconds = Int64(QuorumTime.tolerance / .microseconds(1))
  private static let stepMicroseconds = Int64(ClockHistory.tolerance / .microseconds(1))

  let machine: any NodeEnvironment
  let eventLoop: any EventLoop
  /// ``MemberClocks/plausibleRange``, in microseconds.
  private let earliest = Atomic(Int64.min)
  private let latest = Atomic(Int64.max)
  /// The accepted time at an uptime of zero, in microseconds.
  private let origin = Atomic(Int64(0))

  init(_ machine: any NodeEnvironment) {
    self.machine = machine
    eventLoop = machine.eventLoop
    accept(machine.time)
  }

  func setPlausibleRange(_ range: ClosedRange<Timestamp>) {
    earliest.store(range.lowerBound.microseconds, ordering: .relaxed)
    latest.store(range.upperBound.microseconds, ordering: .relaxed)
  }

  private var uptime: Int64 { Int64(machine.now.uptimeNanoseconds / 1000) }

  func accept(_ time: Timestamp) { origin.store(time.microseconds - uptime, ordering: .relaxed) }

  var time: Timestamp { reading.time }

  /// Whether the clock has taken a step that is not accepted yet.
  var hasStepped: Bool { reading.hasStepped }

  private var reading: (time: Timestamp, hasStepped: Bool) {
    let uptime = uptime
    let time = corrected(machine.time, uptime: uptime)
    let expected = origin.load(ordering: .relaxed) + uptime
    let hasStepped = (time.microseconds &- expected).magnitude > Self.stepMicroseconds
    return (hasStepped ? Timestamp(microseconds: expected) : time, hasStepped)
  }

  func corrected(_ clock: Timestamp) -> Timestamp { corrected(clock, uptime: uptime) }

  private func corrected(_ clock: Timestamp, uptime: Int64) -> Timestamp {
    let own = clock.microseconds - uptime
    let nearest = min(max(own, earliest.load(ordering: .relaxed)), latest.load(ordering: .relaxed))
    let agrees = nearest >= own - Self.toleranceMicroseconds && nearest <= own + Self.toleranceMicroseconds
    return agrees ? clock : Timestamp(microseconds: nearest).advanced(by: .microseconds(uptime))
  }

  var now: NIODeadline { machine.now }
  var skippedTime: TimeAmount { machine.skippedTime }
  func random() -> UInt64 { machine.random() }
  func sleep(until deadline: NIODeadline) async throws { try await machine.sleep(until: deadline) }
  func exit(restarting: Bool) -> Never { machine.exit(restarting: restarting) }

  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    machine.runBlocking(work)
  }

  func runComputing<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) -> EventLoopFuture<Value> {
    machine.runComputing(work)
  }

  func startWriter(
    of log: Log, maximumQueuedBytes: Int, onEvent: @escaping @Sendable (LogWriterEvent) -> Void
  ) -> LogWriter {
    machine.startWriter(of: log, maximumQueuedBytes: maximumQueuedBytes, onEvent: onEvent)
  }
}
