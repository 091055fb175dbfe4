import KubernetesClient
import Logging
import ProgLogClient
import Telemetry
import Tracing

/// Brings one ProgLog closer to what it asks for: looks, plans, takes the steps that may be taken now, writes the status
/// if it says anything new. Waits for nothing: what it would wait for changes an object, or is looked at again after a while.
struct Reconciler: Sendable {
  let observer: Observer
  let planner: Planner
  let events: EventRecorder
  var metrics = LogMetrics()
  /// Ours; nil: no other sees the same logs.
  var installation: Installation?
  /// Whether it runs for the Lease, by which others can tell that it is there. Otherwise it leaves no marks.
  var isElected = true
  var neighbours = Neighbours()
  var rollouts = Rollouts()
  let states = LogStates()
  let logsWithVolumes = LogsWithVolumes()
  /// Nil: ProgLogMirrors are not served.
  var mirrorClient: (any MirrorClient)?
  /// Nil: ProgLogQueues are not served.
  var queueClient: (any QueueClient)?
  /// The time as RFC 3339.
  let now: @Sendable () -> String

  private var api: any KubernetesAPI { observer.api }
  private var view: ObjectCache { observer.view }

  func reconcile(_ key: ObjectKey, logger: Logger) async -> PassResult {
    do throws(KubernetesError) {
      guard let seen = view.object(.progLog, key) else {
        forget(key)
        try await reportAbsence(of: key, logger: logger)
        return PassResult(delay: try await settleVolumes(ofDeleted: key, logger: logger))
      }
      if let known = states[key], known.uid != seen.uid { forget(key) }
      guard let resource = try await take(seen, logger: logger) else {
        return PassResult(delay: Self.foreignObjectInterval)
      }
      guard !resource.isBeingDeleted else {
        forget(key)
        try await reportDeletion(of: resource, logger: logger)
        return PassResult()
      }
      var state = states[key] ?? LogState(uid: resource.uid)
      defer { states[key] = state }
      state.otherInstallation = nil
      return try await serve(releaseScale(of: resource, logger: logger), &state, logger: logger)
    } catch {
      states[key]?.restartQueueDeletions()
      return PassResult(errors: [error])
    }
  }

  /// Drops the state of a log that this operator no longer serves, and takes the log out of the stores that all logs share.
  func forget(_ key: ObjectKey) {
    if let uid = states[key]?.uid { observer.adminCertificates.forget(uid: uid) }
    if states[key]?.replacements.mayKeepVolumes == true { logsWithVolumes[key] = true }
    states[key] = nil
    metrics.forget(key)
    rollouts.forget(key, in: view)
  }

  private func reportAbsence(of key: ObjectKey, logger: Logger) async throws(KubernetesError) {
    try await refuseTeams(of: key, logger: logger)
    let missing = MirrorHealth(.logMissing, "there is no ProgLog \(key): create it, or correct spec.log")
    try await refuseMirrors(of: key, missing, logger: logger)
  }

  private func reportDeletion(of resource: KubernetesObject, logger: Logger) async throws(KubernetesError) {
    logger.info("being deleted; the garbage collector removes what it owns")
    try await refuseMirrors(of: resource.key, MirrorHealth(.logMissing, "the log is being deleted"), logger: logger)
    guard !resource.finalizers.isEmpty else { return }
    try await write(planner.statusOfDeletion(resource, now: now()), of: resource, [], logger: logger)
  }

