import KubernetesClient
import ProgLogClient

/// The StatefulSet: its template, and how many pods it has.
extension Planner {
  /// The step that makes the StatefulSet what it should be.
  func statefulSet(_ situation: Situation, desired: DesiredObject? = nil) -> [Step] {
    let (count, reason, because) = replicas(situation)
    let desired = desired ?? situation.builder.statefulSet(existing: situation.statefulSet, replicas: count)
    guard var step = apply(desired, situation.observation) else { return [] }
    if let current = situation.currentReplicas, current != count, case .change = step.action {
      step.reason = reason
      step.because = because
    }
    if [.specChanged, .outdated, .drifted].contains(step.reason) {
      if situation.builder.inputs.isInTurn {
        step.reason = .operatorChanged
        step.because = Self.operatorChanged
      } else if let rollout = situation.rollout {
        explain(&step, by: rollout)
      } else if step.reason == .outdated, situation.observation.status.rollout?.template != nil {
        step.reason = .tryingChange
        step.because = "all servers have proved the change"
      }
    }
    if let pod = strangersPod(below: count, situation) {
      // The StatefulSet controller would fail to make its own of that name, and try again ever more rarely.
      step.heldBackBy = "Pod \(pod), which belongs to an earlier StatefulSet, must be gone first"
    } else if (situation.currentReplicas ?? 0) < count, let claim = unusableClaim(below: count, situation) {
      // A pod that is made while its claim is going never gets another one: the StatefulSet controller makes claims only
      // along with pods (cloudnative-pg#10985).
      step.heldBackBy = "PersistentVolumeClaim \(claim), which is being deleted, must be gone first"
    } else if situation.currentReplicas ?? 0 == 0, count > 0, let service = situation.serviceToClose {
      step.heldBackBy = "Service \(service) must lose its outside address first"
    }
    return [step]
  }

  /// How many pods there should be now, and why.
  ///
  /// Up at once, for a server that is no member yet costs nothing. Down one by one, and only below a server that the cluster
  /// has let go: with parallel pods a larger step would take servers that still vote (redpanda-operator#1906).
  func replicas(_ situation: Situation) -> (count: Int, reason: Step.Reason, because: String) {
    let spec = situation.spec
    let least = situation.leastReplicas
    guard !spec.isHibernated else { return (0, .hibernating, "spec.hibernated is true") }
    guard let current = situation.currentReplicas else {
      return (least, .missing, "it does not exist")
    }
    if current == 0 { return (least, .waking, "spec.hibernated is false") }
    if current < least {
      // New pods would get the template that is meant for the try of one server.
      if situation.rollout?.isOpening == true { return (current, .specChanged, "") }
      // The StatefulSet is about to be made anew, with larger claims and all its pods.
      let haveMembersPods = (current..<max(current, situation.memberCeiling)).allSatisfy {
        situation.pod($0)?.isInReaderSet == true
      }
      if situation.isClaimTemplateBehind, haveMembersPods { return (current, .specChanged, "") }
      // A step that was held back instead would hold up repairs and changes of the template too.
      if (current..<least).contains(where: { situation.builder.awaitsCertificate($0, situation.observation) }) {
        return (current, .specChanged, "")
      }
      let because =
        least > spec.replicas
        ? "\(situation.podName(least - 1)) is still a member of the cluster" : spec.sizeClause
      return (least, .scalingUp, because)
    }
    if current > least, situation.pod(current - 1)?.isInReaderSet == true {
      return (current - 1, .scalingDown, "\(situation.podName(current - 1)) runs on as a reader")
    }
    guard current > max(least, spec.servers), situation.hasLeftCluster(current - 1) else {
      return (current, .specChanged, "")
    }
    return (current - 1, .scalingDown, "\(spec.sizeClause) and the server has left the cluster")
  }
}
