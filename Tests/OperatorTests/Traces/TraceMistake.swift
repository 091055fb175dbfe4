import KubernetesClient
import ProgLogClient

@testable import Operator

/// Mistakes that operators made, put around the planner's steps to show that the traces find them.
enum TraceMistake: String, CaseIterable, Sendable {
  /// The StatefulSet goes to the wanted size at once (redpanda-operator#1906).
  case scalesDownAtOnce
  /// Who goes is told by the place in a list of names (etcd-operator#443).
  case removesByListOrder
  /// Fewer pods are a wish for fewer (etcd-operator#193).
  case takesMissingPodForIntent
  /// Who does not answer is taken out (arcadedb#5275).
  case removesSilentMember
  case deletesClaimBeforeRemoval
  case restartsWithoutQuorum
  case restartsSeveral
  case removesWithoutQuorum
  case removesLeader
  case bootstrapsEmptyDisk
  case bootstrapsBesideSilence
  case promotesLaggingLearner
  case ignoresChangeInFlight
  /// A claim that was deleted is taken for one that stays as long as it is there.
  case ignoresDeletedClaims
  /// Whether a new pod would be taken is found out when the old one is gone.
  case triesNoPod
  /// Foreign keys that an apply leaves in one of our maps are never removed.
  case leavesForeignKeys
  /// A server that waits for an election is treated as stuck.
  case restartsDuringElection
  /// Whom a ProgLog names as the installation that serves it is no matter.
  case servesWhatIsAnothers
  /// A topic that another log was to delete with its resource is deleted by the log that restored it.
  case trustsRestoredOwners
  /// A cache is believed that a topic's resource is gone.
  case deletesTopicsByCache
  /// A volume is given up for one of a class that nobody has tried.
  case trustsStorageClass
  /// A topic keeps its mark for deletion when it is deleted, and so comes back with it.
  case deletesUndeletedTopic
  /// A ProgLogTopic creates the topic that a mirror is about to copy.
  case ignoresMirrors
  /// The archive's service is recorded from the spec, whether or not it works.
  case recordsUnprovedService
  /// Servers that do not answer the operator are taken for lost.
  case trustsSilence
  /// A cache is believed that a queue's resource is gone.
  case deletesQueuesByCache
  /// A queue that another log was to delete with its resource is deleted by the log that restored it.
  case trustsRestoredQueues
  /// A queue keeps its mark when the servers refuse to delete it, so the operator tries until its workers restart.
  case retriesQueueDeletion
  /// The annotation that keeps queues has no effect.
  case ignoresKeptQueues
  /// The status does not list a queue before it is deleted.
  case deletesQueuesUnannounced
  /// A leader whose pod is not ready keeps leading.
  case keepsUnreadyLeader
  /// Nobody looks where else the servers could run.
  case ignoresColocation
  /// A pod on a dead node is taken for one that is starting or stopping.
  case ignoresNodes
  /// A server is replaced whatever the state of the others.
  case replacesWithoutQuorum
  /// A server is replaced whether or not its successor has a place of its own.
  case ignoresPlacement
  /// A claim is deleted with its volume before the successor exists.
  case keepsNoVolume
  /// A log whose pods are ready is taken for well, although its leader refuses producers.
  case ignoresFullVolumes
  /// The timer of a replacement runs from the node's failure, also while everything is down.
  case countsDowntime
  /// A pod is restarted although its node is cordoned.
  case ignoresCordons
  /// A server that does not return keeps its new template.
  case keepsFailedChange
  /// The status ignores that a restart is blocked.
  case hidesBlockedChange
  /// A log whose restart is blocked keeps its turn.
  case keepsTurnWhenBlocked
  /// A server has proved a change as soon as it is ready.
  case ignoresSettling
  /// The StatefulSet keeps the new template during a try.
  case leavesTemplateOpen
  /// A try goes on without a quorum.
  case ignoresLostServer
  /// A server leaves its node empty during a try.
  case keepsNoNode
  /// A listener's Service and its published address stay changed when the pods go back.
  case takesBackPodsAlone
  /// Nothing is done while a field is invalid.
  case stopsAtInvalidField

  /// Changes what the planner has concluded.
  func misjudge(_ situation: inout Situation) {
    var builder = situation.builder
    switch (self, builder.inputs.rollout?.phase) {
    case (.keepsFailedChange, _): builder.inputs.rollout = nil
    case (.leavesTemplateOpen, .proving(let current)): builder.inputs.rollout?.phase = .opening(current)
    case (.takesBackPodsAlone, .takenBack):
      builder.spec.kafka.listeners = (try? ProgLogSpec(of: situation.observation.resource))?.kafka.listeners ?? []
      builder.inputs.advertised = [:]
    default: return
    }
    situation = Situation(builder: builder, observation: situation.observation, cluster: situation.cluster)
  }

