import KubernetesClient
import ProgLogClient

extension Planner {
  /// The reason of `Degraded` while nothing has failed.
  static let expectedReason = "AsExpected"

  /// The status that the resource should have. Equal to the one that it has when nothing changed: times are kept.
  /// - Parameters:
  ///   - steps: what is still to be done.
  ///   - now: the time as RFC 3339, for conditions that change.
  func status(_ assessment: Assessment, steps: [Step], now: String) -> LogStatus {
    // A team's obstacles are reported to that team.
    let steps = steps.filter(\.isOfLog)
    let resource = assessment.observation.resource
    var status = LogStatus(of: resource)
    // Without a valid spec what was seen last stays.
    if let valid = assessment.valid {
      describe(valid.situation, steps, in: &status)
      describeLeaderZone(valid.situation, steps, in: &status)
      status.certificates = valid.certificates.status?.nonEmpty
    }
    status.plan = steps.map(\.status)
    // A lost quorum explains most of what else is wrong.
    let ordered = steps.filter { $0.reason == .quorumLost } + steps.filter { $0.reason != .quorumLost }
    let situation = assessment.valid?.situation
    var findings = ordered + [archiveFailure(in: status, of: resource)].compactMap(\.self)
    let problem = situation?.problemCondition(beside: findings)
    findings += [problem.flatMap { situation?.finding(of: $0) }, situation?.stalledResize].compactMap(\.self)
    if let obstacle = situation.flatMap(growthObstacle) { findings.append(obstacle) }
    let ready = ready(findings, resource, situation)
    var conditions = [ready, progressing(steps), degraded(findings, situation)]
    conditions += [problem, situation?.resizingCondition].compactMap(\.self)
    if let held = held(assessment) { conditions.append(held) }
    if let overlap = assessment.valid?.situation.grantsOverlap { conditions.append(overlap) }
    // It outlasts an invalid spec, because it records whether the log may keep outside addresses.
    if let open = situation == nil ? status.condition(.open) : situation?.exposure?.condition {
      conditions.append(open)
    }
    let underWay = steps.first(where: \.isUnderWay)
    let unapplied = findings.first { $0.isRefused && Step.Reason.unapplied.contains($0.reason) }
    let readyGeneration = ready.isTrue && (underWay ?? unapplied) != nil ? generationServed(before: resource) : nil
    // Helm 4 and Flux (kstatus) do not read the generation of a condition. They wait while there is one named Reconciling, and give up at
    // one named Stalled.
    if readyGeneration != nil, let step = underWay ?? unapplied {
      conditions.append(
        Condition(underWay == nil ? .stalled : .reconciling, true, step.reason.rawValue, step.sentence))
    }
    status.setConditions(conditions, of: resource, now: now, readyGeneration: readyGeneration)
    return status
  }

  /// The generation that `Ready` refers to while steps are under way. Ready servers do not run a new spec yet, and
  /// whoever waits for the condition waits for that spec (`kubectl wait` compares the generations). Nil: the spec has
  /// not changed since all steps were done.
  private func generationServed(before resource: KubernetesObject) -> Int64? {
    let previous = LogStatus(of: resource)
    let generation = previous.readyGeneration ?? 0
    if generation == resource.generation, previous.ready?.isTrue == true { return nil }
    return min(generation, resource.generation - 1)
  }

  /// The status of a log that is being deleted, which somebody's finalizers hold up: nothing is done for it any more.
  func statusOfDeletion(_ resource: KubernetesObject, now: String) -> LogStatus {
    let because =
      "it is being deleted, but these finalizers still hold it: \(resource.finalizers.joined(separator: ", "))"
    var status = LogStatus(of: resource)
    status.plan = []
    let conditions = [
      Condition(.ready, false, "Deleting", because), Condition(.progressing, true, "Deleting", because),
      Condition(.degraded, false, Self.expectedReason, "it is being deleted"),
    ]
    status.setConditions(conditions, of: resource, now: now)
    return status
  }

  /// Whether a status says anything that the one before did not: what changes with every record does not count.
  static func isChanged(_ status: LogStatus, after previous: LogStatus) -> Bool {
    withoutVolatile(status) != withoutVolatile(previous)
      || zip(status.members ?? [], previous.members ?? []).contains { $0.hasOtherVolumeUse(than: $1) }
  }

  private static func withoutVolatile(_ status: LogStatus) -> LogStatus {
    var status = status
    status.members = (status.members ?? []).map(\.withoutVolatileFields)
    return status
  }

