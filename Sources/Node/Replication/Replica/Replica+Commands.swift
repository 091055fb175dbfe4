import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
package import ReplicaInterface
import ReplicatedState

/// Carries out what ``Command/plan(in:status:)`` decides.
extension Replica {
  package func submit(_ command: Command, completion: @escaping (Result<Command.Answer, Command.Failure>) -> Void) {
    if command.proposesOpenTurnFirst { proposeTurn() }
    if case .append(let append) = command {
      do { _ = try admit(append.writes, extraBytes: append.extraBytes, as: append.spacePriority) } catch {
        metrics.rejected.increment(by: append.recordCount)
        return completion(.failure(.notWritten(error)))
      }
    }
    if case .table(let command) = command, let bytes = command.clientBytes, refusalToProduce == nil,
      let overload = overload(adding: bytes, as: command.spacePriority)
    {
      return completion(.failure(.notWritten(overload)))
    }
    if case .table(let command) = command, command.recordBytes != nil,
      let refusal = refusalForMemory(as: command.spacePriority)
    {
      return completion(.failure(.notWritten(refusal)))
    }
    let plan: Command.Plan
    do { plan = try self.plan(command) } catch { return completion(.failure(error)) }
    let (answer, stage) = (plan.answer, plan.answerWhen)
    guard !plan.entries.isEmpty else { return completion(answer) }
    if !command.proposesOpenTurnFirst, let overload = overload(adding: plan.entries.reduce(0) { $0 + $1.byteCount }) {
      return completion(.failure(.notWritten(overload)))
    }
    let deletions = state.views.proposed.topics.map { command.deletions(by: plan.entries, in: $0) } ?? []
    append(plan.entries, records: plan.records) { error in
      if let error { return completion(.failure(.notWritten(error))) }
      self.record(deletions)
      guard stage == .readable else { return completion(answer) }
      self.whenCommittedIsReadable { completion($0.map { .failure(.notWritten($0)) } ?? answer) }
    }
    if command.proposesOpenTurnFirst { proposeTurn() } else { proposeLater() }
  }

  /// A function of its own, so that no copy of a table outlives it: the next entry would have to copy all of it.
  private func plan(_ command: Command) throws(Command.Failure) -> Command.Plan {
    var context = Command.Context(
      state: state.views.proposed.state, committedVersion: clusterVersion, refusal: refusalToProduce,
      unproposedEntries: state.proposals.unproposedEntries, hasUnproposedRecords: state.proposals.hasOpenTopics,
      time: environment.time, maximumEntryBytes: maximumEntryBytes(of: command))
    context.hasStoredRecords = log.merged.hasStoredRecords
    context.budget = stateBudget
    context.isHeld = { self.retentionStatus.isHeld }
    return try command.plan(in: context, status: nodeStatus)
  }

  private func maximumEntryBytes(of command: Command) -> Int {
    switch command {
    case .append(let append): limits(for: append.writes).maximumBatchBytes
    // A mirror's source has judged these batches by its own settings.
    case .table(is MirrorTableCommand): batchLimits.maximumCopyBytes
    default: batchLimits.maximumBatchBytes
    }
  }

  /// - Parameter completion: gets nil when all that is committed can be read here, or else the error for a write that is done
  ///   though this node cannot confirm it.
  func whenCommittedIsReadable(_ completion: @escaping (ProduceError?) -> Void) {
    awaitCommitted { result in
      switch result {
      case .success: completion(nil)
      case .failure(.noLeader), .failure(.behind), .failure(.notMember), .failure(.outdated), .failure(.oldVersion):
        completion(.leadershipLost)
      case .failure(.overloaded): completion(.overloaded(queuedBytes: 0))
      case .failure(.shuttingDown): completion(.shuttingDown)
      }
    }
  }

  package func raiseVersion(_ raise: VersionRaise, completion: @escaping (Result<Void, VersionRaise.Failure>) -> Void) {
    submit(.version(raise)) { result in
      switch result {
      case .success: completion(.success(()))
      case .failure(.version(let refusal)): completion(.failure(.refused(refusal)))
      case .failure(.notWritten(let error)): completion(.failure(.notWritten(error)))
      case .failure(let other): preconditionFailure("\(other) in answer to a raise of the version")
      }
    }
    // The history of the clocks may have waited for a version that can store it.
    reviewClock()
  }

  private static let idleCheckSeconds: UInt64 = 60
  /// Each expiry is an entry of its own, and this many take a few milliseconds.
  private static let expiriesPerTurn = 128

  /// Aborts transactions that have timed out, for consumers wait behind them.
  func expireTransactions() {
    guard state.isLeader, proposedVersion >= .oldestServed else { return }
    for name in state.views.proposed.transactions?.overdue(at: environment.time).sorted() ?? [] {
      logger.notice("aborting a transaction that timed out", metadata: ["transactional_id": "\(name)"])
      submit(.transaction(name, .expire)) { _ in }
    }
    if (environment.now.uptimeNanoseconds / 1_000_000_000).isMultiple(of: Self.idleCheckSeconds) { expireIdleIDs() }
  }

  /// A million may be due together, as after a hold. So the next ones wait until these are committed.
  private func expireIdleIDs() {
    guard state.isLeader, let ages = nodeStatus.deletionAges else { return }
    let expiries = state.views.proposed.transactions?.expiries(by: ages, atMost: Self.expiriesPerTurn) ?? []
    for (index, deletion) in expiries.enumerated() {
      submit(.expiry(deletion)) { [self] result in
        guard index == Self.expiriesPerTurn - 1, case .success = result else { return }
        eventLoop.execute { self.expireIdleIDs() }
      }
    }
  }
}
