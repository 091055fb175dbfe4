import KubernetesClient

/// Keeps a node occupied while its server tries a change. A pod that finds no place leaves its node empty, and Karpenter
/// removes an empty node within seconds, together with its local volume.
extension Planner {
  func placeholders(_ situation: Situation) -> [Step] {
    let trying = situation.rollout?.currentTry?.pod
    let surplus = situation.observation.all(.pod).filter { placeholder in
      guard placeholder.controllerUID == situation.builder.identity.uid, !placeholder.isBeingDeleted,
        let server = placeholder.annotations[Names.placeholderAnnotation], let ordinal = situation.ordinal(of: server)
      else { return false }
      guard situation.wanted.contains(ordinal), !situation.spec.isHibernated else { return true }
      return server != trying && situation.pod(ordinal)?.isReady == true
    }
    return [newPlaceholder(situation)].compactMap(\.self)
      + surplus.map {
        Step(
          action: .delete(uid: $0.uid), object: situation.reference(pod: $0.name), reason: .surplus,
          because: "its server no longer needs its node to be kept")
      }
  }

  /// Returns nil also if a quota or a policy has refused it. The try then does not wait for a node.
  func newPlaceholder(_ situation: Situation) -> Step? {
    guard let rollout = situation.rollout, rollout.isOpening, !rollout.omitsPlaceholders,
      let ordinal = rollout.currentTry?.pod.flatMap(situation.ordinal(of:)), let pod = situation.pod(ordinal),
      !pod.isBeingDeleted, let node = situation.nodeToKeep(ordinal),
      situation.observation[.pod, Names.placeholder(pod.name)] == nil
    else { return nil }
    let desired = situation.builder.placeholder(for: pod.name, on: node, like: rollout.fallback.stored.template)
    guard situation.observation.refusals[.create(desired)] == nil else { return nil }
    return Step(
      action: .create(desired), object: desired.reference, reason: .tryingChange,
      because: "node \(node) has the volume of Pod \(pod.name), and must not look empty during its try")
  }
}

extension Situation {
  /// The node that has a server's volume, if it would be empty without that server. A volume that the operator may not
  /// read counts as local.
  func nodeToKeep(_ ordinal: Int) -> String? {
    guard let name = nodeName(ordinal), let reference = volumeReference(ordinal), deletedClaim(ordinal) == nil,
      !observation.absent.contains(reference),
      !observation.pods.contains(where: { $0.nodeName == name && $0.name != podName(ordinal) })
    else { return nil }
    let node = observation.nodes[name] ?? NodeState(name: name, health: .ready)
    return node.health == .ready && volume(ordinal).map(node.isOnlyPlace) != false ? name : nil
  }

  func hasPlaceholder(_ ordinal: Int) -> Bool {
    observation[.pod, Names.placeholder(podName(ordinal))].map { !$0.isBeingDeleted && $0.status["phase"] != "Failed" }
      ?? false
  }
}
