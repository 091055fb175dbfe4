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
      let growth = growth(of: claim, ordinal, isReplaced: replacement != nil, situation)
      // A volume that may not grow can still be replaced.
      if let growth, replacement == nil || situation.observation.refusals[growth.action] == nil { return growth }
      let mark = mark(for: claim, isReplaced: replacement != nil, situation)
      var desired: DesiredObject { builder.claim(of: claim, mark: mark) }
      let reference = ObjectReference(type: .persistentVolumeClaim, name: name)
      if mark != claim.replacementMark {
        return Step(
          action: .change(desired), object: reference, reason: .storageReplaced,
          because: replacement ?? "it no longer has to be replaced",
          heldBackBy: replacement == nil ? nil : replacementObstacle(situation))
      }
      if claim.annotations[Names.commonMetadataAnnotation] != builder.commonFingerprint {
        return Step(
          action: .change(desired), object: reference, reason: .specChanged, because: Step.otherCommonMetadata)
      }
      if Names.pruningProtection.keys.contains(where: { claim.annotations[$0] == nil }) {
        return Step(
          action: .change(desired), object: reference, reason: .specChanged, because: "Argo CD must not prune it")
      }
      let isOwned =
        claim.metadata["ownerReferences"]?.array?.contains { $0["uid"]?.string == builder.identity.uid } ?? false
      let policy = builder.spec.storage.whenDeleted
      // This comes last, because older versions of Kubernetes refuse it for good.
      guard isOwned != (policy == .delete) else { return withdrawal(of: claim, situation) }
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
    guard let statefulSet = situation.statefulSet, let template = situation.claimTemplate else { return [] }
    if let refusal = unchangeable(situation) { return [refusal] }
    guard let because = whyOutdated(template, situation) else {
      return refusedShrink(situation) + (isTemplateSettled ? neverBound(situation) : [])
    }
    let storage = situation.spec.storage
    var step = Step(
      action: .orphan(uid: statefulSet.uid), object: ObjectReference(type: .statefulSet, name: statefulSet.name),
      reason: .storageGrown, because: because)
    let isGrown = situation.ordinals.allSatisfy { ordinal in
      // One that is going is made anew as it should be.
      guard let claim = situation.claim(ordinal), !claim.isBeingDeleted, isBound(claim) else { return true }
      guard whyReplaced(claim, ordinal, situation) != nil else {
        // The template is the only record that a request is the operator's own.
        let isToBeLowered = withdrawal(of: claim, situation).map { situation.observation.refusals[$0.action] == nil }
        return claim.requestedBytes >= storage.sizeBytes && isToBeLowered != true
      }
      return claim.replacementMark == mark(for: claim, isReplaced: true, situation)
    }
    if !isGrown { step.heldBackBy = "the claims must ask for \(storage.size) or be marked for replacement first" }
    // A new StatefulSet would bring the pods' new template before its turn.
    if !isTemplateSettled || situation.builder.inputs.isTemplateKept {
      step.heldBackBy = "the StatefulSet must be up to date first"
    }
    return refusedShrink(situation) + [step]
  }

  private func whyOutdated(_ template: KubernetesObject, _ situation: Situation) -> String? {
    let sizes = situation.volumeSizes
    let says = "its claim template still says \(template.requestedSize ?? "")"
    if isOtherClass(template, situation.builder) {
      return "\(says) of class \(template.spec["storageClassName"]?.string ?? "default")"
    }
    if !template.stands(forBytes: sizes.newClaim) { return says }
    if template.askedAttributesClass != situation.builder.inputs.attributesClass, isNewClaimNear(situation) {
      return "its claim template has another VolumeAttributesClass than the volumes"
    }
    // The template is the record of a shrink that has to wait.
    guard sizes.shrink == nil, situation.recordedSpecBytes != situation.spec.storage.sizeBytes else { return nil }
    return "its claim template is from before spec.storage.size became \(situation.spec.storage.size)"
  }

  private func isNewClaimNear(_ situation: Situation) -> Bool {
    guard situation.keptVolumes.isEmpty,
      situation.spec.isHibernated || situation.currentReplicas ?? 0 >= situation.leastReplicas
    else { return true }
    return !situation.ordinals.allSatisfy { ordinal in
      situation.claim(ordinal).map { isBound($0) && !$0.isBeingDeleted } == true && !situation.mayLoseClaim(ordinal)
    }
  }

  /// The step that makes a claim ask for more. Without `growTo`, only the spec's size or a new server causes one.
  private func growth(of claim: KubernetesObject, _ ordinal: Int, isReplaced: Bool, _ situation: Situation) -> Step? {
    let storage = situation.spec.storage
    let sizes = situation.volumeSizes
    // A claim that somebody deleted with its pod is made again before the template can follow the other claims.
    let isTooSmallToJoin =
      situation.voting.contains(ordinal) && situation.cluster.member(situation.podName(ordinal))?.role == .learner
      && situation.measuredVolume(ordinal)?.isTight == true && storage.growTo == nil
    let least = isTooSmallToJoin ? sizes.newClaim : storage.sizeBytes
    let bytes = max(isReplaced ? 0 : least, sizes.automatic)
    guard bytes > claim.requestedBytes, isBound(claim), !forbidsGrowth(claim, situation) else { return nil }
    let size = situation.builder.sizeText(bytes)
    let asked = claim.requestedSize ?? ""
    let desired = situation.builder.claim(of: claim, mark: claim.replacementMark, requesting: bytes)
    var step = Step(
      action: .change(desired),
      object: ObjectReference(type: .persistentVolumeClaim, name: claim.name), reason: .storageGrown,
      because:
        "\(bytes == storage.sizeBytes ? "spec.storage.size" : "the volumes' size") is \(size) but it asks for \(asked)")
    if case .due = sizes.growth {
      step.reason = .volumeTight
      step.because = "the volumes run low on space, so it grows from \(asked) to \(size)"
    }
    return step
  }

  /// Why a member must keep a claim that has yet to grow. A quota that refuses the growth would refuse its successor too.
  func quotaObstacle(_ claim: KubernetesObject, _ ordinal: Int, _ situation: Situation) -> String? {
    guard isUsable(claim, situation.builder), !situation.hasLeftCluster(ordinal),
      whyReplaced(claim, ordinal, situation) == nil,
      let growth = growth(of: claim, ordinal, isReplaced: false, situation),
      situation.observation.refusals[growth.action]?.contains("exceeded quota") != false
    else { return nil }
    return "the namespace's quota must allow its claim the size of the next one"
  }

  /// The finding that says why `spec.storage.growTo` cannot help. No step waits for it.
  func growthObstacle(_ situation: Situation) -> Step? {
    guard let limit = situation.spec.storage.growTo else { return nil }
    let fixed = wantedClaims(situation).first { !$0.claim.isToBeReplaced && forbidsGrowth($0.claim, situation) }
    if let claim = fixed?.claim {
      return refuse(
        .storageImmutable, ObjectReference(type: .persistentVolumeClaim, name: claim.name),
        because: "spec.storage.growTo is set but \(Self.fixedClass)")
    }
    guard situation.volumeSizes.growth == .atLimit else { return nil }
    return refuse(
      .volumeAtLimit, progLog(situation),
      because: "the volumes run low on space, and have reached spec.storage.growTo (\(limit)): raise it, lower a "
        + "retention or delete a topic")
  }

  private static let fixedClass = "its storage class does not allow volumes to grow (allowVolumeExpansion)"
  private static let onlyCopy =
    "which cannot be changed, and no other server has the records: set it back, or set spec.replicas to 3, and each "
    + "server gets a new volume in turn"

  private func refusedShrink(_ situation: Situation) -> [Step] {
    guard let shrink = situation.volumeSizes.shrink else { return [] }
    let from = Quantity.text(bytes: shrink.from)
    let obstacle: String
    switch shrink.verdict {
    case .accepted, .undecided: return []
    case .onlyCopy: obstacle = "the volume was made for \(from), \(Self.onlyCopy)"
    case .tooSmall:
      obstacle =
        "the records would fill more than \(VolumeSizes.Shrink.fullestPercent) % of that, so the volumes are kept: "
        + "set it back to \(from), or delete records"
    }
    let because = "spec.storage.size is \(situation.spec.storage.size) but \(obstacle)"
    return [refuse(.storageImmutable, progLog(situation), because: because)]
  }

  /// A volume that cannot become what the spec asks for, as one that a class keeps from growing, or the only one that has the records.
  private func unchangeable(_ situation: Situation) -> Step? {
    let (builder, storage) = (situation.builder, situation.spec.storage)
    for claim in situation.ordinals.compactMap(situation.claim) where isUsable(claim, builder) && isBound(claim) {
      let reference = ObjectReference(type: .persistentVolumeClaim, name: claim.name)
      if !isOtherClass(claim, builder), claim.requestedBytes < storage.sizeBytes, forbidsGrowth(claim, situation) {
        return refuse(
          .storageImmutable, reference, because: "spec.storage.size is \(storage.size) but \(Self.fixedClass)")
      }
      if !canReplace(situation), let misfit = misfit(claim, builder) {
        return refuse(.storageImmutable, reference, because: "\(misfit), \(Self.onlyCopy)")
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
  func canReplace(_ situation: Situation) -> Bool { situation.spec.replicas >= 3 }

  func isOtherClass(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> Bool {
    builder.spec.storage.storageClassName.map { !claim.stands(forClass: $0) } ?? false
  }

  /// Why a claim can never be what the spec asks for, in a clause.
  private func misfit(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> String? {
    let storage = builder.spec.storage
    if let wanted = storage.storageClassName, isOtherClass(claim, builder) {
      return
        "spec.storage.storageClassName is \(wanted) but its class is \(claim.spec["storageClassName"]?.string ?? "none")"
    }
    guard builder.inputs.volumeSizes.isShrinking, claim.requestedBytes > storage.sizeBytes else { return nil }
    return "spec.storage.size is \(storage.size) but it has \(claim.requestedSize ?? "")"
  }

  /// Whether it differs from a new claim.
  func isMisfit(_ claim: KubernetesObject, _ builder: ObjectBuilder) -> Bool {
    isOtherClass(claim, builder) || !claim.stands(forBytes: builder.inputs.volumeSizes.newClaim)
      || claim.askedAttributesClass != builder.inputs.attributesClass
  }

  func whyReplaced(_ claim: KubernetesObject, _ ordinal: Int, _ situation: Situation) -> String? {
    guard canReplace(situation), situation.wanted.contains(ordinal), isBound(claim) else { return nil }
    // A shrink marks all claims before it changes the template. An unmarked one is then as small as admission allows.
    let isNew =
      !claim.isToBeReplaced
      && [claim, situation.claimTemplate].allSatisfy { $0?.originalBytes == situation.spec.storage.sizeBytes }
    return isNew && !isOtherClass(claim, situation.builder) ? nil : misfit(claim, situation.builder)
  }

  /// The value that `Names.replacedAnnotation` is to have. A shrink that has to pause keeps its marks.
  private func mark(for claim: KubernetesObject, isReplaced: Bool, _ situation: Situation) -> String? {
    guard let shrink = situation.volumeSizes.shrink else { return isReplaced ? "class" : nil }
    if isReplaced { return Quantity.text(bytes: shrink.from) }
    return shrink.verdict == .accepted ? nil : claim.replacementMark
  }

  /// Claims that nothing is on, and that are not what the spec asks for.
  private func neverBound(_ situation: Situation) -> [Step] {
    // A claim that is being restored is pending too, and may have outgrown the spec.
    let empty = wantedClaims(situation).map(\.claim).filter { claim in
      !isBound(claim) && ["volumeName", "dataSource", "dataSourceRef"].allSatisfy { claim.spec[$0] == .none }
    }
    return empty.filter { isMisfit($0, situation.builder) }.map { claim in
      delete(claim, because: "it never got a volume, and new claims have another size or class")
    }
  }

  /// Once new claims would be as the spec says, deletes the next one that is to be replaced. What then becomes of its server is the same as
  /// when somebody else has deleted it.
  func replacement(_ situation: Situation) -> [Step] {
    let cluster = situation.cluster
    guard !situation.spec.isHibernated, let template = situation.claimTemplate, !isMisfit(template, situation.builder)
    else { return [] }
    let marked = wantedClaims(situation).filter {
      $0.claim.isToBeReplaced && whyReplaced($0.claim, $0.ordinal, situation) != nil
    }
    let next = marked.first { situation.podName($0.ordinal) != cluster.leaderPod } ?? marked.first
    guard let (ordinal, claim) = next, let misfit = misfit(claim, situation.builder) else {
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
    } else if let keeping = keepVolume(ordinal, isAsked: true, situation) {
      return [keeping]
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
