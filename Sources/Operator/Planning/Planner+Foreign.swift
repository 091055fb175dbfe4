import KubernetesClient

extension Planner {
  /// Objects on which the plan depends and which no cache holds: Secrets and ConfigMaps that the spec names, the classes of
  /// volumes, and monitors of pods, for an informer of what we may not list never ends its first list.
  func foreign(_ situation: Situation) -> [ObjectReference] {
    let (spec, observation) = (situation.spec, situation.observation)
    var references = situation.builder.foreignSecrets
    if let name = spec.acl.configMap { references.append(ObjectReference(type: .configMap, name: name)) }
    if let name = spec.kafka.usersSecret { references.append(ObjectReference(type: .secret, name: name)) }
    if situation.ordinals.contains(where: { mayStop($0, situation) }) { references += situation.sourcesOfNextPod }
    if let rollout = situation.rollout {
      references += rollout.fallback.stored.sources.subtracting(rollout.wanted.sources)
    }
    let trying = observation.status.rollout?.awaited?.pod.flatMap(situation.ordinal(of:))
    if let volume = trying.flatMap(situation.volumeReference) { references.append(volume) }
    if observation.capabilities.hasPodMonitors {
      references.append(ObjectReference(type: .podMonitor, name: Names.podMonitor(observation.resource.name)))
    }
    let mayChange = spec.storage.growTo != nil || situation.volumeSizes.shrink != nil
    let unsettled = observation.all(.persistentVolumeClaim).filter { claim in
      mayChange || !isBound(claim) || isMisfit(claim, situation.builder)
    }
    var classes = Set(unsettled.compactMap { $0.spec["storageClassName"]?.string })
    if !unsettled.isEmpty, let wanted = spec.storage.storageClassName { classes.insert(wanted) }
    return references + classes.sorted().map { ObjectReference(type: .storageClass, name: $0) }
  }

  /// Objects that the log needs and does not control. Users' Secrets are not among them, because the log can run without those.
  func foreignObjects(_ contents: Assessment.Contents) -> [Step] {
    let (builder, observation) = (contents.situation.builder, contents.situation.observation)
    let ownership = Ownership(observation)
    // Volumes and keys first: the garbage collector may be about to delete them.
    let claims = observation.all(.persistentVolumeClaim).compactMap(ownership.step(forClaim:))
    let references =
      builder.serverSecrets + contents.supporting.map(\.reference)
      + [ObjectReference(type: .statefulSet, name: Names.statefulSet(builder.name))]
    let steps =
      claims
      + references.compactMap { reference in
        observation.objects[reference].flatMap { ownership.step(for: $0, reference) }
      }
    guard steps.contains(where: \.isExecutable) else { return steps }
    return steps + contents.certificates.steps.filter { $0.reason == .adopted } + [
      pending(.notOwned, progLog(contents.situation), because: "nothing else is changed until its objects are adopted")
    ]
  }
}
