import KubernetesClient
import Logging
import ProgLogClient
import Synchronization

/// The announced deletions of queues, by log. Each pass takes them out, and only one that has planned the queues puts them back. So after a
/// pause, an error or a restart, people get their time again.
final class QueueDeletions: Sendable {
  private let logs = Mutex<[ObjectKey: [QueuePlan.Deletion]]>([:])

  func take(_ log: ObjectKey) -> [QueuePlan.Deletion] { logs.withLock { $0.removeValue(forKey: log) } ?? [] }

  func put(_ deletions: [QueuePlan.Deletion], for log: ObjectKey) {
    logs.withLock { $0[log] = deletions.isEmpty ? nil : deletions }
  }
}

/// Carries out a `QueuePlan`.
extension Reconciler {
  /// - Returns: when to look again, though nothing changes; nil: there is no need.
  func serveQueues(
    _ assessment: Assessment, announced: [QueuePlan.Deletion], logger: Logger
  ) async throws(KubernetesError) -> Duration? {
    let log = assessment.observation.resource
    guard let queueClient, let situation = assessment.valid?.situation, !log.isPaused else { return nil }
    var seen: (input: QueuePlan.Input, leader: MemberEndpoint)
    do throws(TeamRefusal) { seen = try await observeQueues(situation, queueClient) } catch {
      try await refuse(.progLogQueue, of: log.key, error, logger: logger)
      return nil
    }
    seen.input.pending = announced
    let plan = try await confirmedPlan(seen.input)
    if !plan.due.isEmpty, try await !isCurrent(log) { return Self.foreignObjectInterval }
    var caller = QueueCaller(client: queueClient, leader: seen.leader, logger: logger)
    await settleDeletions(plan, &caller, logger: logger)
    for resource in plan.input.resources where !resource.isBeingDeleted {
      guard let verdict = plan.verdicts[resource.key] else { continue }
      var failure: String?
      if case .changing(let change) = verdict { failure = await caller.make([change]) }
      let status = TeamStatus.status(
        ofQueue: resource, verdict, clusterID: plan.input.clusterID, failure: failure, now: now())
      try await write(status, of: resource, .progLogQueue, logger: logger)
    }
    return caller.pause ?? plan.pending.map { Duration.seconds($0.time - plan.input.time) }.min()
  }

  private func observeQueues(
    _ situation: Situation, _ client: any QueueClient
  ) async throws(TeamRefusal) -> (input: QueuePlan.Input, leader: MemberEndpoint) {
    let (pod, clusterID) = try situation.leader(serving: "queues", from: QueuePlan.clusterVersion)
    let observation = situation.observation
    let resources = observation.ofTeams(.progLogQueue)
    do throws(MemberError) {
      let leader = try observer.endpoint(ofPod: pod, situation)
      let queues = try await client.queues(at: leader)
      let topics =
        resources.isEmpty && queues.allSatisfy({ $0.owner == nil }) ? [] : try await observer.members.topics(at: leader)
      let input = QueuePlan.Input(
        log: observation.resource, clusterID: clusterID,
        grants: Grants(situation.spec.grants, of: observation.identity),
        resources: resources, queues: Dictionary(queues.map { ($0.name, $0) }) { one, _ in one },
        topics: Dictionary(topics.map { ($0.name, $0) }) { one, _ in one }, time: observation.time)
      return (input, leader)
    } catch { throw TeamRefusal(.logNotReady, "the log's leader does not answer: \(error)") }
  }

  private func confirmedPlan(_ input: QueuePlan.Input) async throws(KubernetesError) -> QueuePlan {
    var (input, plan) = (input, QueuePlan(input))
    while !plan.unconfirmed.isEmpty {
      for namespace in plan.unconfirmed.sorted() {
        input.confirm(namespace, try await list(.progLogQueue, in: namespace))
      }
      plan = QueuePlan(input)
    }
    return plan
  }

  private func settleDeletions(_ plan: QueuePlan, _ caller: inout QueueCaller, logger: Logger) async {
    let (log, announced) = (plan.input.log, Set(plan.input.pending))
    func tell(_ severity: EventRecorder.Severity, _ reason: String, _ message: String, _ resource: ObjectKey) async {
      await report(severity, reason, message, of: resource, log, type: .progLogQueue, logger: logger)
    }
    for reprieve in plan.kept {
      guard await caller.make([reprieve.change]) == nil else { continue }
      // A worker can write any owner, and must not cause events in other teams' namespaces that way.
      let subject =
        plan.input.grants.allows(reprieve.queue, to: reprieve.resource.namespace) ? reprieve.resource : log.key
      await tell(
        .normal, "QueueKept", "queue '\(reprieve.queue)' will not be deleted, because \(reprieve.because)", subject)
    }
    for deletion in plan.input.pending where plan.claims[deletion.queue] == deletion.owner.resource {
      let message = "queue '\(deletion.queue)' will not be deleted, because its ProgLogQueue names it again"
      await tell(.normal, "QueueKept", message, deletion.owner.resource)
    }
    for deletion in plan.pending where !announced.contains(deletion) {
      await tell(.warning, "QueueDeletionPending", deletion.announcement, deletion.owner.resource)
    }
    queueDeletions.put(plan.pending, for: log.key)
    for deletion in plan.due {
      let (queue, resource) = (deletion.queue, deletion.owner.resource)
      if let failure = await caller.make(deletion.changes) {
        let message =
          "the deletion of queue '\(queue)' has failed (\(failure)): if it stays, run 'logctl queues delete \(queue)'"
        await tell(.warning, "QueueDeletionFailed", message, resource)
      } else {
        await tell(.normal, "QueueDeleted", "deleted queue '\(queue)', as ProgLogQueue \(resource) had asked", resource)
      }
    }
  }
}

/// Makes the changes of one pass.
private struct QueueCaller {
  let client: any QueueClient
  let leader: MemberEndpoint
  let logger: Logger
  /// When to look at their effect, or to try again; nil: there were none.
  var pause: Duration?

  /// Stops at the first change that fails, and returns the reason.
  mutating func make(_ changes: [QueuePlan.Change]) async -> String? {
    for change in changes {
      do throws(MemberError) { try await client.carryOut(change, at: leader) } catch {
        logger.warning("cannot \(change)", metadata: ["error": "\(error)"])
        pause = pause ?? Reconciler.foreignObjectInterval
        return error.description
      }
      logger.notice("asked the log to \(change)")
      pause = Reconciler.nextStepInterval
    }
    return nil
  }
}
