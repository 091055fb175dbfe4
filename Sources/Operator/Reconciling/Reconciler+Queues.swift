import KubernetesClient
import Logging
import ProgLogClient

/// Carries out a `QueuePlan`.
extension Reconciler {
  /// - Returns: when to look again, though nothing changes; nil: there is no need.
  func serveQueues(
    _ assessment: Assessment, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) -> Duration? {
    let log = assessment.observation.resource
    guard let queueClient, let situation = assessment.valid?.situation, !log.isPaused else {
      try await withdrawDeletions(of: .queue, for: log, &state, logger: logger)
      return nil
    }
    var seen: (input: QueuePlan.Input, leader: MemberEndpoint)
    do throws(TeamRefusal) { seen = try await observeQueues(situation, queueClient) } catch {
      try await withdrawDeletions(of: .queue, for: log, &state, logger: logger)
      try await refuse(.progLogQueue, of: log.key, error, logger: logger)
      return nil
    }
    seen.input.pending = state.pendingDeletions[.queue] ?? []
    let plan: QueuePlan
    do throws(KubernetesError) {
      plan = try await confirmedPlan(QueuePlan.self, &seen.input, &state, logger: logger)
      guard try await announce(plan, for: log, &state, logger: logger) else { return Self.foreignObjectInterval }
    } catch {
      state.restartQueueDeletions()
      throw error
    }
    let leader = seen.leader
    var caller = ChangeCaller<QueuePlan.Change>(logger: logger) { change throws(MemberError) in
      try await queueClient.carryOut(change, at: leader)
    }
    await settle(plan, situation, &caller, logger: logger)
    for resource in plan.input.resources where !resource.isBeingDeleted {
      guard let verdict = plan.verdicts[resource.key] else { continue }
      var failure: String?
      if case .changing(let change) = verdict { failure = await caller.make([change]) }
      let status = TeamStatus.status(
        ofQueue: resource, verdict, clusterID: plan.input.clusterID, failure: failure, now: now())
      try await write(status, of: resource, .progLogQueue, logger: logger)
    }
    return caller.delay ?? plan.deletions.delay(after: plan.input.time)
  }

  private func observeQueues(
    _ situation: Situation, _ client: any QueueClient
  ) async throws(TeamRefusal) -> (input: QueuePlan.Input, leader: MemberEndpoint) {
    let (pod, clusterID) = try situation.leader()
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
}