  /// Serves the log and each kind of resource that names it. The failure of one kind does not hold up another.
  /// - Throws: if nothing can be served, because the log cannot be observed or its namespace is being deleted.
  private func serve(
    _ resource: KubernetesObject, _ state: inout LogState, logger: Logger
  ) async throws(KubernetesError) -> PassResult {
    state.refusals.expire(at: observer.time())
    var planned = try await plan(resource, &state)
    let executable = planned.steps.filter(\.isExecutable)
    let failure = try await perform(executable, planned.assessment, &state.refusals, logger: logger)
    var result = PassResult()
    await result.add { () throws(KubernetesError) in
      if !executable.isEmpty { planned = try await plan(resource, &state) }
      let status = try await publish(planned, &state.journal, logger: logger)
      if case .kubernetes(let error) = failure { throw error }
      return delay(planned, status, state.refusals, hasActed: !executable.isEmpty)
    }
    let assessment = planned.assessment
    if failure == nil, executable.contains(where: { $0.reason == .volumeTight }) {
      await reportLargestTopics(assessment, logger: logger)
    }
    await result.add { () throws(KubernetesError) in try await serveMirrors(assessment, logger: logger) }
    await result.add { () throws(KubernetesError) in
      try await serveUsers(assessment, planned.steps, logger: logger)
      return nil
    }
    await result.add { () throws(KubernetesError) in try await serveTopics(assessment, &state, logger: logger) }
    await result.add { () throws(KubernetesError) in try await serveQueues(assessment, &state, logger: logger) }
    return result
  }

  private typealias Planned = (assessment: Assessment, steps: [Step])

  /// Observes the current state and plans the steps to take.
  private func plan(_ resource: KubernetesObject, _ state: inout LogState) async throws(KubernetesError) -> Planned {
    var assessment = try await observer.observe(resource, planner, state.refusals, state.replacements)
    state.replacements = assessment.valid?.situation.replacementMemory ?? ReplacementMemory()
    let turn = rollouts.turn(of: assessment, planner, in: view)
    if turn != .none {
      var observation = assessment.observation
      observation.turn = turn
      assessment = planner.assess(observation)
    }
    let steps = planner.plan(assessment)
    if turn == .granted, !steps.contains(where: { $0.isExecutable && $0.object.type == .statefulSet }) {
      rollouts.decline(resource.key)
    }
    let hasUnknownOutcome = steps.contains(where: \.needsConfirmation)
    let newPod = assessment.valid.flatMap { planner.podToTry(steps, $0.situation) }
    guard hasUnknownOutcome || newPod != nil else { return (assessment, steps) }
    var observation = assessment.observation
    if hasUnknownOutcome { try await observer.confirm(&observation) }
    if let newPod {
      observation.podRefusal = try await observer.tryPod(newPod.ordinal, template: newPod.template, observation)
    }
    let confirmed = planner.assess(observation)
    return (confirmed, planner.plan(confirmed))
  }

  /// - Returns: the first failure.
  /// - Throws: if the log's namespace is being deleted.
  private func perform(
    _ steps: [Step], _ assessment: Assessment, _ refusals: inout Refusals, logger: Logger
  ) async throws(KubernetesError) -> StepError? {
    var (taken, refused, failure): ([Step], [Step], StepError?) = ([], [], nil)
    defer { log(Journal.lines(taken: taken), to: logger) }
    for step in steps where !refused.contains(where: step.needs) {
      do {
        try await withSpan(step.title, ["proglog.reason": "\(step.reason.rawValue)"]) { _ throws(StepError) in
          try await perform(step, assessment, logger: logger)
        }
        refusals.succeeded(step.action)
        taken.append(step)
      } catch {
        var level = Logger.Level.warning
        if case .kubernetes(let cause) = error, cause.isNamespaceTerminating {
          guard step.object.namespace != nil else { throw cause }
          level = .debug
        }
        logger.log(
          level: level, "cannot \(step.title)", metadata: ["reason": "\(step.reason.rawValue)", "error": "\(error)"])
        failure = failure ?? error
        // A transient error affects the other steps too: nobody answers, or the observation is stale.
        guard error.isRefusal else { break }
        refusals.refused(step.action, error.description, at: assessment.observation.time)
        refused.append(step)
      }
    }
    return failure
  }

  private func log(_ lines: [Journal.Line], to logger: Logger) {
    for line in lines {
      var metadata: Logger.Metadata = ["reason": "\(line.reason.rawValue)", "because": "\(line.because)"]
      metadata["held-back-by"] = line.heldBackBy.map { "\($0)" }
      logger.info("\(line.message)", metadata: metadata)
    }
  }