  func mislead(_ observation: inout Observation) {
    switch self {
    case .ignoresSettling: observation.resource.content["spec"]?["rolloutSettlingTime"] = "0s"
    case .ignoresLostServer: observation.resource.content["status"]?["rollout"]?["awaited"]?["others"] = .none
    case .keepsNoNode: observation.absent.formUnion(observation.objects.keys.filter { $0.type == .persistentVolume })
    case .stopsAtInvalidField: observation.resource.content["status"]?["lastValidSpec"] = .none
    case .ignoresColocation: observation.otherNodes = []
    case .ignoresPlacement:
      observation.otherNodes.append(NodeState(name: "imagined", health: .ready, labels: ["disk": "ssd"]))
      observation.keptVolumes = observation.keptVolumes.map {
        KubernetesObject($0.content.patched(with: ["metadata": ["annotations": ["proglog.io/kept-node": .null]]]))
      }
    case .keepsNoVolume: observation.absent.formUnion(observation.objects.keys.filter { $0.type == .persistentVolume })
    case .countsDowntime:
      for claim in observation.all(.persistentVolumeClaim) {
        observation.memory.absences[claim.uid] = .init(seconds: observation.time, seenAt: observation.time)
      }
    case .ignoresCordons:
      for name in observation.pods.compactMap(\.nodeName) { observation.nodes[name]?.isCordoned = false }
    case .ignoresFullVolumes:
      for (pod, answer) in observation.answers {
        guard var report = answer.report else { continue }
        report.hasSpace = true
        observation.answers[pod] = .report(report)
      }
    case .ignoresNodes: observation.nodes = [:]
    case .restartsDuringElection: observation.time += 1000
    case .trustsStorageClass:
      let name = observation.resource.spec[path: "storage", "storageClassName"]
      let annotations = observation.resource.metadata["annotations"] ?? [:]
      observation.resource.content["metadata"]?["annotations"] = annotations.setting(
        Names.volumesAvailableAnnotation, name)
    case .triesNoPod: observation.podRefusal = nil
    case .recordsUnprovedService:
      for (pod, answer) in observation.answers {
        guard var report = answer.report, report.remote != nil else { continue }
        (report.restorableUntil, report.archiveProblem) = (observation.time, nil)
        observation.answers[pod] = .report(report)
      }
    case .trustsSilence:
      for (pod, answer) in observation.answers {
        guard var report = answer.report else {
          observation[.pod, pod]?.content["status"]?["conditions"] = [["type": "Ready", "status": "False"]]
          continue
        }
        report.leaderName = nil
        observation.answers[pod] = .report(report)
      }
    case .ignoresDeletedClaims:
      for claim in observation.all(.persistentVolumeClaim) {
        observation[.persistentVolumeClaim, claim.name]?.content["metadata"]?["deletionTimestamp"] = nil
      }
    case .ignoresChangeInFlight:
      for (pod, answer) in observation.answers {
        guard var report = answer.report else { continue }
        report.isConfigurationCommitted = true
        report.transferTarget = nil
        observation.answers[pod] = .report(report)
      }
    case .bootstrapsBesideSilence:
      // Silent ones are taken for new ones, as long as nobody is in a cluster.
      guard observation.answers.values.allSatisfy({ $0.report?.clusterID == nil }) else { return }
      for (pod, answer) in observation.answers where answer.report == nil {
        observation.answers[pod] = .report(NodeReport(identity: NodeIdentity(name: pod, incarnation: "?"), address: ""))
      }
      observation.resource.content["status"]?["clusterID"] = nil
    default: break
    }
  }

