import KubernetesClient

/// No volume is given up before Kubernetes has provided one like its replacement. A class may not exist, its provisioner may not run, and a
/// quota or the storage system may refuse the size; only a claim that gets bound rules out all of these.
extension Planner {
  /// After this a trial claim without a volume needs attention. Cloud disks are provisioned within a minute. In seconds.
  static let volumeTrialTimeout: Int64 = 120
  /// The provisioner of storage classes whose volumes an administrator creates. A trial would use up one such volume.
  static let staticProvisioner = "kubernetes.io/no-provisioner"

  /// Why no volume may be replaced yet, as a step's `heldBackBy`; nil: new volumes can be had, or none is needed.
  func replacementObstacle(_ situation: Situation) -> String? {
    triesOtherVolumes(situation) ? trialObstacle(situation) : nil
  }

  /// The same for a member that is replaced while the claims ask for a size that no volume has got.
  func sizeObstacle(_ ordinal: Int, _ situation: Situation) -> String? {
    triesSize(for: ordinal, situation) ? trialObstacle(situation) : nil
  }

  private func trialObstacle(_ situation: Situation) -> String? {
    let trial = situation.observation[.persistentVolumeClaim, situation.builder.trialClaimName]
    if let trial, !trial.isBeingDeleted, isBound(trial) { return nil }
    return "a volume as spec.storage asks for must be known to be available first"
  }

  /// Creates the trial claim, reports on it, and removes those that are no longer needed.
  func volumeTrial(_ situation: Situation) -> [Step] {
    let wanted = needsVolumeTrial(situation) ? situation.builder.trialClaimName : nil
    let surplus = situation.observation.all(.persistentVolumeClaim).filter { claim in
      claim.isVolumeTrial && claim.controllerUID == situation.builder.identity.uid && claim.name != wanted
        && !claim.isBeingDeleted
    }.map { claim in
      Step(
        action: .delete(uid: claim.uid), object: ObjectReference(type: .persistentVolumeClaim, name: claim.name),
        reason: .surplus, because: "it was only a trial, and holds no records")
    }
    return surplus + [wanted.flatMap { trialStep($0, situation) }].compactMap(\.self)
  }

  /// Servers' claims that wait for a class that does not exist.
  func claimsWithoutClass(_ situation: Situation) -> [Step] {
    let classes = wantedClaims(situation).filter { !isBound($0.claim) }.compactMap {
      $0.claim.spec["storageClassName"]?.string
    }
    return Set(classes).sorted().map { ObjectReference(type: .storageClass, name: $0) }
      .filter(situation.observation.absent.contains).map {
        refuse(
          .storageUnavailable, $0,
          because: "it does not exist, and claims wait for it: correct spec.storage.storageClassName, or create it")
      }
  }

  func needsVolumeTrial(_ situation: Situation) -> Bool {
    triesOtherVolumes(situation) || situation.wanted.contains { triesSize(for: $0, situation) }
  }

  private func mayTry(_ situation: Situation) -> Bool {
    let confirmed = situation.observation.resource.annotations[Names.volumesAvailableAnnotation]
    return !situation.spec.isHibernated && confirmed != className(situation)
  }

  private func triesSize(for ordinal: Int, _ situation: Situation) -> Bool {
    guard situation.spec.replicas > 1, situation.whyReplaced(ordinal) != nil, mayTry(situation),
      situation.deletedClaim(ordinal) == nil, !situation.hasLeftCluster(ordinal),
      !situation.yieldsToFormerVolume(ordinal)
    else { return false }
    let claims = wantedClaims(situation).map(\.claim).filter(isBound)
    return claims.contains(where: \.awaitsProvider)
      && claims.allSatisfy { $0.providedBytes < situation.volumeSizes.newClaim }
  }

  private func triesOtherVolumes(_ situation: Situation) -> Bool {
    guard mayTry(situation) else { return false }
    let claims = wantedClaims(situation)
    // The first server's new volume is as good as a trial.
    return claims.contains { whyReplaced($0.claim, $0.ordinal, situation) != nil }
      && !claims.contains {
        isBound($0.claim) && !isMisfit($0.claim, situation.builder)
          && whyReplaced($0.claim, $0.ordinal, situation) == nil
      }
  }

  private func className(_ situation: Situation) -> String { situation.spec.storage.storageClassName ?? "default" }

