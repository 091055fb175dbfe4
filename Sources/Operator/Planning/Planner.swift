import KubernetesClient
import ProgLogClient

/// Says what is still to be done for a ProgLog. Pure, and it remembers nothing: the steps follow from what is there, so
/// the operator may stop anywhere and go on from what the next one finds.
struct Planner: Sendable {
  var defaults: OperatorDefaults

  /// Reads an observation, once for all that follows.
  func assess(_ observation: Observation) -> Assessment {
    Assessment(
      observation: observation,
      contents: Result { () throws(InvalidSpec) in Assessment.Contents(try situation(observation)) })
  }

  /// The steps in the order in which they are to be taken; none when everything is as the spec asks.
  func plan(_ assessment: Assessment) -> [Step] {
    // Kubernetes' garbage collector takes apart what we own; making things anew meanwhile would race with it.
    if assessment.observation.resource.isBeingDeleted { return [] }
    let contents: Assessment.Contents
    switch assessment.contents {
    case .success(let valid): contents = valid
    case .failure(let error): return [invalid(error, assessment.observation)]
    }
    // Either all names that we need are ours or free, or nothing is touched: half a log helps nobody.
    let strangers = foreignObjects(contents)
    let steps = heldBackByRefusals(strangers.isEmpty ? converge(contents) : strangers, assessment.observation)
    guard assessment.observation.resource.isPaused else { return steps }
    return steps.map(paused)
  }

  private func converge(_ contents: Assessment.Contents) -> [Step] {
    let situation = contents.situation
    // Pods cannot start before the Secrets and the ConfigMap that they mount.
    var steps = assigningCertificates(issuance(contents), situation) + contents.certificates.steps
    steps += userSettings(situation)
    steps += assigningCertificates(supportingObjects(contents), situation)
    steps += surplusObjects(contents)
    steps += invalidParts(situation) + hold(situation)
    steps += servers(situation)
    steps += addresses(situation)
    steps += outside(situation)
    steps += modes(situation) + localBytes(situation) + accessSource(situation) + waitingForTurn(situation)
    steps += clusterVersion(situation, beside: steps)
    steps += leaderZone(situation, beside: steps)
    steps += filesInUse(contents, beside: steps)
    return steps + consent(situation) + skippedRestore(situation)
  }

  /// Volumes, the StatefulSet, members and restarts: all that can cost a log its records.
  /// - Parameter desired: the StatefulSet as it should be, if the caller has built it already.
  func servers(_ situation: Situation, desired: DesiredObject? = nil) -> [Step] {
    if let log = situation.oldLog { return servers(of: log, situation) }
    var steps = earlierVolumes(situation) + volumeTrial(situation) + claimsWithoutClass(situation) + claims(situation)
    steps += statefulSet(situation, desired: desired).map { heldBackByEarlierVolumes($0, situation) }
    let unsettled = steps.filter { $0.object.type == .statefulSet }
    let isTemplateSettled = unsettled.isEmpty
    // A template that is refused is not waited for: what is down gets the one before.
    let canRepair = unsettled.allSatisfy { situation.observation.refusals[$0.action] != nil }
    steps += readers(situation, canCreate: canRepair)
    steps += storage(situation, isTemplateSettled: isTemplateSettled)
    if let statefulSet = situation.statefulSet, !statefulSet.isSeenByController, isTemplateSettled {
      steps.append(
        pending(
          .templatePending, ObjectReference(type: .statefulSet, name: statefulSet.name),
          because: "its controller has not yet seen generation \(statefulSet.generation)"))
    }
    // A volume is released on the evidence that its successor runs, so before any restart of the same pass.
    let kept = keptVolumes(situation)
    steps += kept.filter { $0.reason == .volumeReleased }
    let report = rolloutReport(situation)
    steps += report.filter(\.isWaiting) + placeholders(situation)
    steps += disruptions(situation, isTemplateSettled: isTemplateSettled, canRepair: canRepair)
    steps += kept.filter { $0.reason != .volumeReleased }
    steps += report.filter(\.isRefused) + claimsAtRisk(situation) + surplusClaims(situation) + situation.unreadyPods
    return steps + colocation(situation, beside: steps)
  }

