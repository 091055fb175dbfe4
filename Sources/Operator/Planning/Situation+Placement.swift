import KubernetesClient

/// Tells where a server's next pod could run, before the present one or its claim is given up.
extension Situation {
  func place(_ ordinal: Int) -> Place { Place(node: nodeName(ordinal), zone: zone(ordinal)) }

  func volumeReference(_ ordinal: Int) -> ObjectReference? {
    claim(ordinal)?.spec["volumeName"]?.string.map { ObjectReference(type: .persistentVolume, name: $0) }
  }

  func volume(_ ordinal: Int) -> KubernetesObject? { volumeReference(ordinal).flatMap { observation.objects[$0] } }

  /// The storage class of a server's next claim.
  func nextClass(_ ordinal: Int) -> ObjectReference? {
    let other = spec.storage.storageClassName.flatMap { claim(ordinal)?.stands(forClass: $0) == true ? nil : $0 }
    let name = other ?? claim(ordinal)?.spec["storageClassName"]?.string ?? ""
    return name.isEmpty ? nil : ObjectReference(type: .storageClass, name: name)
  }

  /// Whether the next claim depends on a volume that exists already.
  func needsStaticVolume(_ ordinal: Int) -> Bool {
    guard let storageClass = nextClass(ordinal).flatMap({ observation.objects[$0] }) else { return true }
    return storageClass.content["provisioner"]?.string == Planner.staticProvisioner
  }

  /// Whether a volume has the class for a server's next claim, and at least that many bytes.
  func suits(_ volume: KubernetesObject, _ ordinal: Int, bytes: UInt64) -> Bool {
    guard let capacity = Quantity(volume.spec[path: "capacity", "storage"]?.string ?? "") else { return false }
    return capacity.whole >= bytes && !volume.isBeingDeleted && volume.spec["volumeMode"] != "Block"
      && volume.spec["storageClassName"]?.string == nextClass(ordinal)?.name
  }

  /// Whether a voter would share its node or zone with more voters than at `home`. If it would not, the log tolerates
  /// at least as many failures as before.
  func isCrowded(
    _ ordinal: Int, at new: Place, comparedTo home: Place, in domains: [Colocation.Domain] = Colocation.Domain.allCases
  ) -> Bool {
    guard voting.contains(ordinal), spec.pods.topologySpreadConstraints != [] else { return false }
    let others = voting.filter { $0 != ordinal }.map(place)
    return domains.contains { domain in
      let taken = others.compactMap(domain.name)
      return taken.count { $0 == domain.name(of: new) } > taken.count { $0 == domain.name(of: home) }
    }
  }

  var knownNodes: [NodeState] {
    observation.otherNodes.filter { observation.nodes[$0.name] == nil } + observation.nodes.values
  }

  /// The placement of a server's next pod. It is not the spec's while a change is taken back.
  func nextPod(_ ordinal: Int) -> ProgLogSpec.PodSettings {
    var settings = spec.pods(of: ordinal)
    if let rollout, rollout.failure != nil {
      let former = rollout.fallback.stored.template
      settings = .init(placing: (readerTemplate(ordinal) ?? former)["spec"] ?? [:])
    } else if settings.topologySpreadConstraints != .none {
      settings.topologySpreadConstraints =
        builder.placement(ofReader: !voting.contains(ordinal))["topologySpreadConstraints"]
    }
    // Admission may add tolerations to each pod, which only the present pod shows. Those of its template do not last.
    let former =
      (rollout?.fallback.stored.template ?? statefulSet?.spec["template"])?[path: "spec", "tolerations"]?.array ?? []
    let added = (pod(ordinal)?.spec["tolerations"]?.array ?? []).filter { !former.contains($0) }
    settings.tolerations = .array((settings.tolerations?.array ?? []) + added)
    return settings
  }

  func takes(_ node: NodeState, _ ordinal: Int, as pod: ProgLogSpec.PodSettings) -> Bool {
    node.accepts(pod) && !exceedsSkew(ordinal, on: node, as: pod)
  }

  /// The nodes that accept a server's pod, without those where it would be more crowded than at `home`.
  func openNodes(for ordinal: Int, comparedTo home: Place?) -> [NodeState] {
    let next = nextPod(ordinal)
    return knownNodes.filter { node in
      takes(node, ordinal, as: next) && home.map { isCrowded(ordinal, at: Place(node), comparedTo: $0) } != true
    }
  }

  /// The node of a pod, if it would not take the next one.
  func closedNode(_ ordinal: Int) -> NodeState? {
    pod(ordinal)?.nodeName.flatMap { observation.nodes[$0] }.flatMap {
      takes($0, ordinal, as: nextPod(ordinal)) ? nil : $0
    }
  }

  /// Why a replacement that nobody asked for could leave the log worse off, with the remedy.
  func obstacle(toSucceeding ordinal: Int) -> String? {
    guard observation.volumeAccess != .denied, !observation.nodes.isEmpty else {
      return "the operator needs the rights to read nodes and to keep PersistentVolumes (rbac.volumes in its chart)"
    }
    // A successor in a zone that is in use still lets the log survive the loss of any node, which the others alone may not.
    let nodes = openNodes(for: ordinal, comparedTo: nil).filter {
      $0.name != nodeName(ordinal) && !isCrowded(ordinal, at: Place($0), comparedTo: place(ordinal), in: [.node])
    }
    guard !nodes.isEmpty else {
      return "no node would take a new server without putting more voters on one node: bring the node back, "
        + "add one, or correct the spec's resources and placement"
    }
    if let volume = volume(ordinal), nodes.contains(where: { $0.reaches(volume) }) {
      // Forcing the pod away could leave two processes on one volume.
      return pod(ordinal)?.nodeName == nil
        ? "another node can use its volume, so a new one would not help: see the pod's events"
        : "another node can use its volume: make sure that the machine is off and delete its Node, and the pod moves"
    }
    if canGetVolume(ordinal, on: nodes) { return nil }
    return "no node that would take a new server has a free PersistentVolume for it: bring the node back, or create one"
  }

  /// Whether a server's next claim can be bound on one of these nodes.
  func canGetVolume(_ ordinal: Int, on nodes: [NodeState]) -> Bool {
    guard needsStaticVolume(ordinal) else { return true }
    return observation.freeVolumes.contains { volume in
      suits(volume, ordinal, bytes: volumeSizes.wanted) && nodes.contains { $0.reaches(volume) }
    }
  }
}
