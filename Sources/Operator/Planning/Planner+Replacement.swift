import KubernetesClient
import ProgLogClient

/// Replaces a server by one with a new volume, which the scheduler may put on any node.
///
/// Its volume is kept, the server is removed from the cluster, then its claim is deleted, and then its pod.
/// Once the removal is committed, a quorum of the
/// others has every earlier entry. If the node returns before the claim is deleted, the server is added again with its volume. If it
/// returns later, the old process has another incarnation than the new member, and is refused.
extension Planner {
  func memberReplacements(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    let due = situation.wanted.compactMap { ordinal -> (rank: Int, step: Step)? in
      guard let cause = situation.whyReplaced(ordinal), let step = replace(ordinal, because: cause, situation) else {
        return nil
      }
      let name = situation.podName(ordinal)
      let isVoter = cluster.member(name)?.role == .voter
      let reasonsToWait = [isVoter, isVoter && situation.pod(ordinal)?.isReady == true, cluster.leaderPod == name]
      return (reasonsToWait.count { $0 }, step)
    }
    return due.sorted { $0.rank < $1.rank }.map(\.step) + misplacedRequests(situation)
  }

  private func misplacedRequests(_ situation: Situation) -> [Step] {
    let claims = situation.wanted.compactMap(situation.claim).filter { !$0.isReplacementRequested }
    let places: [(ResourceType, [KubernetesObject])] = [
      (.progLog, [situation.observation.resource]), (.pod, situation.wanted.compactMap(situation.pod)),
      (.persistentVolumeClaim, claims),
    ]
    return places.flatMap { type, objects in
      objects.filter { ($0.replaceRequest ?? "false") != "false" }.map {
        refuse(
          .replacementRefused, ObjectReference(type: type, name: $0.name),
          because: "its annotation \(Names.replaceAnnotation) has no effect. Remove it, and set it to true on the "
            + "server's claim, such as \(Names.claim(situation.name, 0))")
      }
    }
  }

  private func replace(_ ordinal: Int, because cause: String, _ situation: Situation) -> Step? {
    guard let claim = situation.claim(ordinal) else { return nil }
    let cluster = situation.cluster
    let name = situation.podName(ordinal)
    let reference = ObjectReference(type: .persistentVolumeClaim, name: claim.name)
    guard situation.spec.replicas > 1 else {
      guard claim.isReplacementRequested else { return nil }
      return refuse(
        .replacementRefused, reference,
        because: "it has the only copy of the log: set spec.replicas to 3 first, or remove the annotation "
          + Names.replaceAnnotation)
    }
    if let volume = situation.onlyStaticVolume(ordinal) {
      return refuse(
        .replacementRefused, reference,
        because: "no node that would take a new server has a free PersistentVolume for it: create one. To give up the "
          + "present volume first, so that its disk can be used again: kubectl annotate pv \(volume.name) "
          + "\(Names.replaceAnnotation)=true")
    }
    // The step for the outage says why the server stays.
    guard situation.obstacle(toReplacingUnasked: ordinal) == nil else { return nil }
    var obstacle = situation.obstacle(toReplacing: ordinal) ?? quotaObstacle(claim, ordinal, situation)
    obstacle = obstacle ?? sizeObstacle(ordinal, situation)
    if !claim.isBeingDeleted, obstacle == nil {
      if let step = keepVolume(ordinal, isAsked: situation.isReplacementAsked(ordinal), situation) { return step }
      if situation.isAbandoned(ordinal), !claim.isReplacementRequested {
        obstacle = situation.obstacle(toAbandoning: ordinal)
      }
    }
    guard situation.hasLeftCluster(ordinal) else {
      if obstacle == nil, cluster.leaderPod == name {
        return moveLeadership(situation, because: "it leads, and \(cause)")
      }
      var step = administer(.remove(name, at: cluster.leaderPod ?? ""), name, .memberReplaced, because: cause)
      step.heldBackBy = obstacle
      return step
    }
    guard claim.isBeingDeleted else {
      return Step(
        action: .delete(uid: claim.uid), object: reference, reason: .memberReplaced,
        because: "Pod \(name) has left the cluster, and \(cause)", heldBackBy: obstacle)
    }
    // `repairs` restarts a pod that has a kubelet.
    guard let pod = situation.pod(ordinal), situation.lacksKubelet(pod) else { return nil }
    return Step(
      action: .forceDelete(uid: pod.uid), object: situation.reference(pod: ordinal), reason: .memberReplaced,
      because: "it has left the cluster, and no kubelet can end it", heldBackBy: obstacle)
  }
}