  /// For one who wants to work on the log undisturbed: the plan goes on being told, and nothing of it done.
  private func paused(_ step: Step) -> Step {
    guard !step.isWaiting, !step.isRefused else { return step }
    var step = step
    step.heldBackBy = "the annotation \(Names.pausedAnnotation) must be removed first"
    return step
  }

  /// Reads an observation with the parts of its spec that are valid, and the last valid values of the others.
  /// - Parameter decode: Reads the spec of a ProgLog.
  /// - Throws: If the spec is invalid, and no earlier one is known to go on with.
  func situation(
    _ observation: Observation, decode: (KubernetesObject) throws(InvalidSpec) -> ProgLogSpec = ProgLogSpec.init(of:)
  ) throws(InvalidSpec) -> Situation {
    let wanted = observation.resource.spec
    var lastValid = observation.status.lastValidSpec
    // These fields reach only the pods, which can stay as they are if nothing is known of an earlier spec.
    let mayGuess = lastValid == nil && observation.statefulSet != nil
    if mayGuess { lastValid = ["settings", "resources", "readerPods"].reduce(into: wanted) { $0[$1] = .none } }
    let read = try SpecParts.read(wanted, lastValid: lastValid) { spec throws(InvalidSpec) -> Situation in
      var valid = observation
      valid.resource.content["spec"] = spec
      return try self.situation(valid, spec: decode(valid.resource), isGuess: mayGuess && spec != wanted)
    }
    var situation = read.value
    if situation.rollout?.failure != nil, let text = situation.rollout?.formerSpec {
      var resource = observation.resource
      resource.content["spec"] = text
      if let former = try? ProgLogSpec(of: resource) {
        let spec = try decode(situation.observation.resource).takenBack(to: former)
        situation = try self.situation(situation.observation, spec: spec, takenBack: situation.rollout)
      }
    }
    situation.specFaults = read.faults
    situation.isSpecGuessed = mayGuess && !read.faults.isEmpty
    return situation
  }

