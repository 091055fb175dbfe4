import KubernetesClient
import Logging
import ProgLogClient

/// Carries out a `TopicPlan`.
extension Reconciler {
  /// - Returns: when to look again, though nothing changes; nil: there is no need.
  func serveTopics(
    _ assessment: Assessment, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) -> Duration? {
    let observation = assessment.observation
    let log = observation.resource
    let time = observation.time
    guard observation.capabilities.hasTeams, let situation = assessment.valid?.situation, !log.isPaused else {
      try await withdrawDeletions(of: .topic, for: log, &state, logger: logger)
      return nil
    }
    let listing = await topics(situation, state)
    var input = TopicPlan.Input(
      log: log, grants: situation.spec.grants, resources: observation.ofTeams(.progLogTopic), topics: listing.topics,
      deleted: listing.deleted, seenDeleted: state.seenDeletedTopics, mirrors: mirrors(of: log.key),
      pending: state.pendingDeletions[.topic] ?? [], time: time)
    let plan = try await confirmedPlan(TopicPlan.self, &input, &state, logger: logger)
    state.seenDeletedTopics = plan.seenDeleted
    guard try await announce(plan, for: log, &state, logger: logger) else { return Self.foreignObjectInterval }
    var failures: [TopicPlan.Change: String] = [:]
    var delay: Duration?
    if let leader = listing.leader {
      var caller = ChangeCaller<TopicPlan.Change>(logger: logger) { change throws(MemberError) in
        try await observer.members.carryOut(change, at: leader)
      }
      await settle(plan, situation, &caller, logger: logger)
      for change in plan.changes { failures[change] = await caller.make([change]) }
      delay = caller.delay
    }
    for resource in input.resources where !resource.isBeingDeleted {
      guard let verdict = plan.verdicts[resource.key] else { continue }
      var failure: String?
      if case .changing(let change) = verdict { failure = failures[change] }
      let status = TeamStatus.status(
        of: resource, verdict, isLost: plan.losses.contains(resource.key), failure: failure, time: time, now: now())
      try await write(status, of: resource, .progLogTopic, logger: logger)
    }
    if let delay { return delay }
    if input.resources.contains(where: { TopicPlan.mayPrecedeMirror($0, at: time) }) {
      return .seconds(TopicPlan.mirrorWait)
    }
    return plan.deletions.delay(after: time)
  }

  private typealias Listing = (topics: TopicPlan.Topics, deleted: [DeletedTopic], leader: MemberEndpoint?)

  private func topics(_ situation: Situation, _ state: LogState) async -> Listing {
    func unknown(_ why: String) -> Listing { (.unknown(TeamRefusal(.logNotReady, why)), [], nil) }
    let (pod, clusterID): (String, String)
    do throws(TeamRefusal) { (pod, clusterID) = try situation.leader() } catch {
      return unknown(error.message)
    }
    do throws(MemberError) {
      let leader = try observer.endpoint(ofPod: pod, situation)
      let topics = try await observer.members.topics(at: leader)
      let log = situation.observation.resource
      let isConcerned =
        !situation.observation.ofTeams(.progLogTopic).isEmpty || !state.pendingDeletions[.topic, default: []].isEmpty
        || !state.seenDeletedTopics.isEmpty || TopicPlan.hasUncheckedMarks(log, clusterID: clusterID)
      // In this order, a topic that is deleted meanwhile is in one of the lists at least.
      let deleted = isConcerned ? try await observer.members.deletedTopics(at: leader) : []
      return (.known(topics, clusterID: clusterID), deleted, leader)
    } catch { return unknown("the log's leader does not answer: \(error)") }
  }
}
