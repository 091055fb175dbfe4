import KubernetesClient

@testable import Operator

/// The steps that topics and queues share, as `Reconciler` takes them.
extension TraceOperator {
  func confirmedPlan<Plan: OwnedObjectPlan>(
    _: Plan.Type, _ input: inout Plan.Input, present: [KubernetesObject]
  ) -> Plan {
    var plan = Plan(input)
    while !plan.deletions.unconfirmed.isEmpty {
      for namespace in plan.deletions.unconfirmed { input.confirm(namespace, present) }
      plan = Plan(input)
    }
    return plan
  }

  func isCurrent(_ deletions: DeletionPlan, for log: KubernetesObject, _ world: TraceWorld) -> Bool {
    !deletions.deletesObjects || DeletionPlan.isCurrent(log, among: [TraceTeams.log(world.progLog)])
  }

  /// - Returns: false if the request was lost.
  mutating func announce(_ plan: some OwnedObjectPlan, _ world: inout TraceWorld, _ faults: TraceFaults?) -> Bool {
    let kind = plan.deletions.kind
    let isSilent = kind == .queue && mistake == .deletesQueuesUnannounced
    guard isSilent || write(plan.status, for: kind, &world, faults) else { return false }
    state.pendingDeletions[kind] = plan.deletions.pending
    return true
  }

  mutating func withdrawDeletions(of kind: OwnedKind, _ world: inout TraceWorld, _ faults: TraceFaults?) {
    state.pendingDeletions[kind] = nil
    _ = write(DeletionPlan(kind).status, for: kind, &world, faults)
  }

  /// Returns the changes of each settlement.
  /// - Parameter leavingMarks: plants the mistake of deleting an object that still has its mark.
  func calls<Plan: OwnedObjectPlan>(toSettle plan: Plan, leavingMarks: Bool) -> [[Plan.Change]] {
    plan.deletions.settlements.map(Plan.changes).map { leavingMarks ? Array($0.suffix(1)) : $0 }
  }

  func isLost(_ kind: OwnedKind, _ world: inout TraceWorld, _ faults: TraceFaults?) -> Bool {
    guard let faults, faults.has(.lostRequests) else { return false }
    switch kind {
    case .topic: return world.teams?.chance(faults.percent) ?? false
    case .queue: return world.queues?.chance(faults.percent) ?? false
    }
  }

  private func write(
    _ makeStatus: (KubernetesObject) -> LogStatus, for kind: OwnedKind, _ world: inout TraceWorld,
    _ faults: TraceFaults?
  ) -> Bool {
    guard let latest = view.object(.progLog, TraceWorld.identity) else { return false }
    let status = makeStatus(latest).json
    guard status != latest.status else { return true }
    if isLost(kind, &world, faults) { return false }
    world.edit(.progLog, TraceWorld.name) { $0["status"] = status }
    view.expectations.wrote(world.progLog, as: .progLog)
    return true
  }
}
