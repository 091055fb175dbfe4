import KubernetesClient
import ProgLogClient

/// The steps and the status that follow from a `Rollout`.
extension Planner {
  /// Reports the try and its deadline, or a change that is not tried again until somebody asks for it.
  func rolloutReport(_ situation: Situation) -> [Step] {
    func text(_ time: Int64) -> String { OperatorClock { time }.text() }
    switch situation.rollout?.phase {
    case .opening(let current), .proving(let current):
      // A server whose node is lost has no deadline, and a step of its own.
      guard let name = current.pod, let since = current.since?.seconds,
        situation.observation[.pod, name].map(situation.lacksKubelet) != true
      else { return [] }
      let ready = situation.observation[.pod, name].flatMap { $0.isReady ? $0 : nil }
      let demand =
        ready.map { "stay ready until \(text(situation.settlingEnd(of: $0)))" }
        ?? "be ready by \(text(since + situation.spec.rolloutDeadline))"
      let because = "it is trying the change, which is taken back unless it can \(demand)"
      return [pending(.tryingChange, situation.reference(pod: name), because: because)]
    case .failing(let failure):
      return [pending(.tryingChange, progLog(situation), because: "the change has failed: \(failure.message ?? "")")]
    case .takenBack(let failure):
      let resource = situation.observation.resource
      return [
        refuse(
          .changeTakenBack, progLog(situation),
          because: "the change of the pods is taken back, because \(failure.message ?? "it failed"). Correct the spec, "
            + "or try again with: kubectl -n \(resource.namespace) annotate --overwrite plog \(resource.name) "
            + "\(Names.restartAnnotation)=$(date +%s)")
      ]
    default: return []
    }
  }

  /// Explains a change of the StatefulSet that the rollout causes.
  func explain(_ step: inout Step, by rollout: Rollout) {
    let because: String
    switch rollout.phase {
    case .takenBack(let failure), .failing(let failure):
      step.reason = .changeTakenBack
      step.because = failure.message ?? "the change has failed"
      return
    case .opening(let current): because = "Pod \(current.pod ?? "") is to try the new template"
    case .between, .proving: because = "lost pods are to return as they were until all servers have proved the change"
    case .waiting, .irreversible: return
    }
    step.reason = .tryingChange
    step.because = because
  }

  /// Makes the restart of a pod its try of the change, and holds it back until its next pod would get the new template.
  func asTry(_ step: Step, isTemplateSettled: Bool, _ situation: Situation) -> Step {
    guard step.isExecutable, step.stopsPod, let rollout = situation.rollout, rollout.isAdvancing,
      let pod = situation.observation[.pod, step.object.name]
    else { return step }
    let isOnlyForChange = step.reason == .templateChanged || step.reason == .notReady && !situation.isStuck(pod)
    // A template that the API server refuses must not keep a pod from coming back with the former one.
    let isRefused = situation.observation.refusals.keys.contains { $0.desired?.type == .statefulSet }
    if rollout.isOpening, isRefused, !isOnlyForChange { return step }
    var step = step
    guard situation.mayTryChange(pod) else {
      guard rollout.isOpening || isOnlyForChange else { return step }
      step.heldBackBy = situation.changeInProof(beside: pod.name) ?? "all other servers must be up"
      return step
    }
    step.triesChange = true
    if !rollout.isOpening || rollout.currentTry?.stopped != pod.uid {
      step.heldBackBy = "its try must be recorded in status.rollout first"
    } else if !isTemplateSettled || situation.statefulSet?.isSeenByController != true {
      step.heldBackBy = "the StatefulSet must have the new template first"
    } else if newPlaceholder(situation) != nil {
      step.heldBackBy = "a placeholder pod must keep its node first"
    }
    return step
  }

  /// `status.rollout`.
  func describeRollout(_ situation: Situation, _ steps: [Step], in status: inout LogStatus) {
    guard let rollout = situation.rollout else { return status.rollout = nil }
    var described = StatusObject<LogSchema.Rollout>()
    described.fallback = rollout.fallback.digest
    described.formerSpec = rollout.formerSpec
    if rollout.omitsPlaceholders { described.omitsPlaceholders = true }
    // A change of the operator's own has begun only when the StatefulSet has a record of its turn.
    let hasTurn = situation.statefulSet?.annotations[Names.rolloutAnnotation] == rollout.wanted.applied
    if rollout.isAdvancing, hasTurn || !situation.builder.inputs.isInTurn {
      described.template = rollout.wanted.applied
    }
    switch rollout.phase {
    case .failing(let failure), .takenBack(let failure): described.failure = failure
    // A try whose pod is still there lasts only as long as the plan is about to stop that pod.
    default: described.awaited = rollout.currentTry.flatMap { $0.since == nil ? nil : $0 }
    }
    if let pod = steps.first(where: \.triesChange).flatMap({ situation.observation[.pod, $0.object.name] }) {
      described.awaited = rollout.newTry(of: pod.name, stopping: pod.uid, situation)
    }
    status.rollout = described
  }
}

