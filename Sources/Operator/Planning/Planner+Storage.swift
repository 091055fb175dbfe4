import KubernetesClient
import ProgLogClient

/// The claims of the servers' volumes, which Kubernetes never changes or deletes by itself.
extension Planner {
  /// Makes the claims follow `spec.storage`: whose they are, by `retention.whenDeleted`, their size, and whether they are to be replaced.
  func claims(_ situation: Situation) -> [Step] {
    let builder = situation.builder
    return situation.ordinals.compactMap { ordinal in
      let name = Names.claim(builder.name, ordinal)
      guard let claim = situation.observation[.persistentVolumeClaim, name], isUsable(claim, builder) else {
        return nil
      }
      let replacement = whyReplaced(claim, ordinal, situation)
      var desired: DesiredObject { builder.claim(of: claim, isReplaced: replacement != nil) }
      let reference = ObjectReference(type: .persistentVolumeClaim, name: name)
      if (replacement != nil) != claim.isToBeReplaced {
        return Step(
          action: .change(desired), object: reference, reason: .storageReplaced,
          because: replacement ?? "it no longer has to be replaced",
          heldBackBy: replacement == nil ? nil : replacementObstacle(situation))
      }
      if replacement == nil, isBound(claim) || !isMisfit(claim, builder), let growth = growth(of: claim, builder) {
        guard !forbidsGrowth(claim, situation) else { return nil }
        var step = Step(action: .change(desired), object: reference, reason: .storageGrown, because: growth)
        if !isBound(claim) { step.heldBackBy = "it must be bound to a volume first" }
        return step
      }
      if claim.annotations[Names.commonMetadataAnnotation] != builder.commonFingerprint {
        return Step(
          action: .change(desired), object: reference, reason: .specChanged, because: Step.otherCommonMetadata)
      }
      let isOwned =
        claim.metadata["ownerReferences"]?.array?.contains { $0["uid"]?.string == builder.identity.uid } ?? false
      let policy = builder.spec.storage.whenDeleted
      guard isOwned != (policy == .delete) else { return nil }
      return Step(
        action: .change(desired), object: reference, reason: .retentionChanged,
        because: "spec.storage.retention.whenDeleted is \(policy.rawValue)")
    }
  }

  /// Claims of servers that are gone for good, by `retention.whenScaled`. A kept one is used again when the log grows, by
  /// a server that is added as if it were new (openbao-operator#341).
  func surplusClaims(_ situation: Situation) -> [Step] {
    guard situation.spec.storage.whenScaled == .delete, !situation.spec.isHibernated,
      let replicas = situation.currentReplicas
    else { return [] }
    return situation.observation.all(.persistentVolumeClaim).compactMap { claim in
      guard claim.name.hasPrefix("\(Names.dataVolume)-"), !claim.isBeingDeleted,
        claim.labels[Names.managedByLabel] == Names.fieldManager,
        let ordinal = situation.ordinal(of: String(claim.name.dropFirst(Names.dataVolume.utf8.count + 1))),
        ordinal >= max(replicas, situation.spec.servers), situation.hasLeftCluster(ordinal),
        situation.observation[.pod, situation.podName(ordinal)] == nil
      else { return nil }
      return Step(
        action: .delete(uid: claim.uid), object: ObjectReference(type: .persistentVolumeClaim, name: claim.name),
        reason: .scalingDown, because: "its server is gone and spec.storage.retention.whenScaled is Delete")
    }
  }

  /// Settings that a StatefulSet cannot change: a larger volume by making it anew around its pods, the others are refused.
  func storage(_ situation: Situation, isTemplateSettled: Bool) -> [Step] {
    guard let statefulSet = situation.statefulSet,
      let template = statefulSet.spec["volumeClaimTemplates"]?.array?.first
    else { return [] }
    let storage = situation.spec.storage
    let reference = ObjectReference(type: .statefulSet, name: statefulSet.name)
    // The default class may have been written in by the API server, which says nothing about the spec.
    let storageClass = template[path: "spec", "storageClassName"]?.string
    let size = template[path: "spec", "resources", "requests", "storage"]?.string ?? ""
    guard let wanted = Quantity(storage.size), let made = Quantity(size) else { return [] }
    let isOtherClass = storage.storageClassName.map { $0 != storageClass } ?? false
    if let claim = unchangeable(situation, isShrinking: wanted < made) { return [claim] }
    guard isOtherClass || wanted != made else { return isTemplateSettled ? neverBound(situation) : [] }
    var step = Step(
      action: .orphan(uid: statefulSet.uid), object: reference, reason: .storageGrown,
      because: "its claim template still says \(size)"
        + (isOtherClass ? " of class \(storageClass ?? "default")" : ""))
    let isGrown = situation.ordinals.allSatisfy { ordinal in
      let claim = situation.observation[.persistentVolumeClaim, Names.claim(situation.name, ordinal)]
      // One that is going is made anew as it should be.
      guard let claim, !claim.isBeingDeleted, !claim.isToBeReplaced, isBound(claim) else { return true }
      // A server that is to go, as one of a log that sleeps, gets no other volume.
      return growth(of: claim, situation.builder) == nil
        && (!situation.wanted.contains(ordinal)
          || misfit(claim, situation.builder, isShrinking: wanted < made) == nil)
    }
    if !isGrown { step.heldBackBy = "the claims must ask for \(storage.size) or be marked for replacement first" }
    if !isTemplateSettled { step.heldBackBy = "the StatefulSet must be up to date first" }
    return [step]
  }

