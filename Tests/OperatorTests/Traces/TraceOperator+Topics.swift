import KubernetesClient
import ProgLogAPI
import ProgLogClient
import SwiftProtobuf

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

  mutating func serveTopics(_ situation: Situation, _ world: inout TraceWorld, _ faults: TraceFaults?) -> TeamsState {
    guard let teams = world.teams else { return .unknown }
    var log = TraceTeams.log(situation.observation.resource)
    guard !log.isPaused else {
      withdrawDeletions(of: .topic, &world, faults)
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
        let checked = JSONValue.string(DeletionPlan.identity(of: log, clusterID: clusterID))
        log.content["status"] = log.status.setting("topicOwnersCheckedFor", checked)
      }
    }
    var input = TopicPlan.Input(
      log: log, grants: situation.spec.grants, resources: view.children(.progLogTopic, of: log.key), topics: topics,
      pending: state.pendingDeletions[.topic] ?? [], time: world.time, grace: TraceTeams.grace)
    if mistake != .ignoresMirrors { input.mirrors = [teams.mirror].compactMap(\.self) }
    if mistake != .deletesUndeletedTopic {
      input.seenDeleted = state.seenDeletedTopics
      input.deleted = teams.deleted.map { deleted in
        DeletedTopic.with {
          $0.name = deleted.name
          $0.id = deleted.topic.id
          $0.partitions = 1
        }
      }
    }
    let present = mistake == .deletesTopicsByCache ? input.resources : world.resources(of: .topic)
    let plan = confirmedPlan(TopicPlan.self, &input, present: present)
    world.teams?.unseenReturns.formUnion(Self.unseenReturns(plan, input))
    state.seenDeletedTopics = plan.seenDeleted
    guard isCurrent(plan.deletions, for: log, world), announce(plan, &world, faults) else { return .busy }
    let calls = calls(toSettle: plan, leavingMarks: mistake == .deletesUndeletedTopic) + plan.changes.map { [$0] }
    for changes in calls {
      for change in changes {
        if isLost(.topic, &world, faults) { break }
        world.carryOut(change)
      }
    }
    guard case .known = topics else { return .unknown }
    guard calls.isEmpty, plan.deletions.pending.isEmpty, input.listed.isEmpty else { return .busy }
    return .done(users: Set(situation.builder.inputs.teams.accepted.map(\.key)))
  }

  private static func unseenReturns(_ plan: TopicPlan, _ input: TopicPlan.Input) -> [TraceTeams.UnseenReturn] {
    plan.deletions.settlements.compactMap { settlement in
      guard case .keep(let topic, let because) = settlement, because == topic.objection,
        !input.seenDeleted.contains(topic.id)
      else { return nil }
      if input.pending.contains(where: { $0.id == topic.id && $0.name != topic.name }) { return .renamedWhilePending }
      let unchecked = input.log.status["uncheckedTopicIDs"]?.array ?? []
      return unchecked.contains(.string(topic.id)) ? .afterCheckOfRestoredMarks : nil
    }
  }
}