extension Situation {
  func replaceCommand(_ ordinal: Int) -> String {
    "kubectl -n \(builder.identity.namespace) annotate pvc \(Names.claim(name, ordinal)) \(Names.replaceAnnotation)=true"
  }

  /// Whether a replacement may be near. This does not depend on the servers' answers.
  func mayLoseClaim(_ ordinal: Int) -> Bool {
    guard let claim = claim(ordinal) else { return false }
    return claim.isReplacementRequested || claim.isToBeReplaced || abandonedClaims.contains(claim.uid)
      || spec.replaceAfter != nil && outage(ordinal) != nil
  }

  /// Whether a person has agreed to the loss of a server's claim.
  fileprivate func isReplacementAsked(_ ordinal: Int) -> Bool {
    claim(ordinal)?.isReplacementRequested == true || isAbandoned(ordinal)
  }

  /// Why `spec.replaceAfter` does not apply to a server that has no other cause for a replacement.
  func obstacle(toReplacingUnasked ordinal: Int) -> String? {
    if isReplacementAsked(ordinal) || deletedClaim(ordinal) != nil || yieldsToFormerVolume(ordinal) { return nil }
    return obstacle(toSucceeding: ordinal)
  }

  /// The volume of a member that is to be replaced on request, if its successor would wait for that very disk.
  fileprivate func onlyStaticVolume(_ ordinal: Int) -> KubernetesObject? {
    guard claim(ordinal)?.isReplacementRequested == true, !hasLeftCluster(ordinal), !isAbandoned(ordinal),
      outage(ordinal) == nil, !observation.nodes.isEmpty, let volume = volume(ordinal), !volume.isReplacementRequested,
      nextClass(ordinal).flatMap({ observation.objects[$0] }) != nil
    else { return nil }
    return canGetVolume(ordinal, on: openNodes(for: ordinal, comparedTo: nil)) ? nil : volume
  }

  /// Why a server is to be replaced now, in a clause.
  func whyReplaced(_ ordinal: Int) -> String? {
    guard let claim = claim(ordinal) else { return nil }
    if claim.isReplacementRequested { return "its claim has the annotation \(Names.replaceAnnotation)" }
    if isAbandoned(ordinal) { return "the recovery gave up its volume" }
    if yieldsToFormerVolume(ordinal) { return "it returns to its former volume" }
    return isOverdue(ordinal) || claim.isBeingDeleted ? outage(ordinal)?.clause : nil
  }

  /// The condition that must hold before the log can do without a server's volume.
  fileprivate func obstacle(toReplacing ordinal: Int) -> String? {
    guard let clusterID = cluster.leader?.clusterID else { return "the cluster must have a leader" }
    if let change = cluster.changeInFlight { return change }
    guard !abandonedClusterIDs.contains(clusterID), cluster.clusterIDs.count == 1 || hasLeftCluster(ordinal) else {
      return "the servers must belong to the current cluster"
    }
    let name = podName(ordinal)
    if cluster.member(name)?.role == .voter,
      let other = voting.map(podName).first(where: { cluster.member($0)?.role != .voter })
    {
      return "one at a time: Pod \(other) must be back as a voter first"
    }
    let others = cluster.voters.filter { $0.identity.name != name }
    let unsound = others.filter { !hasSoundCopy($0) }.map(\.identity.name)
    guard others.count - unsound.count < cluster.quorum else { return nil }
    return
      "a quorum of the other voters must be ready, caught up and without damage: see \(unsound.joined(separator: ", "))"
  }

  var soundVoters: [String] { cluster.voters.filter(hasSoundCopy).map(\.identity.name) }

  func hasSoundCopy(_ voter: ClusterMember) -> Bool {
    guard let ordinal = ordinal(of: voter.identity.name) else { return false }
    let report = cluster.reports[voter.identity.name]
    // A leader that refuses producers has all records. Release 0.4.0, which reports no disk, hides damage behind that.
    let isUndamaged = report?.problem == nil || report?.refusesProducers == true && report?.disk != nil
    return cluster.isCaughtUp(voter) && isUndamaged && pod(ordinal)?.isReady == true && deletedClaim(ordinal) == nil
  }
}

extension KubernetesObject {
  fileprivate var replaceRequest: String? {
    metadata[path: "annotations", Names.replaceAnnotation]?.string?.lowercased()
  }
  var isReplacementRequested: Bool { replaceRequest == "true" }
}
