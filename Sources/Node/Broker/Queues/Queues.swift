package import GroupProtocols
import LogFormat
import Logging
import NIOCore
import ReplicaInterface
package import ReplicatedState
import Synchronization

/// Queues, which Kafka calls share groups, and the settings of groups. The leader serves them all.
package final class Queues: Sendable {
  /// A worker that waits at a deposed leader learns of it within this time.
  private static let tickInterval = TimeAmount.milliseconds(200)

  private final class State {
    var coordinator: QueueCoordinator?
    var isTicking = false
  }

  let groups: Groups
  let appender: ConditionalAppender
  let topicAdmin: TopicAdmin
  let logger: Logger
  /// The monitor of usage sets this from its own thread.
  let ages = Mutex<(any QueueAges)?>(nil)
  private let state: NIOLoopBound<State>

  init(groups: Groups, appender: ConditionalAppender, topicAdmin: TopicAdmin, logger: Logger) {
    self.topicAdmin = topicAdmin
    (self.groups, self.appender, self.logger) = (groups, appender, logger)
    state = NIOLoopBound(State(), eventLoop: groups.log.environment.eventLoop)
    // A cluster without queues has no timer.
    log.observe(QueueTable.self) { [weak self] table in
      if table?.groups.isEmpty == false { self?.startTicking() }
    }
  }

  var log: any ReplicatedLog { groups.log }
  var gate: Gate { groups.gate }
  var catalog: Catalog { groups.catalog }

  /// nil unless this node leads, and has begun to run the queues.
  var coordinator: QueueCoordinator? { state.value.coordinator.flatMap { $0.checkLeadership() ? $0 : nil } }

  func makeWorker() -> WorkerID { WorkerID(random: log.environment.random()) }

  /// Goes on when this node leads and the caller has the right to the group, which need not exist. Usually that is within this call.
  ///
  /// - Parameter right: nil for an administrator of the cluster, whose right was checked before.
  package func open(
    _ name: String, right: Right? = .useGroup, for caller: Caller,
    _ next: @escaping (Result<QueueHandle, BrokerError>) -> Void
  ) {
    if let problem = QueueTable.problem(ofName: name) { return next(.failure(.queue(.invalidName(problem)))) }
    do throws(BrokerError) { if let right { try groups.permit(name, to: caller, right: right) } } catch {
      return next(.failure(error))
    }
    groups.coordinator.prepare { [self] readiness in
      if let error = groups.error(of: readiness, for: caller) { return next(.failure(error)) }
      guard let coordinator = startCoordinator() else {
        return next(.failure(.coordinator(.loading(.notWritten(log.refusalToProduce ?? .notReady)))))
      }
      next(.success(QueueHandle(queues: self, coordinator: coordinator, name: name, caller: caller)))
    }
  }

  /// The same for a task, which waits until `body` has called `done` or has thrown.
  package func perform<Value: Sendable>(
    on name: String, right: Right = .useGroup, for caller: Caller,
    _ body: @escaping @Sendable (QueueHandle, _ done: @escaping (Result<Value, BrokerError>) -> Void) throws -> Void
  ) async throws -> Value {
    let promise = log.environment.eventLoop.makePromise(of: Value.self)
    log.environment.eventLoop.execute {
      self.open(name, right: right, for: caller) { opened in
        do { try body(opened.get()) { promise.completeWith($0.mapError { $0 }) } } catch { promise.fail(error) }
      }
    }
    return try await promise.futureResult.get()
  }

  /// Releases the records of a worker that has left. Cancel its ``QueueReceive`` first.
  package func releaseAll(of worker: WorkerID, in name: String) {
    for partition in coordinator?.queues[ExactText(name)]?.sortedPartitions ?? [] {
      partition.write(partition.core.releaseAll(of: worker))
    }
  }

  /// Call it in place of ``releaseAll(of:in:)`` if the server has ended the worker's session.
  package func interrupt(_ worker: WorkerID, in name: String) {
    for partition in coordinator?.queues[ExactText(name)]?.sortedPartitions ?? [] { partition.core.interrupt(worker) }
  }

  /// The committed settings as this node knows them, without a check of access.
  package func settings(of name: String) -> GroupSettings {
    GroupSettings(log.committed(QueueTable.self)?[name]?.settings ?? [:])
  }

  /// Call it only once the coordinator of groups is ready, which shows that the entries of earlier leaders are committed.
  private func startCoordinator() -> QueueCoordinator? {
    if let coordinator { return coordinator }
    guard let term = log.termAsLeader, log.proposed(QueueTable.self) != nil else { return nil }
    state.value.coordinator = QueueCoordinator(
      term: term, catalog: catalog, turns: groups.coordinator.turns, logger: logger)
    coordinator?.sweepPeriodically()
    startTicking()
    return coordinator
  }

  private func startTicking() {
    guard !state.value.isTicking else { return }
    state.value.isTicking = true
    log.environment.eventLoop.assumeIsolated().scheduleTask(in: Self.tickInterval) { [weak self] in
      self?.state.value.isTicking = false
      self?.tick()
    }
  }

  private func tick() {
    startTicking()
    if let coordinator { return coordinator.sweepPeriodically() }
    guard log.termAsLeader != nil else { return }
    groups.coordinator.prepare { [self] in if $0 == .ready { _ = startCoordinator() } }
  }
}