  func describe(_ situation: Situation, _ steps: [Step], in status: inout LogStatus) {
    let (builder, observation, cluster) = (situation.builder, situation.observation, situation.cluster)
    let pods = observation.pods
    status.replicas = Int64(pods.count)
    status.readyReplicas = Int64(pods.filter(\.isReady).count)
    status.selector = Names.selectorText(situation.name)
    status.endpoint =
      "\(Names.clientService(situation.name)).\(builder.identity.namespace).svc:\(Port.rpc.number)"
    status.image = runningImage(situation)
    status.tlsMode = builder.inputs.tlsMode
    let users = builder.usersWithSecrets.filter { $0.owner == nil }
    let secrets = users.map { user in
      var entry = StatusObject<LogSchema.User>()
      entry.name = user.name
      entry.secret = Names.userSecret(builder.name, user.name)
      return entry
    }
    status.users = secrets.isEmpty ? nil : secrets
    status.leader = cluster.leaderPod
    if let id = cluster.leader?.clusterID ?? cluster.clusterIDs.sorted().first { status.clusterID = id }
    status.members = builder.inputs.ordinals.map { ordinal in
      let member = Member(ordinal, situation)
      return member.status(previous: status.member(member.name), isClusterKnown: !cluster.members.isEmpty)
    }
    describeFirstMember(situation, in: &status)
    status.kafka = situation.builder.kafkaStatus
    describeRoutes(situation, in: &status)
    describeArchive(situation, in: &status)
    describeHold(situation, in: &status)
    describeClusterVersion(situation, in: &status)
    describeRecovery(situation, in: &status)
    describeRollout(situation, steps, in: &status)
    if !situation.isSpecGuessed { status.lastValidSpec = observation.resource.spec }
    situation.describeTeams(in: &status)
  }

  /// Returns the image that is in force: the former one for as long as a server runs it, or none runs at all.
  private func runningImage(_ situation: Situation) -> String? {
    let observation = situation.observation
    let running = observation.pods.filter(\.isReady).compactMap { $0.spec.serverImage?.string }
    if let former = observation.status.image,
      running.isEmpty && situation.builder.inputs.hasCluster || running.contains(former)
    {
      return former
    }
    return running.first ?? observation.statefulSet?.spec[path: "template", "spec"].flatMap(\.serverImage)?.string
  }

  private func ready(_ steps: [Step], _ resource: KubernetesObject, _ situation: Situation?) -> Condition {
    if situation?.spec.isHibernated == true {
      return Condition(
        .ready, false, "Hibernated", "spec.hibernated is true: no servers are running, and all data is kept")
    }
    // Harmless steps hinder no reader or writer; every other step that is refused or waiting does.
    // An invalid spec is one only if there is no earlier spec to go on with.
    let obstacles = steps.filter {
      ($0.isRefused || $0.isWaiting) && (situation == nil || !Step.Reason.harmless.contains($0.reason))
    }
    // A refused creation is the reason why other steps wait.
    let refused = steps.first { $0.refusal != nil && $0.isCreation }
    if let step = obstacles.first(where: \.isRefused) ?? (refused == nil ? obstacles.first : nil) {
      return Condition(.ready, false, step.reason.rawValue, step.sentence)
    }
    if let step = refused ?? steps.first(where: \.isCreation) {
      return Condition(.ready, false, step.refusal == nil ? "Creating" : "StepFailed", step.sentence)
    }
    // Beside it the column says what is the matter.
    let serving = "every server is ready and has its address"
    if resource.isPaused {
      return Condition(
        .ready, true, "Paused",
        "\(serving); nothing is changed while the annotation \(Names.pausedAnnotation) is set")
    }
    // A log that is ready stays so meanwhile, and `observedGeneration` tells that a new spec is not in force yet.
    if LogStatus(of: resource).ready?.isTrue != true,
      let step = steps.first(where: { [.configurationPending, .certificatePending].contains($0.reason) })
    {
      return Condition(.ready, false, step.reason.rawValue, step.sentence)
    }
    // A log of the first release runs without TLS because nobody asked for it.
    if let step = steps.first(where: { $0.isRefused && $0.reason != .tlsModeImmutable }) {
      return Condition(.ready, true, step.reason.rawValue, "\(serving), but \(step.sentence)")
    }
    if let step = steps.first(where: { $0.refusal != nil }) {
      return Condition(
        .ready, true, "StepFailed", "\(serving), but part of the spec cannot be applied: \(step.sentence)")
    }
    if let step = steps.first(where: \.isUnderWay) {
      return Condition(.ready, true, "Updating", "\(serving); in progress: \(step.sentence)")
    }
    let open = situation?.exposure.map { "; \($0.condition.message)" }
    return Condition(.ready, true, "Serving", serving + (open ?? ""))
  }

  private func progressing(_ steps: [Step]) -> Condition {
    guard let step = steps.first(where: { !$0.isRefused }) else {
      return Condition(
        .progressing, false, steps.isEmpty ? "Converged" : "Blocked",
        steps.isEmpty ? "everything matches the spec" : "nothing more can be done: see Degraded")
    }
    return Condition(.progressing, true, step.reason.rawValue, step.sentence)
  }

