import KubernetesClient

extension Situation {
  /// Explains a pod that cannot get at its volume although its node is not known to have failed.
  ///
  /// These signs do not prove that the records are gone, so `spec.replaceAfter` does not act on them.
  func strandedPod(_ ordinal: Int) -> Step? {
    guard let pod = pod(ordinal), !pod.isReady, !pod.isBeingDeleted, let claim = claim(ordinal), !claim.isBeingDeleted,
      let (reason, sign) = signOfLostVolume(ordinal, pod, claim)
    else { return nil }
    let remedy = spec.replicas > 1 ? "replace the server: \(replaceCommand(ordinal))" : "restore a backup"
    return Step(
      action: .refuse, object: reference(pod: ordinal), reason: reason,
      because: "\(sign). If the volume is gone for good, \(remedy)", isFailure: true)
  }

  private func signOfLostVolume(
    _ ordinal: Int, _ pod: KubernetesObject, _ claim: KubernetesObject
  ) -> (Step.Reason, String)? {
    if claim.status["phase"] == "Lost" { return (.volumeLost, "its claim \(claim.name) has lost its volume") }
    guard let node = nodeName(ordinal), let since = pod.unschedulableSince ?? pod.readinessChange,
      observation.time - since >= Planner.schedulingTimeout
    else { return nil }
    if pod.isWaitingForMounts {
      let sign =
        "node \(node) has not created its containers: 'kubectl describe pod \(pod.name)' shows whether a mount fails"
      return (.podNotReady, sign)
    }
    // Without the permission to read nodes, the scheduler's message is all that is known about them.
    guard observation.nodes[node] == nil, pod.unschedulableSince != nil,
      let message = pod.condition("PodScheduled")?["message"]?.string, !message.contains("Insufficient"),
      ["volume node affinity", "PersistentVolume's node affinity", "\"\(node)\""].contains(where: message.contains)
    else { return nil }
    return (.nodeLost, "its node \(node), which the operator may not read, seems to be deleted or drained (\(message))")
  }
}

extension KubernetesObject {
  /// A kubelet mounts the volumes before it creates any container, and reports a failure only in events.
  fileprivate var isWaitingForMounts: Bool {
    let containers = ["initContainerStatuses", "containerStatuses"].flatMap { status[$0]?.array ?? [] }
    let reasons = containers.map { $0[path: "state", "waiting", "reason"]?.string ?? "" }
    return !reasons.isEmpty && reasons.allSatisfy(["ContainerCreating", "PodInitializing"].contains)
  }
}