  /// Why a claim must ask for more, in a clause.
  private func growth(of claim: KubernetesObject, _ builder: ObjectBuilder) -> String? {
    let size = claim.spec[path: "resources", "requests", "storage"]?.string ?? ""
    guard let wanted = Quantity(builder.spec.storage.size), let asked = Quantity(size), wanted > asked else {
      return nil
    }
    return "spec.storage.size is \(builder.spec.storage.size) but it asks for \(size)"
  }

  /// A volume that cannot become what the spec asks for, as one that a class keeps from growing, or the only one that has the records.
  private func unchangeable(_ situation: Situation, isShrinking: Bool) -> Step? {
    let (builder, storage) = (situation.builder, situation.spec.storage)
    for ordinal in builder.inputs.ordinals {
      let name = Names.claim(situation.name, ordinal)
      guard let claim = situation.observation[.persistentVolumeClaim, name], isUsable(claim, builder), isBound(claim)
      else {
        continue
      }
      let reference = ObjectReference(type: .persistentVolumeClaim, name: name)
      if !isOtherClass(claim, builder), growth(of: claim, builder) != nil, forbidsGrowth(claim, situation) {
        return refuse(
          .storageImmutable, reference,
          because: "spec.storage.size is \(storage.size) but its storage class does not allow volumes to grow "
            + "(allowVolumeExpansion)")
      }
      if !canReplace(situation), let misfit = misfit(claim, builder, isShrinking: isShrinking) {
        return refuse(
          .storageImmutable, reference,
          because:
            "\(misfit), which cannot be changed, and no other server has the records: set it back, or set "
            + "spec.replicas to 3, and each server gets a new volume in turn")
      }
    }
    return nil
  }

  /// Only what the class says: where the operator may not read it, the API server answers.
  private func forbidsGrowth(_ claim: KubernetesObject, _ situation: Situation) -> Bool {
    guard let name = claim.spec["storageClassName"]?.string,
      let storageClass = situation.observation[.storageClass, name]
    else { return false }
    return storageClass.content["allowVolumeExpansion"]?.bool != true
  }

  /// Kubernetes lets no other claim grow.
  func isBound(_ claim: KubernetesObject) -> Bool {
    claim.status["phase"].map { $0.string == "Bound" } ?? true
  }

  private func isUsable(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> Bool {
    !claim.isBeingDeleted && predecessor(of: claim, builder.identity) == nil
  }

  /// A pod that has a name which a new StatefulSet needs, and is not ours.
  func strangersPod(below count: Int, _ situation: Situation) -> String? {
    guard situation.statefulSet == nil else { return nil }
    return (0..<count).first { situation.pod($0) == nil && situation.observation[.pod, situation.podName($0)] != nil }
      .map(situation.podName)
  }

  func unusableClaim(below count: Int, _ situation: Situation) -> String? {
    // A pod that is there has its claim; a StatefulSet that is made anew around it makes neither.
    let missing = ((situation.currentReplicas ?? 0)..<count).filter { situation.pod($0) == nil }
    return missing.map { Names.claim(situation.name, $0) }.first { name in
      situation.observation[.persistentVolumeClaim, name].map { !isUsable($0, situation.builder) } ?? false
    }
  }
}

// MARK: - Volumes that are replaced

/// Replaces volumes that cannot be changed to match the spec: with three servers or more, each in turn gets a new one
/// and rejoins as a learner.
extension Planner {
  private func canReplace(_ situation: Situation) -> Bool { situation.spec.replicas >= 3 }