extension Situation {
  /// Whether a pod may get the change when it is stopped. The log must not depend on it meanwhile.
  func mayTryChange(_ pod: KubernetesObject) -> Bool {
    guard let rollout, rollout.isAdvancing, rollout.concerns(pod), ordinal(of: pod.name).map(wanted.contains) == true
    else { return false }
    if case .failing = rollout.phase { return false }
    // Any other voter that is about to get a pod would get the new template too.
    let others = (0..<(currentReplicas ?? 0)).filter { podName($0) != pod.name }.map(self.pod)
    guard others.allSatisfy({ $0.map { !$0.isBeingDeleted || lacksKubelet($0) } ?? false }) else { return false }
    if let trying = rollout.currentTry?.pod, trying != pod.name {
      // Without a quorum no server becomes ready, and the former template may be what keeps the others down.
      return cluster.leader == nil && cluster.reports[trying] != nil && isDownForLong(pod)
    }
    if isDownForLong(pod) || cluster.keepsQuorum(without: [pod.name]) { return true }
    let isUp = pod.isReady || cluster.reports[pod.name] != nil
    return (cluster.members.isEmpty ? spec.replicas : cluster.voters.count) == 1
      && (isUp || !rollout.hasFormerTemplate(pod))
  }

  /// Why no other server may be stopped for a change yet. Servers settle also where there is no way back.
  func changeInProof(beside name: String) -> String? {
    if let trying = rollout?.currentTry?.pod, trying != name {
      return "one at a time: Pod \(trying) must prove the change first"
    }
    return unsettledPods.first { $0.name != name }.map {
      "one at a time: Pod \($0.name) must stay ready for spec.rolloutSettlingTime first"
    }
  }

  /// The ready pods with a template that they have not proved yet.
  var unsettledPods: [KubernetesObject] {
    wanted.compactMap(pod).filter { pod in
      guard pod.isReady, !isSettled(pod) else { return false }
      guard let rollout, rollout.phase != .irreversible else { return !hasOtherRevision(pod) }
      return rollout.isAdvancing && !rollout.hasFormerTemplate(pod)
    }
  }

  /// Whether a pod has been down for longer than pods take to come up.
  func isDownForLong(_ pod: KubernetesObject) -> Bool {
    !pod.isReady && pod.readinessChange.map { observation.time - $0 >= Self.returnGrace } ?? true
  }

  /// Whether a pod is down with a change, and gets its former template back unless it comes up.
  func canGetFormerTemplate(_ pod: KubernetesObject) -> Bool {
    guard let rollout, rollout.phase != .irreversible, !pod.isReady, !lacksKubelet(pod) else { return false }
    return !rollout.hasFormerTemplate(pod) && ordinal(of: pod.name).flatMap(obstacle(toRestarting:)) == nil
  }
}

extension ProgLogSpec {
  /// Returns this spec with the former values of all that must match the pods.
  func takenBack(to former: ProgLogSpec) -> ProgLogSpec {
    var spec = self
    spec.hasSchemaRegistry = former.hasSchemaRegistry
    spec.serviceAccount = former.serviceAccount
    spec.archive = former.archive
    spec.externalKafka.certificateSecret = former.externalKafka.certificateSecret
    // One that was removed stays closed.
    spec.kafka.listeners = kafka.listeners.compactMap { listener in
      former.kafka.listeners.first { $0.name == listener.name }.map(listener.takenBack)
    }
    return spec
  }
}

extension ProgLogSpec.Listener {
  /// Nobody may reach it whom neither spec lets in. So if both its security and its reach have changed, it keeps the new
  /// security, which no pod has, and stays closed.
  fileprivate func takenBack(to former: Self) -> Self {
    var listener = self
    if oneAddress != former.oneAddress { listener.nodePort = former.nodePort }
    listener.oneAddress = former.oneAddress
    listener.certificate = former.certificate
    var reopened = listener
    reopened.port = former.port
    reopened.usesTLS = former.usesTLS
    reopened.authentication = former.authentication
    return reopened == former ? former : listener
  }
}
