import KubernetesClient
import ProgLogClient

/// Restarts: of servers that are down first, of healthy ones only as long as the cluster can spare them, of the leader last.
extension Planner {
  /// Pods that are down and that being made anew would repair, whether or not a quorum is left: those of an older template, which
  /// a newer one must reach (kubernetes#67250), and those without a claim. What answers is not down, ready or not: it may be
  /// a voter that waits for its leader.
  ///
  /// Before them those that get another claim, which the cluster can do without.
  func repairs(_ situation: Situation) -> [Step] {
    let ordinals = situation.ordinals
    let renewed = situation.wanted.filter(situation.isFreeForNewClaim).compactMap { situation.pod($0) }
    let stale = ordinals.filter { situation.deletedClaim($0) == nil }.compactMap { situation.pod($0) }.filter { pod in
      !pod.isBeingDeleted && !pod.isReady && situation.cluster.reports[pod.name] == nil && !situation.lacksKubelet(pod)
    }
    return renewed.map { pod in
      restart(pod, .claimDeleted, asSeen: false, because: "its claim was deleted, and no records depend on it")
    }
      + stale.compactMap { pod in
        guard situation.isStuck(pod) || situation.mayTryChange(pod) && staleness(pod, situation) != nil else {
          return nil
        }
        let why = situation.hasNoClaim(pod) ? "its claim is gone, and no new one is made" : staleness(pod, situation)
        return blockedRestart(pod, situation) ?? repair(pod, why ?? Self.olderTemplate, situation)
      }
  }

  /// Its probe and our own call may both fail while its server runs: the one for want of a leader, the other on its way.
  func repair(_ pod: KubernetesObject, _ why: String, _ situation: Situation) -> Step {
    let cluster = situation.cluster
    // A server that a lagging cache shows as down may be up again and about to be elected.
    var step = restart(pod, .notReady, asSeen: true, because: "it is not serving, and \(why)")
    if cluster.hearsVoter(pod.name), !cluster.keepsQuorum(without: [pod.name]) {
      step.heldBackBy = "its leader still hears from it: a quorum of the other voters must be caught up"
    } else if let follower = cluster.follower(of: pod.name) {
      step.heldBackBy = "\(follower) follows it as its leader"
    } else if situation.isReturning(pod.name) {
      return step
    } else if let other = coming(situation), other != pod.name {
      step.heldBackBy = "one at a time: Pod \(other) must come up first"
    } else if pod.isServerRunning, let other = changedLately(situation) {
      step.heldBackBy =
        "it is running, and an election may be in progress: Pod \(other) changed less than \(Self.electionGrace) s ago"
    }
    return step
  }

  /// How long no server may have come or gone before one that runs, silent and not ready, is taken for stuck: a leader
  /// would have been elected among those that run, and it ready then. In seconds; elections and probes take less than ten.
  static let electionGrace: Int64 = 30

  /// A pod that runs and became ready, or ceased to be, a short while ago.
  private func changedLately(_ situation: Situation) -> String? {
    situation.observation.pods.first { pod in
      guard pod.isServerRunning, let time = pod.readinessChange else { return false }
      return situation.observation.time - time < Self.electionGrace
    }?.name
  }

  /// A pod of the newest template of which nothing is heard yet, and that may come up by itself.
  func coming(_ situation: Situation) -> String? {
    situation.wanted.first { ordinal in
      guard let pod = situation.pod(ordinal) else { return situation.voting.contains(ordinal) }
      return !pod.isReady && situation.cluster.reports[pod.name] == nil && staleness(pod, situation) == nil
        && pod.condition("PodScheduled")?["status"]?.string != "False" && !situation.lacksKubelet(pod)
    }.map(situation.podName)
  }

  /// Pods of an older template that answer: unready ones, learners, followers, then the leader once another leads.
  func rolls(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    let stale = situation.ordinals.compactMap { ordinal -> (rank: Int, pod: KubernetesObject, why: String)? in
      guard let pod = situation.pod(ordinal), !pod.isBeingDeleted, let why = staleness(pod, situation),
        pod.isReady || cluster.reports[pod.name] != nil || situation.deletedClaim(ordinal) != nil,
        !situation.isFreeForNewClaim(ordinal)
      else { return nil }
      // The new template comes with the new volume, and may not suit the present one.
      if let claim = situation.claim(ordinal), whyReplaced(claim, ordinal, situation) != nil {
        return nil
      }
      return (rank(pod.name, ordinal, cluster), pod, why)
    }
    return stale.sorted { ($0.pod.isReady ? 1 : 0, $0.rank) < ($1.pod.isReady ? 1 : 0, $1.rank) }.map {
      blockedRestart($0.pod, situation) ?? roll($0.pod, $0.why, situation)
    }
  }

  /// Whether a change of the spec or a resize is yet to stop a server.
  func mayStop(_ ordinal: Int, _ situation: Situation) -> Bool {
    situation.pod(ordinal).flatMap { staleness($0, situation) } != nil
      || situation.claim(ordinal)?.isToBeReplaced == true || situation.needsRemount(ordinal)
  }

  private func blockedRestart(_ pod: KubernetesObject, _ situation: Situation) -> Step? {
    guard let ordinal = situation.ordinal(of: pod.name), !situation.lacksKubelet(pod) else { return nil }
    guard let obstacle = situation.obstacle(toRestarting: ordinal) else { return nil }
    return refuse(
      .restartBlocked, situation.reference(pod: ordinal),
      because: "it keeps its older template, because \(obstacle). To try it anyway, for example with an autoscaler: "
        + "kubectl -n \(pod.namespace) annotate pod \(pod.name) \(Names.restartAnywayAnnotation)=true")
  }