  /// - Parameters:
  ///   - isGuess: Whether the spec lacks fields of the pods, which therefore keep their template.
  ///   - takenBack: The rollout whose failure the spec already follows.
  private func situation(
    _ observation: Observation, spec: ProgLogSpec, isGuess: Bool = false, takenBack: Rollout? = nil
  ) throws(InvalidSpec) -> Situation {
    let cluster = ClusterState(observation.answers)
    var builder = ObjectBuilder(identity: observation.identity, spec: spec, defaults: defaults)
    if takenBack == nil { try Self.checkRemoteRecords(builder.spec, status: observation.status) }
    builder.inputs.capabilities = observation.capabilities
    builder.inputs.tlsMode = Self.tlsMode(builder.spec, observation)
    let exposure = builder.limitExposure(observation)
    builder.inputs.pendingListeners = Self.pendingListeners(spec, observation)
    builder.inputs.advertised = Self.advertisedAddresses(spec, observation)
    let present = observation.statefulSet?.spec["replicas"]?.integer.map(Int.init) ?? 0
    let draft = Situation(builder: builder, observation: observation, cluster: cluster)
    // Hibernation promises to keep everything, so what would go with its pod is replaced first.
    if draft.hasDeletedClaims, draft.currentReplicas != 0 { builder.spec.isHibernated = false }
    if takenBack == nil { try builder.checkSettings() }
    // The voters come first, so that the scheduler spreads them and no reader holds up the first start.
    if draft.recordedClusterID == nil, cluster.clusterIDs.isEmpty {
      builder.inputs.areReadersDeferred = spec.readers > 0
      builder.spec.readers = 0
    }
    let lastReader = observation.pods.filter(\.isInReaderSet).compactMap { draft.ordinal(of: $0.name) }.max()
    builder.inputs.hasReaderPods = lastReader != nil
    // Each pod that is, was or will be a member keeps its Service: clients may be told of it.
    let count = max(builder.spec.servers, draft.memberCeiling, builder.spec.isHibernated ? 0 : present)
    builder.inputs.ordinals = 0..<max(count, lastReader.map { $0 + 1 } ?? 0)
    builder.inputs.addresses = ClientAddress.all(builder, observation)
    builder.inputs.podServiceHosts = ClientAddress.loadBalancersOfPods(builder, observation)
    builder.inputs.serviceHosts = ClientAddress.loadBalancers(
      of: observation[.service, Names.clientService(builder.name)])
    builder.inputs.serviceKafkaNodePort = observation[.service, Names.clientService(builder.name)].flatMap {
      ClientAddress.nodePort(.kafkaExternal, of: $0)
    }
    builder.inputs.routeType = builder.spec.externalKafka.route.flatMap { observation.routeSupport[$0.kind]?.type }
    builder.inputs.hasCertificateKind = observation.certificateSupport?.type != nil
    for ordinal in builder.inputs.ordinals { builder.inputs.zones[draft.podName(ordinal)] = draft.zone(ordinal) }
    builder.inputs.isInTurn = observation.turn == .granted
    let oldLog = try OldLog(draft)
    // The copiers of mirrors have the servers' image, and so does a StatefulSet that is created again.
    if let image = oldLog?.image { builder.spec.image = image }
    if isGuess || oldLog != nil || observation.turn != .none && observation.turn != .granted {
      builder.inputs.isTemplateKept = true
      builder.inputs.settingsInForce = Self.settingsInForce(builder.name, observation)
    }
    let fallback = Fallback(in: observation)
    let proved = fallback?.stored ?? observation.statefulSet.map(StoredTemplate.init)
    builder.inputs.provedTemplate = proved?.applied
    builder.inputs.isTemplateUnmarked =
      proved.map { $0.mark == nil }
      ?? (!observation.pods.isEmpty && observation.pods.allSatisfy { $0.templateMark == nil })
    builder.inputs.hasCluster = draft.recordedClusterID != nil || !cluster.clusterIDs.isEmpty
    builder.inputs.volumeSizes = volumeSizes(Situation(builder: builder, observation: observation, cluster: cluster))
    builder.inputs.attributesClass = attributesClass(draft)
    builder.inputs.restartToken = observation.resource.annotations[Names.restartAnnotation]
    builder.inputs.teams = TeamUsers(observation, grants: builder.spec.grants)
    builder.inputs.hasMirrors = !observation.all(.progLogMirror).isEmpty
    builder.inputs.issuance = Issuance(builder, observation)
    builder.inputs.validity = CertificateValidity(builder, observation)
    let access = Self.access(builder, observation)
    builder.inputs.accessFiles = access.files
    if builder.spec.readers > 0 {
      let voters = cluster.voters.compactMap { draft.ordinal(of: $0.identity.name) }
      builder.inputs.budgetedPods = Set(voters).union(draft.voting).sorted().map(draft.podName)
    }
    builder.inputs.disruptionsAllowed = Self.disruptionsAllowed(
      builder.spec, cluster, hasClaimsAtRisk: !draft.claimsAtRisk.isEmpty)
    builder.inputs.rollout =
      takenBack ?? Rollout(Situation(builder: builder, observation: observation, cluster: cluster), recorded: fallback)
    // An eviction would end the try, so a drain waits for it.
    if builder.inputs.rollout?.currentTry != nil, builder.inputs.disruptionsAllowed != nil {
      builder.inputs.disruptionsAllowed = 0
    }
    return Situation(
      builder: builder, observation: observation, cluster: cluster, accessFault: access.fault, exposure: exposure,
      oldLog: oldLog)
  }