  private func trialStep(_ name: String, _ situation: Situation) -> Step? {
    let observation = situation.observation
    let reference = ObjectReference(type: .persistentVolumeClaim, name: name)
    let confirmation = "set the annotation \(Names.volumesAvailableAnnotation)=\(className(situation))"
    guard let trial = observation.objects[reference] else {
      let storageClass = ObjectReference(type: .storageClass, name: className(situation))
      if situation.spec.storage.storageClassName != nil {
        let byHand = "If volumes of this class are created by hand, provide one for each server and \(confirmation)"
        if observation.absent.contains(storageClass) {
          return refuse(
            .storageUnavailable, storageClass,
            because: "it does not exist, so all volumes are kept: correct spec.storage.storageClassName. \(byHand)")
        }
        if observation.objects[storageClass]?.content["provisioner"]?.string == Self.staticProvisioner {
          return refuse(
            .storageUnavailable, storageClass, because: "it has no provisioner, so all volumes are kept. \(byHand)")
        }
      }
      let node = trialNodes(situation).first ?? observation.pods.lazy.compactMap(\.nodeName).first
      return Step(
        action: .create(situation.builder.trialClaim(on: node)), object: reference, reason: .volumeTrial,
        because: "a volume as spec.storage asks for is tried before any is given up")
    }
    guard !isBound(trial) else { return nil }
    if let step = trialOnOtherNode(trial, situation) { return step }
    let age = trial.creationTime.flatMap(OperatorClock.seconds(of:)).map { observation.time - $0 } ?? 0
    guard age >= Self.volumeTrialTimeout else {
      return pending(.volumeTrial, reference, because: "this trial claim has no volume yet")
    }
    return refuse(
      .storageUnavailable, reference,
      because: "this trial claim got no volume within \(Self.volumeTrialTimeout) s, so all volumes are kept: see its "
        + "events, and correct spec.storage. To go on without a trial, \(confirmation)")
  }

  /// The nodes where a new volume could be used: the spec may move the servers along with their class.
  private func trialNodes(_ situation: Situation) -> [String] {
    let observation = situation.observation
    let topologies = observation[.storageClass, className(situation)]?.content["allowedTopologies"]?.array ?? []
    let pod = situation.nextPod(0)
    let nodes = situation.knownNodes.filter { node in
      let isAllowed = topologies.contains { term in
        (term["matchLabelExpressions"]?.array ?? []).allSatisfy { requirement in
          NodeState.holds(
            ["operator": "In", "values": requirement["values"] ?? []],
            for: node.labels[requirement["key"]?.string ?? ""])
        }
      }
      return node.accepts(pod) && (topologies.isEmpty || isAllowed)
    }
    let names = Set(nodes.map(\.name))
    return names.filter { observation.nodes[$0] != nil }.sorted()
      + names.filter { observation.nodes[$0] == nil }.sorted()
  }

  private func trialOnOtherNode(_ trial: KubernetesObject, _ situation: Situation) -> Step? {
    let nodes = trialNodes(situation)
    let reference = ObjectReference(type: .persistentVolumeClaim, name: trial.name)
    guard !trial.isBeingDeleted, !nodes.isEmpty else { return nil }
    let selected = trial.annotations[ObjectBuilder.selectedNodeAnnotation]
    if let selected {
      // A provisioner may be at work for that node, so the claim is not changed under it.
      guard !nodes.contains(selected) else { return nil }
      return Step(
        action: .delete(uid: trial.uid), object: reference, reason: .volumeTrial,
        because: "it was tried on node \(selected), which no new server would use")
    }
    // A provisioner removes the annotation to ask the scheduler for another node.
    let last = trial.annotations[ObjectBuilder.triedNodeAnnotation].flatMap(nodes.firstIndex)
    guard let next = nodes.dropFirst(last.map { $0 + 1 } ?? 0).first else { return nil }
    return Step(
      action: .change(situation.builder.trialClaim(on: next)), object: reference, reason: .volumeTrial,
      because: "it has no volume yet, and is tried on node \(next)")
  }
}

extension KubernetesObject {
  var isVolumeTrial: Bool { labels[Names.componentLabel] == Names.Component.volumeTrial.rawValue }
}

extension ObjectBuilder {
  fileprivate static let selectedNodeAnnotation = "volume.kubernetes.io/selected-node"
  fileprivate static let triedNodeAnnotation = "proglog.io/tried-node"

  /// Differs for each log and each kind of volume, so that it is never the name of somebody else's claim or of an earlier trial.
  var trialClaimName: String {
    "trial-\(name)-\(Fingerprint([.string(identity.uid), claimTemplate()["spec"] ?? nil]).text.prefix(10))"
  }

  /// - Parameter node: where the volume would be used. Classes that wait for a pod are told as the scheduler tells them.
  func trialClaim(on node: String?) -> DesiredObject {
    object(
      .persistentVolumeClaim, trialClaimName, .volumeTrial,
      annotations: node.map { [Self.selectedNodeAnnotation: $0, Self.triedNodeAnnotation: $0] } ?? [:],
      body: ["spec": claimTemplate()["spec"] ?? [:]])
  }
}