  private func perform(_ step: Step, _ assessment: Assessment, logger: Logger) async throws(StepError) {
    guard let situation = assessment.valid?.situation else { preconditionFailure("\(step) for a spec that is invalid") }
    let key = situation.observation.identity.key(step.object)
    let type = step.object.type
    switch step.action {
    case .create(let desired) where [.pod, .persistentVolumeClaim].contains(type):
      // These cannot be changed later, so they are taken as admission leaves them, and never written over another.
      do { view.expectations.wrote(try await api.create(desired.object, as: type), as: type) } catch {
        throw .kubernetes(error)
      }
    case .create(let desired), .change(let desired): try await apply(desired, logger: logger)
    case .delete(let uid): try await delete(type, key, onlyIf: .uid(uid), .background)
    case .restart(let preconditions): try await delete(type, key, onlyIf: preconditions, .background)
    case .forceDelete(let uid):
      do { try await api.forceDelete(pod: key, uid: uid) } catch { throw .kubernetes(error) }
      view.expectations.deleted(type, key, uid: uid)
    case .patchVolume(let patch):
      let volume = ObjectKey(namespace: "", name: step.object.name)
      do { _ = try await api.mergePatch(type, volume, patch) } catch { throw .kubernetes(error) }
    case .orphan(let uid): try await delete(type, key, onlyIf: .uid(uid), .orphan)
    case .certify(let work): try await write(work, situation, logger: logger)
    case .adopt(let owners, let version):
      try await patch(
        type, key, ["metadata": ["resourceVersion": .string(version), "ownerReferences": .array(owners)]])
    case .refresh(let request):
      let annotation = JSONValue.string(request.annotation(at: situation.observation.time))
      try await patch(type, key, ["metadata": ["annotations": .object([Names.refreshAnnotation: annotation])]])
    case .administer(let change):
      do {
        try await observer.members.carryOut(change, at: observer.endpoint(ofPod: change.pod, situation))
      } catch {
        throw .member(error)
      }
    case .await, .refuse: preconditionFailure("\(step) is not ours to take")
    }
    if step.reason == .passwordReplaced, let user = step.user.flatMap({ view.object(.progLogUser, $0) }) {
      let message = "\(step.object): \(step.because)"
      logger.warning("\(message)", metadata: ["reason": "\(step.reason.rawValue)"])
      await events.record(.warning, reason: step.reason.rawValue, message, about: user)
    }
    await events.record(
      .normal, reason: step.reason.rawValue, "\(step.title): \(step.because)", about: assessment.observation.resource,
      annotations: Self.pass(logger))
  }

  /// Keys are written over the very Secret that was planned with, or not at all: another operator may have written others a
  /// moment ago, and servers may show them already.
  private func write(_ work: CertificateWork, _ situation: Situation, logger: Logger) async throws(StepError) {
    let observation = situation.observation
    let desired: DesiredObject
    do {
      desired = try CertificateIssuer(situation.builder, observation).secret(for: work)
    } catch {
      throw .certificates("\(error)")
    }
    var observed = observation.objects[desired.reference]
    if let found = observed, let leftovers = desired.leftovers(in: found) {
      observed = try await patch(desired.type, found.key, leftovers)
    }
    let stored: KubernetesObject
    do {
      if let observed {
        stored = try await api.apply(
          desired.replacing(observed), as: desired.type, fieldManager: Names.fieldManager)
      } else {
        stored = try await api.create(desired.replacing(nil), as: desired.type)
      }
    } catch {
      throw .kubernetes(error)
    }
    // The API server may return an empty entry as null.
    var expected = desired
    expected.object.content["data"] = .object((desired.object.content["data"]?.object ?? [:]).filter { $0.value != "" })
    try await accept(stored, as: expected, logger: logger)
  }

  @discardableResult
  private func patch(
    _ type: ResourceType, _ key: ObjectKey, _ patch: JSONValue
  ) async throws(StepError) -> KubernetesObject {
    do {
      let stored = try await api.mergePatch(type, key, patch)
      view.expectations.wrote(stored, as: type)
      return stored
    } catch {
      throw .kubernetes(error)
    }
  }

