import Basics
import Dispatch
import Glibc
import ProgLogClient
import Subprocesses
import Synchronization

/// Takes each job from its delivery to its acknowledgement.
final class JobRunner: Sendable {
  private enum Outcome {
    case ended(ProcessGroup.Ending)
    case timedOut
    case undecodable(reason: String)
    case notStarted
    case lockLost
  }

  private struct State {
    var isStopping = false
    var signals = 0
    var failure: (any Error)?
    /// The running commands, by receipt.
    var processes: [String: ProcessGroup] = [:]
    /// The receipts of the jobs whose commands have failed to start.
    var unstarted: Set<String> = []
  }

  /// The default of logd's `max-record-bytes`.
  private static let maximumResultBytes = 1 << 20
  /// The time between SIGTERM and SIGKILL.
  private static let graceSeconds = 5
  /// Only a renewal finds out that the leader has ended a lock early.
  private static let longestRenewalInterval = Duration.seconds(2)
  /// The pause before a lookup of a schema, a start or a result is tried again.
  private static let retryInterval = Duration.seconds(1)

  /// The jobs that were received and are not yet acknowledged or given up.
  let jobCount = Atomic(0)
  private let client: ProgLogClient
  private let command: JobCommand
  private let decoder: JobDecoder?
  private let timeout: Duration?
  private let resultTopic: String?
  private let postponement: Duration?
  private let state = Mutex(State())

  init(
    _ client: ProgLogClient, _ command: JobCommand, decoder: JobDecoder?, timeout: Duration?, resultTopic: String?,
    postponement: Duration?
  ) {
    self.postponement = postponement
    self.client = client
    self.command = command
    self.decoder = decoder
    self.timeout = timeout
    self.resultTopic = resultTopic
  }

  var isStopping: Bool { self.state.withLock { $0.isStopping } }
  var canStartCommands: Bool { self.state.withLock { $0.unstarted.isEmpty } }
  var failure: (any Error)? { self.state.withLock { $0.failure } }
  private var isKilling: Bool { self.state.withLock { $0.signals > 1 } }

  func stop(after failure: (any Error)? = nil) {
    self.state.withLock { ($0.isStopping, $0.failure) = (true, $0.failure ?? failure) }
  }

  /// The first signal lets the commands finish, and the second kills them.
  func interrupt() {
    let running = self.state.withLock { state in
      state.isStopping = true
      state.signals += 1
      return Array(state.processes.values)
    }
    if self.isKilling {
      for process in running { process.send(SIGKILL) }
    } else if !running.isEmpty {
      Terminal.complain("stopping after \(running.count.counting("running job")); a second signal stops at once")
    }
  }

  func run(_ job: QueueJob) async {
    let outcome = await withFirst({ await self.execute(job) }, or: { await self.keepLock(of: job) })
    // The lock outlasts an election, so the verdict is worth sending for as long.
    let deadline = ContinuousClock.now + job.lockDuration
    while true {
      do { return try await self.settle(job, outcome) } catch {
        self.report(job, Failure.text(error))
        guard let error = error as? ProgLogError else { return }
        guard error.mayPass else { return self.stop(after: error) }
      }
      guard .now < deadline, !self.isKilling, (try? await Task.sleep(for: Self.retryInterval)) != nil else { return }
    }
  }

  private func settle(_ job: QueueJob, _ outcome: Outcome) async throws {
    switch outcome {
    case .ended(.exited(status: 0, let output)): try await self.accept(job, output: output)
    case .ended(.exited(status: JobCommand.rejectionStatus, output: _)):
      try await self.client.reject(job, reason: "the command exited with \(JobCommand.rejectionStatus)")
      self.report(job, "rejected")
    case .ended(.exited(status: JobCommand.postponingStatus, output: _)) where self.postponement != nil:
      try await self.client.postpone(job, by: self.postponement)
    case .ended(let ending): try await self.release(job, "the command \(ending)")
    case .timedOut: try await self.release(job, "the command ran for longer than --job-timeout")
    case .undecodable(let reason): try await self.release(job, "its value cannot be decoded: \(reason)")
    case .notStarted: try await self.client.postpone(job, by: .zero)
    case .lockLost: self.report(job, "the lock has ended, so the command was stopped")
    }
  }

  // MARK: The command

  private func execute(_ job: QueueJob) async -> Outcome {
    while !Task.isCancelled, !self.isStopping {
      switch await self.decoder?.input(for: job) ?? .bytes(job.value ?? []) {
      case .bytes(let input): return await self.execute(job, input: input)
      case .undecodable(let reason): return .undecodable(reason: reason)
      case .registryUnavailable: try? await Task.sleep(for: Self.retryInterval)
      }
    }
    return .notStarted
  }