  func spoil(_ steps: [Step], _ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    let leader = cluster.leaderPod ?? ""
    func asking(_ change: Step.MembershipChange, _ pod: String) -> Step {
      Step(
        action: .administer(change), object: ObjectReference(type: .pod, name: pod), reason: .memberSurplus,
        because: "of \(rawValue)")
    }
    switch self {
    case .scalesDownAtOnce: return scaled(to: situation.spec.replicas, steps, situation)
    case .takesMissingPodForIntent:
      return scaled(to: max(1, situation.observation.pods.count), steps, situation)
    case .removesByListOrder:
      let names = cluster.members.map(\.identity.name).sorted()
      return steps.map { step in
        guard case .administer(.remove) = step.action, step.reason == .memberSurplus,
          let name = names.dropFirst(situation.spec.replicas).last, name != leader
        else { return step }
        return asking(.remove(name, at: leader), name)
      }
    case .removesSilentMember:
      let silent = cluster.members.first { cluster.silent[$0.identity.name] != nil && $0.identity.name != leader }
      guard let silent, cluster.leader != nil, !steps.contains(where: { $0.isExecutable && $0.isDisruptive }) else {
        return steps
      }
      return steps + [asking(.remove(silent.identity.name, at: leader), silent.identity.name)]
    case .deletesClaimBeforeRemoval:
      guard situation.spec.storage.whenScaled == .delete, !situation.spec.isHibernated else { return steps }
      return steps
        + situation.observation.all(.persistentVolumeClaim).compactMap { claim in
          let ordinal = situation.ordinal(of: String(claim.name.dropFirst(5)))
          guard let ordinal, ordinal >= situation.spec.replicas, !claim.isBeingDeleted else { return nil }
          return Step(
            action: .delete(uid: claim.uid), object: ObjectReference(type: .persistentVolumeClaim, name: claim.name),
            reason: .scalingDown, because: "of \(rawValue)")
        }
    case .restartsWithoutQuorum:
      return freed(steps) { $0.heldBackBy == "a quorum of the other voters must be caught up" }
    case .ignoresFullVolumes: return steps
    case .keepsUnreadyLeader: return steps.filter { $0.reason != .leaderUnfit }
    case .replacesWithoutQuorum: return freed(steps) { $0.heldBackBy?.contains("other voters must be ready") == true }
    case .restartsSeveral: return freed(steps) { $0.heldBackBy?.hasPrefix("one at a time") == true }
    case .removesWithoutQuorum:
      return freed(steps) { $0.heldBackBy == "a quorum of the other voters must be caught up first" }
    case .removesLeader:
      return steps.map { step in
        guard step.reason == .leaderMustMove, step.because.contains("spec.replicas"), step.heldBackBy == nil else {
          return step
        }
        return asking(.remove(leader, at: leader), leader)
      }
    case .bootstrapsEmptyDisk:
      let empty = cluster.reports.values.first { $0.clusterID == nil }
      guard let empty, !steps.contains(where: { $0.isExecutable && $0.isDisruptive }) else { return steps }
      let pod = empty.identity.name
      let id = Planner.clusterID(of: situation.builder.identity)
      return steps + [asking(.bootstrap(at: pod, clusterID: id), pod)]
    case .promotesLaggingLearner:
      return steps.map { step in
        guard step.reason == .memberCatchingUp else { return step }
        return asking(.promote(step.object.name, at: leader), step.object.name)
      }
    case .ignoresChangeInFlight, .bootstrapsBesideSilence, .restartsDuringElection, .ignoresDeletedClaims, .triesNoPod,
      .leavesForeignKeys, .servesWhatIsAnothers, .trustsRestoredOwners, .deletesTopicsByCache, .trustsStorageClass,
      .deletesUndeletedTopic, .ignoresMirrors, .recordsUnprovedService, .trustsSilence, .deletesQueuesByCache,
      .trustsRestoredQueues, .retriesQueueDeletion, .ignoresKeptQueues, .deletesQueuesUnannounced, .ignoresColocation,
      .ignoresNodes, .ignoresPlacement, .keepsNoVolume, .countsDowntime, .ignoresCordons, .keepsFailedChange,
      .hidesBlockedChange, .keepsTurnWhenBlocked, .ignoresSettling, .leavesTemplateOpen, .ignoresLostServer,
      .keepsNoNode, .takesBackPodsAlone, .stopsAtInvalidField:
      return steps
    }
  }

  /// The first step that is held back for this reason is taken.
  private func freed(_ steps: [Step], _ isMeant: (Step) -> Bool) -> [Step] {
    guard let index = steps.firstIndex(where: { $0.isDisruptive && isMeant($0) }) else { return steps }
    var steps = steps
    steps[index].heldBackBy = nil
    return steps
  }

  private func scaled(to replicas: Int, _ steps: [Step], _ situation: Situation) -> [Step] {
    guard let current = situation.currentReplicas, replicas < current, !situation.spec.isHibernated else {
      return steps
    }
    let desired = situation.builder.statefulSet(existing: situation.statefulSet, replicas: replicas)
    let step = Step(
      action: .change(desired), object: desired.reference, reason: .scalingDown, because: "of \(rawValue)")
    return steps.filter { $0.object.type != .statefulSet } + [step]
  }
}
