import KubernetesClient
import ProgLogClient

@testable import Operator

/// The topics' part of a pass, as `Reconciler.serveTopics` makes it.
extension TraceOperator {
  /// The result of a pass for teams.
  enum TeamsState: Equatable {
    /// The log has no leader, or is paused.
    case unknown
    /// It changed, announced or listed something.
    case busy
    case done(users: Set<ObjectKey>)
  }

  func serveTopics(_ situation: Situation, _ world: inout TraceWorld, _ faults: TraceFaults?) -> TeamsState {
    guard let teams = world.teams else { return .unknown }
    var log = TraceTeams.log(situation.observation.resource)
    guard !log.isPaused else {
      _ = announce(nil, for: log, &world, faults)
      return .unknown
    }
    var topics = TopicPlan.Topics.unknown(TeamRefusal(.logNotReady, "no leader"))
    if let reported = situation.cluster.leader?.clusterID {
      let clusterID = teams.restoredClusterID ?? reported
      let list = teams.topics.sorted { $0.key < $1.key }.map { name, topic in
        var description = TopicDescription(
          name: name, id: topic.id,
          partitions: Array(repeating: .init(offsets: 0..<0, appendedBytes: 0), count: topic.partitions),
          retention: topic.retention, owner: topic.owner)
        description.mirror = topic.isClosed ? "old" : nil
        return description
      }
      topics = .known(list, clusterID: clusterID)
      if mistake == .trustsRestoredOwners {
        let checked = JSONValue.string(TopicPlan.checkedValue(log, clusterID: clusterID))
        log.content["status"] = log.status.setting(TopicPlan.checkedField, checked)
      }
    }
    var input = TopicPlan.Input(
      log: log, grants: situation.spec.grants, resources: view.children(.progLogTopic, of: log.key), topics: topics,
      pending: pendingDeletions[log], time: world.time, grace: TraceTeams.grace)
    if mistake != .ignoresMirrors { input.mirrors = [teams.mirror].compactMap(\.self) }
    if mistake != .deletesUndeletedTopic {
      input.seenDeleted = pendingDeletions[seenDeleted: log]
      input.deleted = teams.deleted.map {
        DeletedTopic(name: $0.name, id: $0.topic.id, partitions: 1, deletedMilliseconds: 0, remaining: .zero)
      }
    }
    var plan = TopicPlan(input)
    while !plan.unconfirmed.isEmpty {
      let present = mistake == .deletesTopicsByCache ? input.resources : world.topicResources
      for namespace in plan.unconfirmed { input.confirm(namespace, present) }
      plan = TopicPlan(input)
    }
    pendingDeletions[seenDeleted: log] = plan.seenDeleted
    if plan.deletesTopics, !TopicPlan.isCurrent(log, among: [TraceTeams.log(world.progLog)]) { return .busy }
    guard announce(plan, for: log, &world, faults) else { return .busy }
    for change in plan.changes {
      for call in mistake == .deletesUndeletedTopic ? [change] : change.calls {
        if isLost(&world, faults) { break }
        world.carryOut(call)
      }
    }
    guard case .known = topics else { return .unknown }
    guard plan.changes.isEmpty, plan.pending.isEmpty, input.listed.isEmpty else { return .busy }
    return .done(users: Set(situation.builder.inputs.teams.accepted.map(\.key)))
  }

  /// - Returns: false if the request was lost.
  private func announce(
    _ plan: TopicPlan?, for log: KubernetesObject, _ world: inout TraceWorld, _ faults: TraceFaults?
  ) -> Bool {
    guard let latest = view.object(.progLog, log.key) else { return false }
    let status = TopicPlan.status(of: latest, with: plan)
    if status != latest.status {
      if isLost(&world, faults) { return false }
      world.edit(.progLog, TraceWorld.name) { $0["status"] = status }
      view.expectations.wrote(world.progLog, as: .progLog)
    }
    pendingDeletions[log] = plan?.pending ?? []
    return true
  }

  private func isLost(_ world: inout TraceWorld, _ faults: TraceFaults?) -> Bool {
    guard let faults, faults.has(.lostRequests) else { return false }
    return world.teams?.chance(faults.percent) ?? false
  }
}