  func degraded(_ steps: [Step], _ situation: Situation?) -> Condition {
    // A log of the first release runs without TLS because nobody asked for it; that is no fault of today.
    let refused = steps.filter { $0.isRefused && $0.reason != .tlsModeImmutable }
    let failed = steps.compactMap { step in step.refusal.map { "cannot \(step.title): \($0)" } }
    let sentences = refused.map(\.sentence) + failed
    if !sentences.isEmpty {
      return Condition(
        .degraded, true, refused.first?.reason.rawValue ?? "StepFailed", sentences.joined(separator: "; "))
    }
    if let interruption = situation?.whyClientsCannotWrite ?? steps.first(where: \.isFailure)?.sentence {
      return Condition(.degraded, false, "Interrupted", "\(interruption); this may end by itself")
    }
    let waiting = steps.first { $0.isWaiting && !Step.Reason.harmless.contains($0.reason) }
    guard let waiting else { return degradedAtRest(steps, situation) }
    // A lost server that is being replaced looks like a new one.
    let voters = situation?.cluster.voters.count ?? 0
    let wanted = situation?.spec.replicas ?? 0
    let state = voters > 0 && voters < wanted ? "\(voters) of \(wanted) servers vote" : "nothing has failed"
    return Condition(.degraded, false, Self.expectedReason, "\(state); waiting for \(waiting.object)")
  }

  /// Returns `Degraded` for a plan without obstacles. Only the servers can show that the log is well.
  private func degradedAtRest(_ steps: [Step], _ situation: Situation?) -> Condition {
    guard let situation else { return Condition(.degraded, false, Self.expectedReason, "no server was asked") }
    if let problem = situation.problemCondition(beside: steps) {
      return Condition(.degraded, false, "Interrupted", "\(problem.message); this may end by itself")
    }
    let doubt = situation.missingEvidence ?? situation.resizingCondition?.message
    let well = situation.exposure == nil ? "nothing needs attention" : "the log is open; nothing else needs attention"
    return Condition(.degraded, false, Self.expectedReason, doubt ?? well)
  }
}

extension Situation {
  /// Nil also before the first start and during hibernation.
  fileprivate var whyClientsCannotWrite: String? {
    guard builder.inputs.hasCluster, !spec.isHibernated else { return nil }
    guard let leader = cluster.leaderPod else { return "no leader answers, so clients may be unable to write" }
    return fitness(leader).isReachable ? nil : "Pod \(leader) leads, but \(fitness(leader).clause)"
  }
}

extension Step.Reason {
  /// Obstacles beside which the log serves as the spec asks.
  static let harmless: Set<Step.Reason> = [
    .producersRefused, .volumeFull, .volumeNotGrowing, .volumeAtLimit, .serverProblem,
    .storageImmutable, .serviceImmutable, .templatePending, .tlsModeImmutable, .unknownMember, .trustSpreading,
    .userRemoved, .claimDeleted, .holdInvalid, .usersSecretMissing, .usersSecretInvalid,
    .volumeTrial, .storageUnavailable, .archiveFailing, .zoneUnavailable, .configurationPending,
    .invalidSpec, .tryingChange, .certificateExpiring,
    .localBytesTooLarge, .quorumColocated, .replacementRefused, .issuerUnavailable, .certificatePending,
    .upgradeBlocked, .restartBlocked, .changeTakenBack, .exposedWithoutConsent, .restoreSkipped,
  ]

  /// Those of them that keep a part of the spec from being applied, until a person acts.
  static let unapplied: Set<Step.Reason> = [
    .restartBlocked, .changeTakenBack, .storageImmutable, .storageUnavailable, .serviceImmutable, .invalidSpec,
    .tlsModeImmutable, .restoreSkipped, .upgradeBlocked,
  ]
}

extension Step {
  /// Whether it has a part in making the log what the spec asks for. Trust spreads for minutes, and nobody notices; and what waits for other
  /// logs was asked for by nobody.
  var isUnderWay: Bool { !isRefused && reason != .trustSpreading && !isWaitingForTurn }

  /// See `RolloutTurns`.
  var isWaitingForTurn: Bool { reason == .operatorChanged && heldBackBy != nil }

  /// Whether it creates something that the log needs, which a placeholder is not.
  fileprivate var isCreation: Bool { if case .create = action { reason != .tryingChange } else { false } }

  /// For conditions: what is the matter with what.
  var sentence: String {
    let held = heldBackBy.map { " (held back: \($0))" } ?? ""
    switch action {
    case .await, .refuse: return object.type == .progLog ? because : "\(object): \(because)"
    default: return "\(title): \(because)\(held)"
    }
  }

  /// One entry of `status.plan`.
  var status: StatusObject<LogSchema.PlanEntry> {
    var status = StatusObject<LogSchema.PlanEntry>()
    status.step = title
    status.reason = "\(reason.rawValue): \(because)"
    status.heldBackBy = heldBackBy
    return status
  }
}
