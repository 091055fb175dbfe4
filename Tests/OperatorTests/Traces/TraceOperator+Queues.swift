import GroupProtocols
import KubernetesClient
import ProgLogClient

@testable import Operator

/// The queues' part of a pass, as `Reconciler.serveQueues` makes it.
extension TraceOperator {
  /// - Returns: whether the pass has changed, announced or listed something.
  mutating func serveQueues(_ situation: Situation, _ world: inout TraceWorld, _ faults: TraceFaults?) -> Bool {
    guard let queues = world.queues else { return false }
    let log = TraceTeams.log(situation.observation.resource)
    guard !log.isPaused, let leader = try? situation.leader() else {
      withdrawDeletions(of: .queue, &world, faults)
      return false
    }
    let topic = TopicDescription(name: TraceQueues.topic, id: "jobs", partitions: [], retention: TopicRetention())
    var input = QueuePlan.Input(
      log: log, clusterID: world.teams?.restoredClusterID ?? leader.clusterID,
      grants: Grants(situation.spec.grants, of: situation.observation.identity),
      resources: view.children(.progLogQueue, of: log.key), queues: queues.byName.mapValues(\.observed),
      topics: [topic.name: topic], pending: state.pendingDeletions[.queue] ?? [], time: world.time,
      grace: TraceTeams.grace)
    mislead(&input)
    let present = mistake == .deletesQueuesByCache ? input.resources : world.resources(of: .queue)
    let plan = confirmedPlan(QueuePlan.self, &input, present: present)
    guard isCurrent(plan.deletions, for: log, world) else { return true }
    guard announce(plan, &world, faults) else {
      state.restartQueueDeletions()
      return true
    }
    var calls = calls(toSettle: plan, leavingMarks: mistake == .retriesQueueDeletion)
    for key in TraceTeams.keys {
      if case .changing(let change)? = plan.verdicts[key] { calls.append([change]) }
    }
    for changes in calls {
      for change in changes {
        if isLost(.queue, &world, faults) { break }
        world.carryOut(change)
      }
    }
    return !calls.isEmpty || !plan.deletions.pending.isEmpty || !input.listed.isEmpty
  }

  private func mislead(_ input: inout QueuePlan.Input) {
    switch mistake {
    case .ignoresKeptQueues: input.log.content["metadata"]?["annotations"] = [:]
    case .trustsRestoredQueues:
      let mark = input.logMark
      for (name, queue) in input.queues {
        guard let owner = queue.owner, owner.deletingLog != nil else { continue }
        input.queues[name]?.settings[.owner] = QueueOwner(owner.resource, deletingLog: mark).text
      }
    default: break
    }
  }
}
