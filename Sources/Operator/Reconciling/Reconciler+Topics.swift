import KubernetesClient
import Logging
import ProgLogClient
import Synchronization

/// The deletions that were announced, by log: in memory, so that a new operator gives people their time again.
final class PendingDeletions: Sendable {
  private struct Entry {
    var uid: String
    var deletions: [PendingDeletion] = []
    var seenDeleted: Set<String> = []
  }

  private let logs = Mutex<[ObjectKey: Entry]>([:])

  /// Another ProgLog of the same name has none of them.
  private subscript(entry log: KubernetesObject) -> Entry {
    get { logs.withLock { $0[log.key].flatMap { $0.uid == log.uid ? $0 : nil } } ?? Entry(uid: log.uid) }
    set { logs.withLock { $0[log.key] = newValue.deletions.isEmpty && newValue.seenDeleted.isEmpty ? nil : newValue } }
  }

  subscript(log: KubernetesObject) -> [PendingDeletion] {
    get { self[entry: log].deletions }
    set { self[entry: log].deletions = newValue }
  }

  /// See ``TopicPlan/seenDeleted``.
  subscript(seenDeleted log: KubernetesObject) -> Set<String> {
    get { self[entry: log].seenDeleted }
    set { self[entry: log].seenDeleted = newValue }
  }

  func forget(_ log: ObjectKey) { logs.withLock { $0[log] = nil } }
}

/// Carries out a `TopicPlan`.
extension Reconciler {
  /// - Returns: when to look again, though nothing changes; nil: there is no need.
  func serveTopics(_ situation: Situation, logger: Logger) async throws(KubernetesError) -> Duration? {
    let observation = situation.observation
    let (log, time) = (observation.resource, observation.time)
    let (topics, deleted, leader) = await topics(situation)
    var input = TopicPlan.Input(
      log: log, grants: situation.spec.grants, resources: observation.ofTeams(.progLogTopic), topics: topics,
      deleted: deleted,
      seenDeleted: pendingDeletions[seenDeleted: log], mirrors: mirrors(of: log.key),
      pending: pendingDeletions[log], time: time)
    let plan: TopicPlan
    do throws(KubernetesError) { plan = try await confirmedPlan(&input) } catch {
      // The resource definition is missing, and took all resources with it.
      if error.isNotFound { try await announce(nil, for: log, logger: logger) }
      throw error
    }
    pendingDeletions[seenDeleted: log] = plan.seenDeleted
    if plan.deletesTopics, try await !isCurrent(log) { return Self.foreignObjectInterval }
    try await announce(plan, for: log, logger: logger)
    for deletion in plan.calledOff {
      let message = "topic '\(deletion.topic)' will not be deleted, because a ProgLogTopic names it again"
      await report(.normal, "TopicKept", message, of: deletion.resource, log, logger: logger)
    }
    var failures: [TopicPlan.Change: String] = [:]
    if let leader { failures = await carryOut(plan.changes, at: leader, log, logger: logger) }
    for resource in input.resources where !resource.isBeingDeleted {
      guard let verdict = plan.verdicts[resource.key] else { continue }
      var failure: String?
      if case .changing(let change) = verdict { failure = failures[change] }
      let status = TeamStatus.status(
        of: resource, verdict, isLost: plan.losses.contains(resource.key), failure: failure, time: time, now: now())
      try await write(status, of: resource, .progLogTopic, logger: logger)
    }
    if !failures.isEmpty { return Self.foreignObjectInterval }
    if !plan.changes.isEmpty { return Self.nextStepInterval }
    if input.resources.contains(where: { TopicPlan.mayPrecedeMirror($0, at: time) }) {
      return .seconds(TopicPlan.mirrorWait)
    }
    return plan.nextDeletion(after: time).map { .seconds($0) }
  }

  /// Writes the pending deletions into the log's status, and reports the new ones. Their time counts only once that has succeeded.
  /// - Parameter plan: nil calls all deletions off.
  func announce(_ plan: TopicPlan?, for log: KubernetesObject, logger: Logger) async throws(KubernetesError) {
    let deletions = plan?.pending ?? []
    // This pass may have written the rest of the status.
    guard let latest = observer.view.object(.progLog, log.key), latest.uid == log.uid,
      Installation(serving: latest) == Installation(serving: log)
    else { return pendingDeletions.forget(log.key) }
    let status = TopicPlan.status(of: latest, with: plan)
    try await write(status, of: latest, [], logger: logger)
    let known = Set(pendingDeletions[log])
    pendingDeletions[log] = deletions
    for deletion in deletions where !known.contains(deletion) {
      await report(
        .warning, "TopicDeletionPending", deletion.message(of: log.key), of: deletion.resource, log, logger: logger)
    }
  }