  private func apply(_ desired: DesiredObject, logger: Logger) async throws(StepError) {
    var stored: KubernetesObject
    do {
      stored = try await api.apply(desired.body, as: desired.type, fieldManager: Names.fieldManager)
      if let removals = desired.removals(from: stored) {
        let patch: JSONValue = ["metadata": ["resourceVersion": .string(stored.resourceVersion)], "spec": removals]
        stored = try await api.mergePatch(desired.type, stored.key, patch)
      }
    } catch {
      throw .kubernetes(error)
    }
    try await accept(stored, as: desired, logger: logger)
  }

  /// Takes the API server's answer to a write, with the changes of admission that plans can live with.
  private func accept(_ answer: KubernetesObject, as desired: DesiredObject, logger: Logger) async throws(StepError) {
    var stored = answer
    view.expectations.wrote(stored, as: desired.type)
    if let difference = desired.drift(in: stored), let acceptance = desired.acceptance(of: stored) {
      stored = try await patch(desired.type, stored.key, acceptance)
      logger.notice("admission has changed \(desired.reference)", metadata: ["field": "\(difference)"])
    }
    // Somebody between us and the store, a webhook say, undoes what we write. Writing on would never end.
    if let difference = desired.drift(in: stored) {
      throw .kubernetes(
        .malformed(
          "the API server stored a different value than the one applied, at \(difference): exempt "
            + "\(desired.reference) from the admission rule that changes it"))
    }
  }

  private func delete(
    _ type: ResourceType, _ key: ObjectKey, onlyIf preconditions: DeletePreconditions, _ propagation: DeletePropagation
  )
    async throws(StepError)
  {
    do {
      try await api.delete(type, key, onlyIf: preconditions, propagation: propagation)
    } catch {
      throw .kubernetes(error)
    }
    view.expectations.deleted(type, key, uid: preconditions.uid)
  }
}

// MARK: - When to look again

extension Reconciler {
  /// Objects without our labels are in no cache, so nobody tells us when one that is in our way is gone.
  static let foreignObjectInterval = Duration.seconds(20)
  /// Nothing tells us what happens between the servers while a change is under way.
  static let changeInterval = Duration.seconds(1)
  /// Certificates reach the pods when their kubelets next look, within about a minute.
  static let trustInterval = Duration.seconds(5)
  /// Elections and addresses of a log at rest are for the status only.
  static let restInterval = Duration.seconds(60)
  /// The pause after a step. It is short because the step's effect shows at once.
  static let nextStepInterval = Duration.milliseconds(200)

  /// Returns the time after which the log itself needs another pass, even if no watch reports a change.
  private func delay(_ planned: Planned, _ status: LogStatus, _ refusals: Refusals, hasActed: Bool) -> Duration? {
    let assessment = planned.assessment
    let time = assessment.observation.time
    let delays = [
      untilStepsAdvance(planned.steps, assessment, hasActed: hasActed), untilOutsideIsPolled(planned.steps),
      untilLeaderMoves(status, at: time), untilVersionRises(assessment), untilArchiveIsDue(assessment),
      untilServersAreChecked(assessment), untilChangeIsJudged(status, assessment), refusals.pause(at: time),
    ]
    return delays.compactMap(\.self).min()
  }

  private func untilStepsAdvance(_ steps: [Step], _ assessment: Assessment, hasActed: Bool) -> Duration? {
    if steps.contains(where: \.isExecutable) { return hasActed ? Self.nextStepInterval : .zero }
    let reasons = Set(steps.map(\.reason))
    // Else what holds restarts back is for a person to change.
    let isFree = assessment.observation.podRefusal == nil && !reasons.contains(.claimDeleted)
    if !reasons.isDisjoint(with: Step.Reason.betweenServers) || isFree && steps.contains(where: \.isHeldBackByServers) {
      return Self.changeInterval
    }
    if reasons.contains(.trustSpreading) { return Self.trustInterval }
    if !reasons.isDisjoint(with: Step.Reason.unwatched) || assessment.observation.podRefusal != nil {
      return Self.foreignObjectInterval
    }
    if assessment.observation.pods.contains(where: { $0.unschedulableSince != nil }) {
      return Self.foreignObjectInterval
    }
    // No server has answered yet. A change of a pod starts the next pass.
    guard !assessment.observation.answers.isEmpty else { return nil }
    return min(Self.restInterval, untilCertificatesChange(assessment))
  }