  static func settingsInForce(_ name: String, _ observation: Observation) -> ConfigurationFile? {
    guard let configMap = observation[.configMap, Names.configMap(name)],
      let text = configMap.content[path: "data", Names.configurationFile]?.string
    else { return nil }
    return ConfigurationFile(text: text, version: configMap.annotations[Names.settingsVersionAnnotation])
  }

  /// The rules of the ConfigMap that the spec names. As long as they are not there or cannot be used, those in force stay.
  private static func access(
    _ builder: ObjectBuilder, _ observation: Observation
  ) -> (files: AccessRules?, fault: Situation.AccessFault?) {
    guard let name = builder.spec.acl.configMap else { return (nil, nil) }
    let copied = observation[.configMap, name].flatMap { AccessRules(copying: $0) }
    let problem = copied?.problem
    if let copied, problem == nil { return (copied, nil) }
    let inForce = observation[.configMap, Names.configMap(builder.name)].flatMap { AccessRules(inForceIn: $0) }
    return (inForce, problem.map { .invalid($0) } ?? .missing)
  }

  /// The TLS mode that the servers run with. Servers with and without TLS cannot talk to each other, so the mode
  /// changes only while none of them runs.
  private static func tlsMode(_ spec: ProgLogSpec, _ observation: Observation) -> ProgLogSpec.TLS.Mode {
    func mode(_ text: String?) -> ProgLogSpec.TLS.Mode? { text.flatMap { ProgLogSpec.TLS.Mode(rawValue: $0) } }
    let recorded = observation.status.tlsMode
    guard let statefulSet = observation.statefulSet else {
      return observation.pods.isEmpty ? spec.tls.mode : recorded ?? spec.tls.mode
    }
    if statefulSet.spec["replicas"]?.integer == 0, observation.pods.isEmpty { return spec.tls.mode }
    // Before there was TLS there was no annotation.
    return mode(statefulSet.annotations[Names.tlsModeAnnotation]) ?? .disabled
  }

  /// The number of pods that the cluster can lose and keep its quorum, less one for a change in flight. A single server
  /// can spare none, and a budget would only keep its node from ever being drained.
  private static func disruptionsAllowed(
    _ spec: ProgLogSpec, _ cluster: ClusterState, hasClaimsAtRisk: Bool
  ) -> Int? {
    guard spec.podDisruptionBudget.isEnabled, !spec.isHibernated else { return nil }
    // An eviction would take a volume along.
    if hasClaimsAtRisk { return 0 }
    guard spec.replicas > 1 else { return nil }
    guard let leader = cluster.leader else { return 0 }
    let spare = (cluster.voters.count - 1) / 2
    let isChanging =
      !leader.isConfigurationCommitted || cluster.voters.count != spec.replicas
      || spec.readers == 0 && cluster.members.count != spec.replicas
    return isChanging ? max(0, spare - 1) : spare
  }

  /// The objects that must be looked up before a plan is made: those whose absence would make us create them.
  func needed(_ contents: Assessment.Contents) -> [ObjectReference] {
    let builder = contents.situation.builder
    return contents.supporting.map(\.reference) + builder.certificateSecrets
      + [ObjectReference(type: .statefulSet, name: Names.statefulSet(builder.name))]
  }

  private func invalid(_ error: InvalidSpec, _ observation: Observation) -> Step {
    Step(
      action: .refuse, object: ObjectReference(type: .progLog, name: observation.resource.name), reason: .invalidSpec,
      because: error.description)
  }

  private func invalidParts(_ situation: Situation) -> [Step] {
    situation.specFaults.map { refuse(.invalidSpec, progLog(situation), because: $0) }
  }

  /// The uid of an earlier ProgLog of our name that owns the object, which the garbage collector will remove.
  func predecessor(of object: KubernetesObject, _ identity: Identity) -> String? {
    let owners = object.metadata["ownerReferences"]?.array ?? []
    let owner = owners.first {
      $0["kind"]?.string == ResourceType.progLog.kind && $0["name"]?.string == identity.name
        && $0["uid"]?.string != identity.uid
    }
    return owner?["uid"]?.string
  }

