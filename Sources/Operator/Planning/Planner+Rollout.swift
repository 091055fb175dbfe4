import KubernetesClient

/// Changes of the pods' template that no person has asked for: see `RolloutTurns`.
extension Planner {
  func rolloutWish(_ assessment: Assessment) -> RolloutTurns.Wish {
    let observation = assessment.observation
    if let failure = assessment.valid?.situation.failedChange {
      return RolloutTurns.Wish(isUnderWay: failure.haltsOthers == true)
    }
    let change = assessment.valid.flatMap { templateChange($0.situation) }
    // Readers are outside the StatefulSet, and are restarted first.
    let servers = max(
      Int(observation.statefulSet?.spec["replicas"]?.integer ?? 0), assessment.valid?.situation.spec.servers ?? 0)
    return RolloutTurns.Wish(
      change: change, isUnderWay: change == nil && observation.isRollingInTurn,
      isIdle: (0..<servers).allSatisfy { observation.pod($0)?.isReady == true })
  }

  /// The template that is still to be applied; nil: it is, or no server runs that would be restarted for it.
  private func templateChange(_ situation: Situation) -> TemplateChange? {
    guard let statefulSet = situation.statefulSet, !statefulSet.isBeingDeleted, !situation.observation.pods.isEmpty,
      !situation.spec.isHibernated, let replicas = situation.currentReplicas, replicas > 0
    else { return nil }
    let desired = situation.builder.statefulSet(existing: statefulSet, replicas: replicas).object
    let annotation = Names.appliedAnnotation
    guard let template = desired.annotations[annotation], template != statefulSet.annotations[annotation] else {
      return nil
    }
    return TemplateChange(
      template: template, isSpecNew: isAsked(situation, statefulSet), isRecovery: situation.isDownForLong)
  }

  /// Whether a person has changed something since all was done, or the last pass has left such a change to do.
  private func isAsked(_ situation: Situation, _ statefulSet: KubernetesObject) -> Bool {
    let resource = situation.observation.resource
    let token = statefulSet.spec[path: "template", "metadata", "annotations", Names.restartAnnotation]?.string
    let isLeft = (situation.observation.status.plan ?? []).contains { step in
      step.step == "change \(ObjectReference(type: .statefulSet, name: statefulSet.name))"
        && !step.hasReason(.operatorChanged)
    }
    return isLeft || token != situation.builder.inputs.restartToken
      || situation.observation.status.observedGeneration != resource.generation
  }

  /// The step that waits for other logs' rollouts, if any. It is reported beside the steps that go ahead.
  func waitingForTurn(_ situation: Situation) -> [Step] {
    guard case .waiting(let obstacle) = situation.observation.turn, let statefulSet = situation.statefulSet else {
      return []
    }
    let desired = situation.builder.statefulSet(existing: statefulSet, replicas: situation.currentReplicas ?? 0)
    return [
      Step(
        action: .change(desired), object: desired.reference, reason: .operatorChanged, because: Self.operatorChanged,
        heldBackBy: obstacle)
    ]
  }

  static let operatorChanged = "the operator's default logd image or pod template has changed"
}

extension Situation {
  /// Whether a server has been down for longer than its pod takes to come up, or cannot be made.
  fileprivate var isDownForLong: Bool {
    if observation.status.ready?.hasReason(.podRefused) == true { return true }
    return wanted.compactMap(pod).contains { pod in
      guard !pod.isReady, let time = pod.readinessChange else { return false }
      return observation.time - time >= Self.returnGrace
    }
  }
}

extension Observation {
  /// Whether servers are still to come back from a change that had its turn.
  fileprivate var isRollingInTurn: Bool {
    guard let statefulSet, let turn = statefulSet.annotations[Names.rolloutAnnotation],
      turn == statefulSet.annotations[Names.appliedAnnotation]
    else { return false }
    let revision = statefulSet.status["updateRevision"]?.string
    guard (statefulSet.status["observedGeneration"]?.integer ?? 0) >= statefulSet.generation else { return true }
    return (0..<Int(statefulSet.spec["replicas"]?.integer ?? 0)).contains { ordinal in
      guard let pod = self.pod(ordinal) else { return true }
      return !pod.isReady || pod.labels[Names.revisionLabel] != revision
    }
  }
}
