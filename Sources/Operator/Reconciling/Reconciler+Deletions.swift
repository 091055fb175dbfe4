import KubernetesClient
import Logging

/// Carries out the `DeletionPlan` of topics or queues.
extension Reconciler {
  /// Plans until no further namespace must be listed. A resource counts as gone only when the API server itself says so: not when a cache
  /// lacks it, nor when its whole type is gone.
  func confirmedPlan<Plan: OwnedObjectPlan>(
    _: Plan.Type, _ input: inout Plan.Input, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) -> Plan {
    var plan = Plan(input)
    let kind = plan.deletions.kind
    while !plan.deletions.unconfirmed.isEmpty {
      for namespace in plan.deletions.unconfirmed.sorted() {
        do throws(KubernetesError) {
          let list = try await observer.api.list(kind.resourceType, namespace: namespace, labelSelector: nil)
          input.confirm(namespace, list.items)
        } catch {
          // A missing resource definition has taken all resources with it.
          if error.isNotFound { try await withdrawDeletions(of: kind, for: input.log, &state, logger: logger) }
          guard error.isForbidden else { throw error }
          input.confirm(namespace, nil)
        }
      }
      plan = Plan(input)
    }
    return plan
  }

  /// Writes a plan's deletions into the log's status, and reports the changes. A grace period counts only once the status has it.
  /// - Returns: false if the ProgLog has changed, so that the plan must not be carried out.
  func announce<Plan: OwnedObjectPlan>(
    _ plan: Plan, for log: KubernetesObject, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) -> Bool {
    let deletions = plan.deletions
    if deletions.deletesObjects, try await !isCurrent(log) { return false }
    guard let latest = latest(log) else { return false }
    try await write(plan.status(of: latest), of: latest, [], logger: logger)
    let announced = state.pendingDeletions.updateValue(deletions.pending, forKey: deletions.kind) ?? []
    for event in deletions.events(after: announced, in: log.key) {
      await record(event, deletions.kind, log, logger: logger)
    }
    return true
  }

  /// Withdraws the announcements of a kind that cannot be served now. Afterwards, people get the whole grace period again.
  func withdrawDeletions(
    of kind: OwnedKind, for log: KubernetesObject, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) {
    state.pendingDeletions[kind] = nil
    guard let latest = latest(log) else { return }
    try await write(DeletionPlan(kind).status(of: latest), of: latest, [], logger: logger)
  }

  /// Keeps and deletes objects as an announced plan says. This comes before other changes, because keeping must not wait for them.
  func settle<Plan: OwnedObjectPlan>(
    _ plan: Plan, _ situation: Situation, _ caller: inout ChangeCaller<Plan.Change>, logger: Logger
  ) async {
    let grants = Grants(situation.spec.grants, of: situation.observation.identity)
    for settlement in plan.deletions.settlements {
      let failure = await caller.make(Plan.changes(for: settlement))
      guard let event = plan.deletions.event(for: settlement, failure: failure, grants) else { continue }
      await record(event, plan.deletions.kind, situation.observation.resource, logger: logger)
    }
  }

  /// Somebody may have called a deletion off a moment ago. The cache will show that, and start another pass.
  private func isCurrent(_ log: KubernetesObject) async throws(KubernetesError) -> Bool {
    let present = try await observer.api.list(.progLog, namespace: log.namespace, labelSelector: nil)
    return DeletionPlan.isCurrent(log, among: present.items)
  }

  /// Returns the log with the status that this pass has written so far, or nil if it has been deleted, replaced or handed over.
  private func latest(_ log: KubernetesObject) -> KubernetesObject? {
    guard let latest = observer.view.object(.progLog, log.key), latest.uid == log.uid,
      Installation(serving: latest) == Installation(serving: log)
    else { return nil }
    return latest
  }

  /// Tells the log's people, and the team in its own namespace, where it can read events although the resource is gone.
  private func record(_ event: DeletionPlan.Event, _ kind: OwnedKind, _ log: KubernetesObject, logger: Logger) async {
    logger.log(
      level: event.severity == .warning ? .warning : .notice, "\(event.message)",
      metadata: ["reason": "\(event.reason)"])
    await events.record(event.severity, reason: event.reason, event.message, about: log)
    guard let resource = event.resource, resource.namespace != log.namespace else { return }
    let type = kind.resourceType
    let absent = KubernetesObject([
      "apiVersion": .string(type.apiVersion), "kind": .string(type.kind),
      "metadata": ["name": .string(resource.name), "namespace": .string(resource.namespace)],
    ])
    let subject = observer.view.object(type, resource) ?? absent
    await events.record(event.severity, reason: event.reason, event.message, about: subject)
  }
}