  /// A rollout acts on what the status has recorded. No watch tells when a server settles or misses its deadline.
  private func untilChangeIsJudged(_ status: LogStatus, _ assessment: Assessment) -> Duration? {
    guard status.rollout == assessment.observation.status.rollout else { return Self.nextStepInterval }
    return status.rollout?.awaited == nil || assessment.observation.resource.isPaused ? nil : Self.changeInterval
  }

  private func untilVersionRises(_ assessment: Assessment) -> Duration? {
    assessment.valid.flatMap { VersionRise($0.situation) }.map {
      .seconds(max(1, $0.due - assessment.observation.time))
    }
  }

  /// No watch tells when an archive begins to work.
  private func untilArchiveIsDue(_ assessment: Assessment) -> Duration? {
    guard let situation = assessment.valid?.situation, situation.spec.archive != nil,
      let leader = situation.cluster.leader
    else { return nil }
    return leader.restorableUntil == nil || leader.archiveProblem != nil ? .seconds(15) : nil
  }

  private func untilCertificatesChange(_ assessment: Assessment) -> Duration {
    guard let time = assessment.valid?.certificates.nextChange else { return Self.restInterval }
    return .seconds(max(1, time - assessment.observation.time))
  }
}

extension Step.Reason {
  /// Reasons that can end without a change to any Kubernetes object.
  fileprivate static let betweenServers: Set<Step.Reason> = [
    .memberSilent, .memberCatchingUp, .leaderMissing, .changeInFlight, .quorumLost, .configurationPending,
  ]
}

extension Step.Reason {
  /// Reasons that depend on changes by others that no cache shows.
  fileprivate static let unwatched: Set<Step.Reason> = [
    .notOwned, .deletionPending, .secretMissing, .claimDeleted, .storageUnavailable,
    .usersSecretMissing, .usersSecretInvalid, .configurationIgnored, .restartBlocked, .volumeKept, .successorFailed,
  ]
}

extension Step {
  fileprivate var isHeldBackByServers: Bool {
    guard heldBackBy != nil else { return false }
    switch action {
    case .administer, .restart: return true
    default: return false
    }
  }
}

// MARK: - Failures

/// Why a step was not taken.
enum StepError: Error, Sendable, Hashable, CustomStringConvertible {
  case kubernetes(KubernetesError)
  case member(MemberError)
  case certificates(String)

  var description: String {
    switch self {
    case .kubernetes(let error): error.description
    case .member(let error): error.description
    case .certificates(let problem): problem
    }
  }
}

extension StepError {
  /// Whether it stays so until somebody does something, and is for the status; the rest is repeated, and logged.
  ///
  /// This includes 500, which server-side apply returns for an unknown or mistyped field, and for a webhook that cannot be reached.
  var isRefusal: Bool {
    switch self {
    case .kubernetes(let error): error.code == 500 || !error.isWorthRepeating && !error.isConflict
    case .member(let error): !error.mayPass
    case .certificates: true
    }
  }
}

// MARK: - Status

extension Reconciler {
  /// Reports the remaining steps in the operator's log, the metrics and the status, and returns that status.
  private func publish(
    _ planned: Planned, _ journal: inout Journal, logger: Logger
  ) async throws(KubernetesError) -> LogStatus {
    let observation = planned.assessment.observation
    log(journal.lines(planned: planned.steps, at: observation.time), to: logger)
    let status = planner.status(planned.assessment, steps: planned.steps, now: now())
    measure(planned.assessment, planned.steps.filter(\.isOfLog), status)
    try await write(status, of: observation.resource, planned.steps, logger: logger)
    return status
  }

  private func measure(_ assessment: Assessment, _ steps: [Step], _ status: LogStatus) {
    let key = assessment.observation.resource.key
    guard let situation = assessment.valid?.situation else { return metrics.record(conditionsOf: status, of: key) }
    var expiries: [String: Int64] = [:]
    expiries["authority"] = status.certificates?.authorityExpiry.flatMap(OperatorClock.seconds(of:))
    expiries["leaf"] = status.certificates?.earliestExpiry.flatMap(OperatorClock.seconds(of:))
    expiries["kafka-external"] = situation.externalCertificateExpiry
    metrics.record(LogMetrics.Sample(situation, steps: steps, status: status, expiries: expiries), of: key)
  }