  private func execute(_ job: QueueJob, input: [UInt8]) async -> Outcome {
    guard let process = await self.start(job, input: input) else { return .notStarted }
    self.state.withLock { $0.processes[job.receipt] = process }
    defer { self.state.withLock { $0.processes[job.receipt] = nil } }
    if self.isKilling { process.send(SIGKILL) }
    guard let timeout = self.timeout else { return await Self.finish(process) }
    return await withFirst {
      await Self.finish(process)
    } or: {
      try? await Task.sleep(for: timeout)
      return Outcome.timedOut
    }
  }

  /// A failure to start is not the job's fault. Releasing the job would use up its deliveries, so it stays locked meanwhile.
  private func start(_ job: QueueJob, input: [UInt8]) async -> ProcessGroup? {
    defer { self.state.withLock { _ = $0.unstarted.remove(job.receipt) } }
    let words = self.command.words
    while !Task.isCancelled, !self.isStopping {
      do {
        return try ProcessGroup(
          words[0], Array(words.dropFirst()), environment: self.command.environment(for: job), input: input,
          maximumOutputBytes: self.resultTopic == nil ? nil : Self.maximumResultBytes)
      } catch {
        if self.state.withLock({ $0.unstarted.insert(job.receipt).inserted }) {
          self.report(job, "\(words[0]) \(error): keeping the job, and trying until it starts")
        }
      }
      try? await Task.sleep(for: Self.retryInterval)
    }
    return nil
  }

  /// Cancellation stops the command.
  private static func finish(_ process: ProcessGroup) async -> Outcome {
    await withTaskCancellationHandler {
      await withCheckedContinuation { (continuation: CheckedContinuation<Outcome, Never>) in
        // A serial queue gets a thread even while all others are blocked.
        DispatchQueue(label: "logctl.job").async { continuation.resume(returning: .ended(process.finish())) }
      }
    } onCancel: {
      process.send(SIGTERM)
      DispatchQueue.global().asyncAfter(deadline: .now() + .seconds(Self.graceSeconds)) { process.send(SIGKILL) }
    }
  }

  // MARK: The lock

  /// Returns when the leader says that the lock has ended, or when it has run out without a renewal.
  private func keepLock(of job: QueueJob) async -> Outcome {
    var lock: Duration? = job.lockDuration
    while let duration = lock {
      lock = await withFirst { () -> Duration? in
        await self.renew(job, every: min(duration / 3, Self.longestRenewalInterval))
      } or: { () -> Duration? in
        try? await Task.sleep(for: duration)
        return nil
      }
    }
    return .lockLost
  }

  /// Returns the lock's duration after the first renewal that succeeds; nil: it has ended, or the task is cancelled.
  private func renew(_ job: QueueJob, every interval: Duration) async -> Duration? {
    while true {
      do {
        try await Task.sleep(for: interval)
        return try await self.renewOnce(job)
      } catch let error as ProgLogError {
        self.report(job, "cannot renew the lock: \(Failure.text(error))")
      } catch { return nil }
    }
  }

  /// Cancellation ends the wait, but not the call, which therefore has a task of its own. If many commands ended together,
  /// cancelling their renewals would break the connection that carries their acknowledgements.
  private func renewOnce(_ job: QueueJob) async throws -> Duration? {
    let (answers, continuation) = AsyncThrowingStream<Duration, any Error>.makeStream()
    Task {
      do { continuation.yield(try await self.client.renew(job)) } catch { continuation.finish(throwing: error) }
    }
    for try await duration in answers { return duration }
    return nil
  }

  // MARK: Acknowledging

  private func accept(_ job: QueueJob, output: [UInt8]) async throws {
    guard let topic = self.resultTopic else { return try await self.client.accept(job) }
    while true {
      do {
        try await self.client.accept(job, producing: TopicRecord(key: job.key, value: output), to: topic)
        return
      } catch let error as ProgLogError where error.isOverQuota && !self.isKilling {
        // If the lock has ended, the next attempt says so.
        _ = try? await self.client.renew(job)
        try await Task.sleep(for: min(job.lockDuration / 3, Self.retryInterval))
      } catch ProgLogError.server(let refusal) {
        let error = ProgLogError.server(refusal)
        // A missing right or topic would make every other job fail too.
        if refusal.code != "INVALID_ARGUMENT", !error.mayPass { self.stop(after: error) }
        return try await self.release(job, "its result was refused: \(refusal.message)")
      }
    }
  }

  private func release(_ job: QueueJob, _ cause: String) async throws {
    self.report(job, "failed: \(cause)")
    try await self.client.acknowledge([.release(job).because(cause)], in: job.queue)
  }

  private func report(_ job: QueueJob, _ text: String) {
    Terminal.complain("job \(job.label), delivery \(job.deliveryCount): \(text)")
  }
}