  func isOtherClass(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> Bool {
    builder.spec.storage.storageClassName.map { $0 != claim.spec["storageClassName"]?.string } ?? false
  }

  /// Why a claim can never be what the spec asks for, in a clause.
  /// - Parameter isShrinking: whether a larger volume is one too many. One that was kept from an earlier log may be larger than asked.
  private func misfit(_ claim: KubernetesObject, _ builder: ObjectBuilder, isShrinking: Bool) -> String? {
    let storage = builder.spec.storage
    if let wanted = storage.storageClassName, isOtherClass(claim, builder) {
      return
        "spec.storage.storageClassName is \(wanted) but its class is \(claim.spec["storageClassName"]?.string ?? "none")"
    }
    let size = claim.spec[path: "resources", "requests", "storage"]?.string ?? ""
    guard isShrinking, let wanted = Quantity(storage.size), let asked = Quantity(size), asked > wanted else {
      return nil
    }
    return "spec.storage.size is \(storage.size) but it has \(size)"
  }

  /// Whether it differs from the spec in any way.
  func isMisfit(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> Bool {
    misfit(claim, builder, isShrinking: true) != nil || growth(of: claim, builder) != nil
  }

  func whyReplaced(_ claim: KubernetesObject, _ ordinal: Int, _ situation: Situation) -> String? {
    guard canReplace(situation), situation.wanted.contains(ordinal), isBound(claim) else { return nil }
    let template = situation.statefulSet?.spec["volumeClaimTemplates"]?.array?.first
    let made = template?[path: "spec", "resources", "requests", "storage"]?.string.flatMap { Quantity($0) }
    let isShrinking = Quantity(situation.spec.storage.size).flatMap { wanted in made.map { $0 > wanted } } ?? false
    return misfit(claim, situation.builder, isShrinking: isShrinking || claim.isToBeReplaced)
  }

  /// Claims that nothing is on, and that are not what the spec asks for.
  private func neverBound(_ situation: Situation) -> [Step] {
    wantedClaims(situation).filter { !isBound($0.claim) && isMisfit($0.claim, situation.builder) }.map { _, claim in
      delete(claim, because: "it never got a volume, and it does not match spec.storage")
    }
  }

  /// Once new claims would be as the spec says, deletes the next one that is to be replaced. What then becomes of its server is the same as
  /// when somebody else has deleted it.
  func replacement(_ situation: Situation) -> [Step] {
    let (storage, cluster) = (situation.spec.storage, situation.cluster)
    let template = situation.statefulSet?.spec["volumeClaimTemplates"]?.array?.first?["spec"]
    let size = template?[path: "resources", "requests", "storage"]?.string ?? ""
    guard !situation.spec.isHibernated, Quantity(size) == Quantity(storage.size),
      storage.storageClassName.map({ $0 == template?["storageClassName"]?.string }) ?? true
    else { return [] }
    let marked = wantedClaims(situation).filter(\.claim.isToBeReplaced)
    let next = marked.first { situation.podName($0.ordinal) != cluster.leaderPod } ?? marked.first
    // One that is as it should be after all is about to lose its mark.
    guard let (ordinal, claim) = next, let misfit = misfit(claim, situation.builder, isShrinking: true) else {
      return []
    }
    if situation.outage(ordinal) == nil, let obstacle = situation.obstacle(toReturning: ordinal, withVolume: false) {
      return [
        refuse(.restartBlocked, situation.reference(pod: ordinal), because: "it keeps its volume, because \(obstacle)")
      ]
    }
    var step = delete(claim, because: misfit)
    let away = situation.wanted.first { ordinal in
      cluster.member(situation.podName(ordinal))?.role != situation.wantedRole(ordinal)
        || situation.pod(ordinal)?.isReady != true
        || situation.deletedClaim(ordinal) != nil
    }
    if let obstacle = replacementObstacle(situation) {
      step.heldBackBy = obstacle
    } else if let away {
      step.heldBackBy = "one at a time: Pod \(situation.podName(away)) must be back as a voter first"
    } else if !cluster.keepsQuorum(without: [situation.podName(ordinal)]) {
      step.heldBackBy = "a quorum of the other voters must be caught up"
    }
    return [step]
  }

  func wantedClaims(_ situation: Situation) -> [(ordinal: Int, claim: KubernetesObject)] {
    situation.wanted.compactMap { ordinal in
      let claim = situation.observation[.persistentVolumeClaim, Names.claim(situation.name, ordinal)]
      return claim.flatMap { isUsable($0, situation.builder) ? (ordinal, $0) : nil }
    }
  }

  private func delete(_ claim: KubernetesObject, because: String) -> Step {
    Step(
      action: .delete(uid: claim.uid), object: ObjectReference(type: .persistentVolumeClaim, name: claim.name),
      reason: .storageReplaced, because: because)
  }
}

extension KubernetesObject {
  /// Whether this claim's server is to get a new claim.
  var isToBeReplaced: Bool { annotations[Names.replacedAnnotation] != nil }
}