  func write(
    _ status: LogStatus, of resource: KubernetesObject, _ steps: [Step], logger: Logger
  ) async throws(KubernetesError) {
    guard Planner.isChanged(status, after: LogStatus(of: resource)) else { return }
    // A person may have given it to another operator since the pass began.
    let holder = view.object(.progLog, resource.key).flatMap { Installation(serving: $0) }
    guard holder == Installation(serving: resource) else { return }
    let object = KubernetesObject([
      "apiVersion": .string(ResourceType.progLog.apiVersion), "kind": .string(ResourceType.progLog.kind),
      "metadata": ["name": .string(resource.name), "namespace": .string(resource.namespace)], "status": status.json,
    ])
    let stored: KubernetesObject
    do {
      stored = try await api.applyStatus(object, as: .progLog, fieldManager: Names.fieldManager)
    } catch  where error.isNotFound {
      return  // Deleted meanwhile.
    }
    view.expectations.wrote(stored, as: .progLog)
    await report(from: resource, to: stored, steps, logger: logger)
  }

  /// Ties an event to the log lines of the pass that it is from.
  private static func pass(_ logger: Logger) -> [String: String] {
    logger[metadataKey: "reconcile"].map { [Names.reconcileAnnotation: "\($0)"] } ?? [:]
  }

  /// Every topic and queue may have lost something, and their teams do not see the log's status.
  private func reportRecovery(of log: KubernetesObject, logger: Logger) async {
    guard let message = LogStatus(of: log).lastRecovery?.message else { return }
    logger.warning("\(message)")
    let resources = [ResourceType.progLogTopic, .progLogQueue].flatMap { view.children($0, of: log.key) }
    for object in [log] + resources.filter({ (TopicStatus(of: $0).id ?? QueueStatus(of: $0).queue) != nil }) {
      await events.record(.warning, reason: "Recovered", message, about: object)
    }
  }

  /// Says what is new: steps that are now refused, and conditions that turned.
  private func report(
    from old: KubernetesObject, to new: KubernetesObject, _ steps: [Step], logger: Logger
  ) async {
    let previous = LogStatus(of: old)
    let status = LogStatus(of: new)
    let known = Set(previous.plan ?? [])
    for step in steps where step.isRefused && step.isOfLog && !known.contains(step.status) {
      logger.log(
        level: step.reason == .quorumLost ? .error : .warning, "\(step.object) needs attention",
        metadata: ["reason": "\(step.reason.rawValue)", "because": "\(step.because)"])
    }
    if old.abandonedClusterIDs != new.abandonedClusterIDs { await reportRecovery(of: new, logger: logger) }
    // A planned restart makes the log unready too.
    let isWaitingForPod = status.ready?.hasReason(.podNotReady) == true
    let degraded = status.condition(.degraded)
    let isExpected =
      degraded?.isTrue == true
      ? isWaitingForPod && !steps.contains(where: \.isFailure) : degraded?.reason == Planner.expectedReason
    for type in [Condition.Kind.ready, .degraded, .held, .grantsOverlap] {
      guard let condition = status.condition(type) else { continue }
      let reason = condition.reason
      let message = condition.message
      let before = previous.condition(type)
      let hasTurned = condition.isTrue != (before?.isTrue ?? false)
      guard hasTurned || (type != .ready && condition.isTrue && reason != before?.reason) else { continue }
      let isGood =
        type == .ready ? condition.isTrue || isExpected : !condition.isTrue
      logger.log(
        level: isGood ? .notice : .warning, "\(type.rawValue) is \(condition.statusText)",
        metadata: ["reason": "\(reason)", "because": "\(message)"])
      await events.record(
        isGood ? .normal : .warning, reason: reason, message, about: new, annotations: Self.pass(logger))
    }
  }
}