  /// Why a pod must be made anew, in a clause; nil when it need not, or when that cannot be told yet.
  func staleness(_ pod: KubernetesObject, _ situation: Situation) -> String? {
    guard let rollout = situation.rollout, rollout.isAdvancing else {
      guard situation.hasOtherRevision(pod) else { return nil }
      return situation.rollout?.failure == nil ? Self.olderTemplate : "it has the change that is taken back"
    }
    guard rollout.concerns(pod), rollout.lacksChange(pod),
      situation.ordinal(of: pod.name).map(situation.wanted.contains) == true
    else { return nil }
    let spec = situation.observation.resource.spec
    return SpecParts.changes(from: rollout.formerSpec, to: spec, ignoring: Self.fieldsBesidePods).map {
      "\($0) changed"
    }
      ?? Self.olderTemplate
  }

  private static let olderTemplate = "it was created from an older template"
  /// The fields of the spec that are never the cause of a restart.
  private static let fieldsBesidePods: Set = [
    "replicas", "hibernated", "storage", "access", "service", "leader", "replaceAfter", "rolloutDeadline",
    "rolloutSettlingTime", "exposeWithoutTLS", "tls", "acl", "users", "grants", "networkPolicy", "podDisruptionBudget",
    "monitoring", "versionDelay",
  ]

  func rank(_ pod: String, _ ordinal: Int, _ cluster: ClusterState) -> Int {
    if cluster.leaderPod == pod { return 1000 }
    // Without a vote first, then from the top, as the StatefulSet would.
    return (cluster.member(pod)?.role == .voter ? 100 : 0) - ordinal
  }

  func roll(_ pod: KubernetesObject, _ why: String, _ situation: Situation) -> Step {
    let cluster = situation.cluster
    var step = restart(pod, .templateChanged, asSeen: false, because: why)
    if let claim = situation.ordinal(of: pod.name).flatMap(situation.claimAtRisk) {
      step.heldBackBy = "PersistentVolumeClaim \(claim.name) was deleted, and its volume would be lost with the pod"
      return step
    }
    let isVoter = cluster.member(pod.name)?.role == .voter
    guard isVoter || cluster.members.isEmpty, cluster.voters.count != 1 else { return step }
    if cluster.leader == nil {
      step.heldBackBy = "the cluster must have a leader"
    } else if !cluster.keepsQuorum(without: [pod.name]) {
      step.heldBackBy = "a quorum of the other voters must be caught up"
    } else if cluster.leaderPod == pod.name {
      return moveLeadership(situation, because: "it leads, and must be restarted: \(why)")
    }
    return step
  }

  /// - Parameter asSeen: not if anything about the pod has changed since it was seen.
  func restart(
    _ pod: KubernetesObject, _ reason: Step.Reason, asSeen: Bool, because: String
  ) -> Step {
    let preconditions = DeletePreconditions(uid: pod.uid, resourceVersion: asSeen ? pod.resourceVersion : nil)
    return Step(
      action: .restart(onlyIf: preconditions), object: ObjectReference(type: .pod, name: pod.name), reason: reason,
      because: because)
  }
}

extension Situation {
  /// Whether a pod is not what the StatefulSet's template would give now; false while that cannot be told yet.
  func hasOtherRevision(_ pod: KubernetesObject) -> Bool {
    guard let statefulSet else { return false }
    let wanted =
      pod.isInReaderSet
      ? ordinal(of: pod.name).flatMap { readerTemplate($0) }?[path: "metadata", "labels", Names.revisionLabel]
      : statefulSet.isSeenByController ? statefulSet.status["updateRevision"] : .none
    return wanted?.string.map { $0 != pod.labels[Names.revisionLabel] } ?? false
  }

  /// Whether a pod that is down needs a restart, even if that does not bring it a rollout's change.
  func isStuck(_ pod: KubernetesObject) -> Bool {
    if hasNoClaim(pod) { return true }
    guard let rollout, rollout.isAdvancing else { return hasOtherRevision(pod) }
    return !rollout.isOpening && !rollout.hasChange(pod) && hasOtherRevision(pod)
  }

  /// Whether a pod waits for a claim that never comes: many versions of the StatefulSet controller make claims along with pods only, and
  /// this one was made while the old claim was going (cloudnative-pg#10985).
  fileprivate func hasNoClaim(_ pod: KubernetesObject) -> Bool {
    guard pod.condition("PodScheduled")?["reason"]?.string == "Unschedulable", let ordinal = ordinal(of: pod.name)
    else {
      return false
    }
    return claim(ordinal) == nil
  }

  /// Whether a pod has no server because of a change that is taken back. The log may need it, so it waits for no other.
  func isReturning(_ name: String) -> Bool {
    guard rollout?.failure != nil, let pod = observation[.pod, name] else { return false }
    return !pod.isReady && !pod.isServerRunning && rollout?.hasFormerTemplate(pod) == false
  }
}

extension KubernetesObject {
  /// Whether a server runs in this pod as far as its kubelet knows; one whose container waits, say for an image, does not.
  fileprivate var isServerRunning: Bool {
    status["phase"]?.string == "Running"
      && (status["containerStatuses"] == nil || serverStatus?[path: "state", "running"] != nil)
  }
}