  /// The step that makes an object what it should be, nil when it is.
  func apply(_ desired: DesiredObject, _ observation: Observation) -> Step? {
    guard let observed = observation.objects[desired.reference] else {
      return Step(
        action: .create(desired), object: desired.reference, reason: .missing, because: "it does not exist")
    }
    if observed.isBeingDeleted {
      return Step(
        action: .create(desired), object: desired.reference, reason: .missing, because: "it is being deleted",
        heldBackBy: "the old one must be gone first")
    }
    let annotation = Names.appliedAnnotation
    if observed.annotations[annotation] != desired.object.annotations[annotation] {
      let resource = observation.resource
      var forSpec = Step(
        action: .change(desired), object: desired.reference, reason: .specChanged, because: "the spec changed")
      // A step that has to wait keeps its reason.
      let planned = observation.status.plan?.first { $0.step == forSpec.title && $0.hasReason(.specChanged) }
      if planned != nil || observation.status.observedGeneration != resource.generation {
        let fields = SpecParts.changes(from: observation.status.lastValidSpec, to: resource.spec)
        forSpec.because = fields.map { "\($0) changed" } ?? planned?.because ?? forSpec.because
        return forSpec
      }
      // Members, addresses, teams' resources or the operator itself have changed.
      var body = desired.object.content
      body["metadata"] = .none
      let subject = Difference(desired: body, observed: observed.content).map { "its \($0)" } ?? "it"
      return Step(
        action: .change(desired), object: desired.reference, reason: .outdated, because: "\(subject) is out of date")
    }
    return desired.drift(in: observed).map { difference in
      Step(
        action: .change(desired), object: desired.reference, reason: .drifted,
        because: "somebody else changed \(difference)")
    }
  }

  /// Objects that we made for what the spec no longer has.
  private func surplusObjects(_ contents: Assessment.Contents) -> [Step] {
    let situation = contents.situation
    let wanted = Set(contents.supporting.map(\.reference))
    let types = Set(
      ResourceType.optionalChildren + [situation.observation.capabilities.disruptionBudget].compactMap(\.self))
    return situation.observation.objects.filter { reference, object in
      types.contains(reference.type) && object.controllerUID == situation.builder.identity.uid
        && !wanted.contains(reference) && !object.isBeingDeleted
    }.sorted { $0.key.description < $1.key.description }.map { reference, object in
      Step(
        action: .delete(uid: object.uid), object: reference, reason: .surplus,
        because: reference.type == .service && situation.ordinal(of: reference.name) != nil
          ? situation.spec.sizeClause : "the spec does not ask for it")
    }
  }

  private func accessSource(_ situation: Situation) -> [Step] {
    guard let name = situation.spec.acl.configMap, let fault = situation.accessFault else { return [] }
    let source = ObjectReference(type: .configMap, name: name)
    switch fault {
    case .missing:
      let files = "\(AccessRules.sourceModelFile) and \(AccessRules.sourcePolicyFile)"
      return [
        refuse(
          .accessListMissing, source,
          because: "spec.acl.configMap names it, so it must exist and hold \(files); until then the current rules stay "
            + "in force")
      ]
    case .invalid(let problem):
      return [refuse(.accessListInvalid, source, because: "\(problem); the current rules stay in force")]
    }
  }

  /// Refuses a change of the TLS mode, which is possible only while the servers are stopped.
  private func modes(_ situation: Situation) -> [Step] {
    let (mode, wanted) = (situation.builder.inputs.tlsMode, situation.spec.tls.mode)
    guard mode != wanted else { return [] }
    return [
      refuse(
        .tlsModeImmutable, progLog(situation),
        because: "spec.tls.mode is \(wanted.rawValue) but the servers run with \(mode.rawValue); to change it, set "
          + "spec.hibernated to true, wait until the pods are gone, and set it back")
    ]
  }
}
