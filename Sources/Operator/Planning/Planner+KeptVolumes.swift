import KubernetesClient
import ProgLogClient

/// Keeps the volume of a replaced server until its successor votes, and takes it back if the successor fails.
extension Planner {
  /// The step that must come before a server leaves the cluster or loses its claim, if one is left.
  func keepVolume(_ ordinal: Int, isAsked: Bool, _ situation: Situation) -> Step? {
    let observation = situation.observation
    let name = situation.podName(ordinal)
    guard observation.volumeAccess != .denied, let reference = situation.volumeReference(ordinal),
      !observation.absent.contains(reference), !situation.isVolumeKept(ordinal),
      // A successor that has never voted has nothing to add to the volume before it.
      situation.formerVolumes(ordinal).isEmpty || situation.cluster.member(name)?.role == .voter
    else { return nil }
    guard let volume = situation.volume(ordinal) else {
      return pending(.volumeKept, reference, because: "the operator must read it before it replaces Pod \(name)")
    }
    if situation.claim(ordinal)?.isReplacementRequested == true, volume.isReplacementRequested { return nil }
    let patch = KeptVolume.patchToKeep(
      volume, of: name, logUID: observation.resource.uid,
      clusterID: situation.isAbandoned(ordinal) ? nil : situation.cluster.leader?.clusterID,
      home: isAsked ? nil : situation.place(ordinal))
    // An operator that may not change volumes goes on only if a person has asked, and meanwhile holds up nothing else.
    let refusal = observation.refusals[.patchVolume(patch)]
    guard refusal == nil || !isAsked else { return nil }
    var step = Step(
      action: .patchVolume(patch), object: reference, reason: .volumeKept,
      because: "it must outlive its claim until the successor of Pod \(name) has the log", heldBackBy: refusal)
    step.refusal = refusal
    return step
  }

  func keptVolumes(_ situation: Situation) -> [Step] {
    guard !situation.spec.isHibernated else { return [] }
    return situation.keptVolumes.compactMap { kept in
      situation.ordinal(of: kept.pod).flatMap { step(for: kept, $0, situation) }
    }
  }

  private func step(for kept: KeptVolume, _ ordinal: Int, _ situation: Situation) -> Step? {
    let letGo = kept.release(because:)
    guard situation.wanted.contains(ordinal) else {
      return situation.soundVoters.count >= situation.spec.replicas ? letGo(situation.spec.sizeClause) : nil
    }
    if kept.reference == situation.volumeReference(ordinal), situation.claim(ordinal)?.isToBeReplaced == true {
      return nil
    }
    if situation.isEstablished(ordinal) { return letGo("Pod \(kept.pod) has the log") }
    guard kept.reference != situation.volumeReference(ordinal) else { return nil }
    if kept.volume.isReplacementRequested { return letGo("it has the annotation \(Names.replaceAnnotation)") }
    let wayOut = "To go on without this volume: kubectl annotate pv \(kept.volume.name) \(Names.replaceAnnotation)=true"
    guard let failure = situation.failure(ofSuccessor: ordinal, to: kept) else {
      return pending(.volumeKept, kept.reference, because: "it is kept until Pod \(kept.pod) has the log. \(wayOut)")
    }
    if situation.volumeToTakeBack(ordinal)?.reference == kept.reference {
      guard kept.isReleased else { return pending(.volumeKept, kept.reference, because: "it is being taken back") }
      return Step(
        action: .patchVolume(kept.patchToTakeBack), object: kept.reference, reason: .volumeTakenBack,
        because: "the new Pod \(kept.pod) \(failure), and can return to this volume")
    }
    let wayBack =
      situation.suits(kept.volume, ordinal, bytes: situation.spec.storage.sizeBytes)
      ? "Bring the old node back" : "Set spec.storage back to this volume's class and size and bring the old node back"
    return Step(
      action: .refuse, object: kept.reference, reason: .successorFailed,
      because: "it is kept, because the new Pod \(kept.pod) \(failure). \(wayBack), or make room on "
        + "another and replace the server again. \(wayOut)", isFailure: true)
  }
}

extension Situation {
  func isVolumeKept(_ ordinal: Int) -> Bool { keptVolumes.contains { $0.reference == volumeReference(ordinal) } }

  /// Whether the scheduler has put a successor that nobody asked for closer to other voters than its predecessor was.
  /// A shared zone is better than a missing voter, so it counts only if the server can return to its volume.
  func isMisplaced(_ ordinal: Int) -> Bool {
    formerVolumes(ordinal).contains { kept in
      guard let home = kept.home, pod(ordinal)?.nodeName != nil else { return false }
      let domains = canReturn(ordinal, to: kept) ? Colocation.Domain.allCases : [.node]
      return isCrowded(ordinal, at: place(ordinal), comparedTo: home, in: domains)
    }
  }

  /// Whether a failed successor's claim is in the way of the volume that is being taken back.
  func yieldsToFormerVolume(_ ordinal: Int) -> Bool {
    volumeToTakeBack(ordinal)?.isReserved == true && volumeReference(ordinal) != nil
  }

  fileprivate func formerVolumes(_ ordinal: Int) -> [KeptVolume] {
    keptVolumes.filter { $0.pod == podName(ordinal) && $0.reference != volumeReference(ordinal) }
  }

  fileprivate func volumeToTakeBack(_ ordinal: Int) -> KeptVolume? {
    formerVolumes(ordinal).first { canReturn(ordinal, to: $0) && failure(ofSuccessor: ordinal, to: $0) != nil }
  }

  private func canReturn(_ ordinal: Int, to kept: KeptVolume) -> Bool {
    kept.clusterID != nil && kept.clusterID == recordedClusterID
      && suits(kept.volume, ordinal, bytes: spec.storage.sizeBytes) && !isVolumeKept(ordinal)
      && openNodes(for: ordinal, comparedTo: kept.home).contains { $0.reaches(kept.volume) }
  }

  /// Whether a server has its role and the log, and is to stay.
  func isEstablished(_ ordinal: Int) -> Bool {
    guard let member = cluster.member(podName(ordinal)), cluster.changeInFlight == nil else { return false }
    return member.role == wantedRole(ordinal) && hasSoundCopy(member) && whyReplaced(ordinal) == nil
      && !abandonedClusterIDs.contains(cluster.leader?.clusterID ?? "")
  }

  /// Why a successor does not come to vote, as a predicate.
  fileprivate func failure(ofSuccessor ordinal: Int, to kept: KeptVolume) -> String? {
    guard let pod = pod(ordinal), cluster.member(pod.name)?.role != .voter, claim(ordinal)?.isBeingDeleted == false
    else { return nil }
    if isMisplaced(ordinal) { return "was scheduled to the node or zone of another voter, where it does not join" }
    if lacksKubelet(pod) { return "has lost its node" }
    guard !pod.isReady, cluster.reports[pod.name] == nil, let since = pod.readinessChange ?? pod.unschedulableSince
    else {
      return nil
    }
    // A person who asked for a new volume would rather wait for an autoscaler than get the old one back.
    let patience = kept.home == nil ? Planner.schedulingTimeout : Self.returnGrace
    // A pod that was never scheduled may outlive its old claim.
    let start = max(since, claim(ordinal)?.creationSeconds ?? since)
    return observation.time - start >= patience ? "has not started within \(patience) s" : nil
  }
}
