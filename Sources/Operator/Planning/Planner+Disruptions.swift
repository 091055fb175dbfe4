import KubernetesClient

/// Steps that take something from the cluster for a while or change its membership. They run one at a time.
extension Planner {
  /// All such steps in their order, of which the first alone may be taken, and none while something that was begun is not
  /// done: a server that comes up, a change of members, a hand-over.
  func disruptions(_ situation: Situation, isTemplateSettled: Bool, canRepair: Bool = true) -> [Step] {
    guard situation.statefulSet != nil, !situation.spec.isHibernated else { return [] }
    let membership = membership(situation)
    // The try of a pod is given up unless the plan has its restart, also while the template is being changed for it.
    let isOpening = situation.rollout?.isOpening == true
    let repairs = canRepair || isOpening ? repairs(situation) + remounts(situation) : []
    let rolls = isTemplateSettled || isOpening ? rolls(situation) : []
    let replacement = isTemplateSettled ? replacement(situation) : []
    let newMembers = situation.oldLog == nil ? memberReplacements(situation) : []
    let goingOrComing = goingOrComing(situation)
    var blocker: String?
    var result: [Step] = []
    for step in leadership(situation) + newMembers + repairs + membership + replacement {
      let needsClaim = [.memberReplaced, .claimDeleted].contains(step.reason) && situation.isClaimTemplateBehind
      var step = heldBack(step, by: needsClaim ? "the claim template must match the other claims first" : nil)
      step = heldBack(step, by: settlingServer(disturbedBy: step, situation))
      var held = heldBack(step, by: blocker)
      // A restart waits for another restart; members may change while a new server's pod starts.
      if case .restart = step.action, let other = goingOrComing.leaving, !situation.isReturning(step.object.name) {
        held = heldBack(held, by: "one at a time: Pod \(other) first")
      }
      result.append(held)
      if blocksOthers(step) { blocker = blocker ?? "one at a time: \(step.title) first" }
    }
    for step in rolls {
      // A pod does not wait for itself: its template may be why it is not ready.
      let away = goingOrComing.all.first { name in
        name != step.object.name || situation.observation[.pod, name].map(situation.lacksKubelet) == true
      }
      let turn = away.map { "one at a time: Pod \($0) must be ready first" }
      result.append(heldBack(step, by: blocker ?? turn ?? situation.changeInProof(beside: step.object.name)))
      if blocksOthers(step) { blocker = blocker ?? "one at a time: \(step.title) first" }
    }
    return result.map { asTry($0, isTemplateSettled: isTemplateSettled, situation) }
  }

  /// Stopping another server would end a try. That is put off only while the try has an end in sight.
  private func settlingServer(disturbedBy step: Step, _ situation: Situation) -> String? {
    guard [.memberReplaced, .storageReplaced, .resizePending, .claimDeleted].contains(step.reason),
      case .proving(let current) = situation.rollout?.phase, let name = current.pod,
      situation.observation[.pod, name]?.isReady == true
    else { return nil }
    return "one at a time: Pod \(name) must prove the change first"
  }

  func heldBack(_ step: Step, by blocker: String?) -> Step {
    guard let blocker, !step.isWaiting, !step.isRefused else { return step }
    var step = step
    step.heldBackBy = step.heldBackBy ?? blocker
    return step
  }

  private func blocksOthers(_ step: Step) -> Bool {
    switch step.reason {
    // A member that is nobody's business holds up nothing.
    case .unknownMember, .replacementRefused, .restartBlocked: false
    // A replacement may be waiting for one of the later steps.
    case .memberReplaced, .volumeKept, .resizePending: step.heldBackBy == nil
    default: true
    }
  }

  /// The first pod that is on its way out, and all that are not ready for whatever reason.
  ///
  /// A pod of an older template whose server serves is neither, though something that runs beside it fails: a better template is what repairs
  /// that.
  private func goingOrComing(_ situation: Situation) -> (leaving: String?, all: [String]) {
    let pods = situation.ordinals.map { ($0, situation.pod($0)) }
    let leaving = pods.compactMap(\.1).first { $0.isBeingDeleted && !situation.lacksKubelet($0) }?.name
    let all = pods.filter { ordinal, pod in
      // A new reader may be repelled by the very voters that the roll gives a narrower anti-affinity.
      let isNewReader = !situation.voting.contains(ordinal) && situation.hasLeftCluster(ordinal)
      if isNewReader, pod?.unschedulableSince != nil { return false }
      guard let pod, !pod.isReady else { return pod == nil }
      return pod.isBeingDeleted || staleness(pod, situation) == nil || !Self.isServerReady(pod)
        || situation.lacksKubelet(pod)
    }.map { situation.podName($0.0) }
    return (leaving, all)
  }
}
