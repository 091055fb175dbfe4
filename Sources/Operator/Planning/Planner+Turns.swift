import KubernetesClient

/// Changes of the pods' template that no person has asked for: see `RolloutTurns`.
extension Planner {
  func rolloutWish(_ assessment: Assessment) -> RolloutTurns.Wish {
    let observation = assessment.observation
    let situation = assessment.valid?.situation
    if let failure = situation?.rollout?.failure { return RolloutTurns.Wish(isUnderWay: failure.haltsOthers == true) }
    let change = situation.flatMap(templateChange)
    let turn = observation.statefulSet?.annotations[Names.rolloutAnnotation]
    let isRolling = situation?.rollout.map { turn == $0.wanted.applied } ?? observation.isRollingInTurn
    // Readers are outside the StatefulSet, and are restarted first.
    let servers = max(Int(observation.statefulSet?.spec["replicas"]?.integer ?? 0), situation?.spec.servers ?? 0)
    let isSettling = situation?.rollout?.currentTry?.since != nil || situation?.unsettledPods.isEmpty == false
    return RolloutTurns.Wish(
      change: change, isUnderWay: change == nil && isRolling,
      isIdle: !isSettling && (0..<servers).allSatisfy { observation.pod($0)?.isReady == true })
  }

  /// The template whose rollout has yet to begin; nil: there is none, or no server runs that would be restarted for it.
  private func templateChange(_ situation: Situation) -> TemplateChange? {
    guard let statefulSet = situation.statefulSet, !statefulSet.isBeingDeleted, !situation.observation.pods.isEmpty,
      !situation.spec.isHibernated, !situation.isSpecGuessed, situation.oldLog == nil,
      situation.currentReplicas ?? 0 > 0,
      let template = (situation.rollout?.wanted ?? situation.builder.wantedTemplate).applied
    else { return nil }
    let begun = [Names.appliedAnnotation, Names.rolloutAnnotation].map { statefulSet.annotations[$0] }
    guard !begun.contains(template), situation.observation.status.rollout?.template != template else { return nil }
    return TemplateChange(
      template: template, isSpecNew: isAsked(situation, statefulSet), isRecovery: situation.hasServerDownForLong)
  }

  /// Whether a person has changed something since all was done, or the last pass has left such a change to do.
  private func isAsked(_ situation: Situation, _ statefulSet: KubernetesObject) -> Bool {
    let resource = situation.observation.resource
    let template = situation.rollout?.fallback.stored.template ?? statefulSet.spec["template"]
    let token = template?[path: "metadata", "annotations", Names.restartAnnotation]?.string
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
  fileprivate var hasServerDownForLong: Bool {
    observation.status.ready?.hasReason(.podRefused) == true
      || wanted.compactMap(pod).contains { $0.readinessChange != nil && isDownForLong($0) }
  }
}

extension Observation {
  /// Whether servers are still to come back from a change that had its turn.
  fileprivate var isRollingInTurn: Bool {
    guard let statefulSet, let turn = statefulSet.annotations[Names.rolloutAnnotation],
      turn == statefulSet.annotations[Names.appliedAnnotation]
    else { return false }
    let revision = statefulSet.status["updateRevision"]?.string
    guard statefulSet.isSeenByController else { return true }
    return (0..<Int(statefulSet.spec["replicas"]?.integer ?? 0)).contains { ordinal in
      guard let pod = self.pod(ordinal) else { return true }
      return !pod.isReady || pod.labels[Names.revisionLabel] != revision
    }
  }
}
