import KubernetesClient

/// The reason why a server cannot serve on the node that has its volume.
struct NodeOutage: Hashable {
  enum Kind {
    case notReady
    case deleted
    /// The node is cordoned, and no other can take the pod.
    case drained
  }

  var node: String
  var kind: Kind
  /// In seconds since 1970.
  var since: Int64

  var clause: String {
    switch kind {
    case .notReady: "its node \(node) has not been ready since \(OperatorClock { [since] in since }.text())"
    case .deleted: "its node \(node) was deleted"
    case .drained: "its node \(node) is cordoned, and no other node takes the pod with its volume"
    }
  }
}

extension Situation {
  /// A StatefulSet creates a pod within this time of its claim. In seconds.
  private static let creationGap: Int64 = 5

  func claim(_ ordinal: Int) -> KubernetesObject? { observation[.persistentVolumeClaim, Names.claim(name, ordinal)] }

  /// The node of a server's pod. While the pod has none, it is the last one, because the volume may be there.
  func nodeName(_ ordinal: Int) -> String? { pod(ordinal)?.nodeName ?? lastPlace(ordinal)?.node }

  /// Only recent versions of Kubernetes copy the label from the node to the pod.
  func zone(_ ordinal: Int) -> String? {
    let node = nodeName(ordinal).flatMap { observation.nodes[$0] }
    let last = pod(ordinal)?.nodeName == nil || node?.health == .deleted ? lastPlace(ordinal)?.zone : nil
    return (pod(ordinal)?.labels[Names.zoneLabel] ?? node?.zone ?? last).flatMap { $0.isEmpty ? nil : $0 }
  }

  private func lastPlace(_ ordinal: Int) -> StatusObject<LogSchema.Member>? {
    guard let claim = claim(ordinal), !claim.isBeingDeleted, claim.status["phase"] != "Pending" else { return .none }
    return observation.status.member(podName(ordinal))
  }

  func outage(_ ordinal: Int) -> NodeOutage? {
    guard let pod = pod(ordinal), !pod.isReady, let name = nodeName(ordinal) else { return nil }
    let isScheduled = pod.nodeName != nil
    guard isScheduled || pod.unschedulableSince != nil && hasEarlierClaim(pod, ordinal) else { return nil }
    let since = pod.unschedulableSince ?? pod.readinessChange ?? observation.time
    guard let node = observation.nodes[name] else {
      return pod.isMarkedByNodeController ? NodeOutage(node: name, kind: .notReady, since: since) : nil
    }
    switch node.health {
    case .deleted: return NodeOutage(node: name, kind: .deleted, since: since)
    case .notReady(let time): return NodeOutage(node: name, kind: .notReady, since: time ?? since)
    case .ready: return node.isCordoned && !isScheduled ? NodeOutage(node: name, kind: .drained, since: since) : nil
    }
  }

  /// Whether no kubelet looks after a pod: its files stay as they are, and its deletion does not end.
  func lacksKubelet(_ pod: KubernetesObject) -> Bool {
    pod.nodeName != nil && ordinal(of: pod.name).flatMap(outage) != nil
  }

  /// A claim that was created with the pod has never been on the last node.
  private func hasEarlierClaim(_ pod: KubernetesObject, _ ordinal: Int) -> Bool {
    guard let created = pod.creationSeconds, let claimed = claim(ordinal)?.creationSeconds else { return true }
    return created - claimed > Self.creationGap
  }
}

extension KubernetesObject {
  /// The node of this pod.
  var nodeName: String? { spec["nodeName"]?.string }

  /// When a node stops reporting, Kubernetes marks its pods as not ready and leaves their other conditions. A kubelet would give a reason.
  fileprivate var isMarkedByNodeController: Bool {
    guard let ready = condition("Ready"), ready["status"] != "True" else { return false }
    return condition("ContainersReady")?["status"] == "True" && ready["reason"]?.string == nil
  }
}