  /// A topic goes with its records only when the API server itself says that the resource is gone: not when the type is, of which a list is an
  /// error, nor when a cache lacks it. Each namespace is listed once at most.
  private func confirmedPlan(_ input: inout TopicPlan.Input) async throws(KubernetesError) -> TopicPlan {
    var plan = TopicPlan(input)
    while !plan.unconfirmed.isEmpty {
      for namespace in plan.unconfirmed.sorted() {
        input.confirm(namespace, try await list(.progLogTopic, in: namespace))
      }
      plan = TopicPlan(input)
    }
    return plan
  }

  /// - Returns: why changes were not made.
  private func carryOut(
    _ changes: [TopicPlan.Change], at leader: MemberEndpoint, _ log: KubernetesObject, logger: Logger
  ) async -> [TopicPlan.Change: String] {
    var failures: [TopicPlan.Change: String] = [:]
    for change in changes {
      do throws(MemberError) {
        for call in change.calls { try await observer.members.carryOut(call, at: leader) }
      } catch {
        failures[change] = error.description
        logger.warning("cannot \(change)", metadata: ["error": "\(error)"])
        if case .delete(let topic, _, let owner) = change {
          let message =
            "the deletion of topic '\(topic)' has failed (\(error)): if the topic stays and status.pendingDeletions no longer lists "
            + "it, delete it with logctl"
          await report(.warning, "TopicDeletionFailed", message, of: owner.resource, log, logger: logger)
        }
        continue
      }
      switch change {
      case .keep(let topic, let owner, let because):
        let message = "topic '\(topic)' will not be deleted, because \(because)"
        await report(.normal, "TopicKept", message, of: owner.resource, log, logger: logger)
      case .delete(let topic, _, let owner):
        let message = "deleted topic '\(topic)' and its records, as ProgLogTopic \(owner.resource) had asked"
        await report(.normal, "TopicDeleted", message, of: owner.resource, log, logger: logger)
      default: logger.notice("asked the log to \(change)")
      }
    }
    return failures
  }

  /// Tells the log's people, and the team in its own namespace, where it can read events although the resource is gone.
  func report(
    _ severity: EventRecorder.Severity, _ reason: String, _ message: String, of resource: ObjectKey,
    _ log: KubernetesObject, type: ResourceType = .progLogTopic, logger: Logger
  ) async {
    logger.log(level: severity == .warning ? .warning : .notice, "\(message)", metadata: ["reason": "\(reason)"])
    await events.record(severity, reason: reason, message, about: log)
    guard resource.namespace != log.namespace else { return }
    let absent = KubernetesObject([
      "apiVersion": .string(type.apiVersion), "kind": .string(type.kind),
      "metadata": ["name": .string(resource.name), "namespace": .string(resource.namespace)],
    ])
    await events.record(severity, reason: reason, message, about: observer.view.object(type, resource) ?? absent)
  }

  private typealias Listing = (topics: TopicPlan.Topics, deleted: [DeletedTopic], leader: MemberEndpoint?)

  private func topics(_ situation: Situation) async -> Listing {
    func unknown(_ why: String) -> Listing { (.unknown(TeamRefusal(.logNotReady, why)), [], nil) }
    let (pod, clusterID): (String, String)
    do throws(TeamRefusal) { (pod, clusterID) = try situation.leader(serving: "topics", from: 2) } catch {
      return unknown(error.message)
    }
    let version = situation.cluster.leader?.clusterVersion ?? 0
    do throws(MemberError) {
      let leader = try observer.endpoint(ofPod: pod, situation)
      let topics = try await observer.members.topics(at: leader)
      let log = situation.observation.resource
      let isConcerned =
        !situation.observation.ofTeams(.progLogTopic).isEmpty || !pendingDeletions[log].isEmpty
        || !pendingDeletions[seenDeleted: log].isEmpty || TopicPlan.hasUncheckedMarks(log, clusterID: clusterID)
      // In this order, a topic that is deleted meanwhile is in one of the lists at least.
      let deleted =
        isConcerned && version >= 3 ? try await observer.members.deletedTopics(at: leader) : []
      return (.known(topics, clusterID: clusterID), deleted, leader)
    } catch { return unknown("the log's leader does not answer: \(error)") }
  }
}
