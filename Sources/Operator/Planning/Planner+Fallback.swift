import KubernetesClient
import ProgLogClient

/// Tries a change of the pods, and takes it back if a server does not return.
///
/// Only Kubernetes knows whether a pod can run: it depends on free resources, quotas, other pods and autoscalers.
/// `status.rollout` has the deadline, and the failure before anything is taken back.
extension Planner {
  /// A server is given up only after this long without progress, because a look may fall between opening its log and
  /// its first answer. In seconds.
  static let progressGrace: Int64 = 60

  /// Returns what the servers go back to if a change fails, and whether they are to do so now.
  func fallback(_ situation: Situation) -> (fallback: Fallback?, isTakenBack: Bool) {
    guard var recorded = Fallback(in: situation.observation), canReturn(to: recorded, situation) else {
      return (present(situation), false)
    }
    if situation.statefulSet?.annotations[Names.appliedAnnotation] == recorded.stored.applied {
      recorded.claims = situation.claimUIDs
    }
    // A scale or a hibernation is no reason to stop a server again, and neither is a new operator for a person's typo.
    if let failure = situation.observation.status.rollout?.failure,
      failure.attempt == situation.attempt || failure.request == situation.request
    {
      return (recorded, true)
    }
    return (hasPassed(situation) ? present(situation) : recorded, false)
  }

  /// Reports a change that is not tried again until somebody asks for it.
  func takenBack(_ situation: Situation) -> [Step] {
    guard let failure = situation.failedChange else { return [] }
    let resource = situation.observation.resource
    return [
      refuse(
        .changeTakenBack, progLog(situation),
        because: "the change of the pods is taken back, because \(failure.message ?? "it failed"). Correct the spec, "
          + "or try again with: kubectl -n \(resource.namespace) annotate --overwrite plog \(resource.name) "
          + "\(Names.restartAnnotation)=$(date +%s)")
    ]
  }

  /// `status.rollout`.
  func describeRollout(_ situation: Situation, in status: inout LogStatus) {
    let builder = situation.builder
    guard Fallback(in: situation.observation) != nil,
      let fallback = builder.fallback(toRecordFor: builder.templateFingerprint)
    else {
      status.rollout = nil
      return
    }
    var rollout = StatusObject<LogSchema.Rollout>()
    rollout.fallback = fallback.digest
    rollout.failure = situation.failedChange
    rollout.failure?.attempt = situation.attempt
    if rollout.failure?.request != nil { rollout.failure?.request = situation.request }
    if rollout.failure == nil, !situation.spec.isHibernated, !situation.observation.resource.isPaused {
      if let statefulSet = situation.statefulSet, isSeen(statefulSet) {
        watch(&rollout, of: statefulSet, situation)
      } else {
        // No pod can be judged, and the deadline goes on.
        rollout.awaited = status.rollout?.awaited
      }
    }
    status.rollout = rollout
  }

  /// Follows the first server that is down with the new template, until it is ready or overdue.
  private func watch(
    _ rollout: inout StatusObject<LogSchema.Rollout>, of statefulSet: KubernetesObject,
    _ situation: Situation
  ) {
    let time = situation.observation.time
    guard let template = statefulSet.annotations[Names.appliedAnnotation],
      template == situation.builder.templateFingerprint
    else { return }
    let down = situation.wanted.filter { isDownWithNewTemplate($0, situation) }
    let previous = situation.observation.status.rollout?.awaited.flatMap { $0.template == template ? $0 : nil }
    guard let ordinal = down.first(where: { situation.podName($0) == previous?.pod }) ?? down.first else { return }
    var awaited = previous.flatMap { $0.pod == situation.podName(ordinal) ? $0 : nil } ?? StatusObject()
    // The pod's own times would begin again whenever a kubelet rejects it.
    let since = awaited.since?.seconds ?? time
    awaited.template = template
    awaited.pod = situation.podName(ordinal)
    awaited.since = StatusTime(seconds: since)
    let stillness = awaited.lastProgress.map { time - $0.seconds } ?? .max
    if isMakingProgress(ordinal, situation) {
      // Each new value is a write.
      if stillness >= Self.progressGrace / 2 { awaited.lastProgress = StatusTime(seconds: time) }
    } else if time - since >= situation.spec.rolloutDeadline, stillness >= Self.progressGrace {
      let hadTurn = statefulSet.annotations[Names.rolloutAnnotation] == template
      rollout.failure = failure(of: ordinal, isOperatorsChange: hadTurn, situation)
      return
    }
    rollout.awaited = awaited
  }

  private func failure(
    of ordinal: Int, isOperatorsChange: Bool, _ situation: Situation
  ) -> StatusObject<LogSchema.RolloutFailure> {
    let cause = unready(ordinal, situation)?.because ?? "it is not ready"
    var failure = StatusObject<LogSchema.RolloutFailure>()
    failure.attempt = situation.attempt
    failure.request = isOperatorsChange ? nil : situation.request
    failure.message =
      "Pod \(situation.podName(ordinal)) was not ready within spec.rolloutDeadline: "
      + (cause.hasSuffix(".") ? String(cause.dropLast()) : cause)
    // A pod that fails on a node would fail in other logs too. Room on the nodes is each log's own problem.
    if isOperatorsChange, let pod = situation.pod(ordinal), pod.unschedulableSince == nil { failure.haltsOthers = true }
    return failure
  }

  private func isDownWithNewTemplate(_ ordinal: Int, _ situation: Situation) -> Bool {
    // A new reader has nothing to go back to, and holds up no other server.
    if !situation.voting.contains(ordinal), situation.hasLeftCluster(ordinal) { return false }
    guard let pod = situation.pod(ordinal) else {
      // The StatefulSet may not have been asked for it yet, as while a certificate is missing.
      return !situation.voting.contains(ordinal) || ordinal < situation.currentReplicas ?? 0
    }
    return !pod.isReady && staleness(pod, situation) == nil && !situation.lacksKubelet(pod)
  }

  /// Whether a server opens its log, which its startup probe bounds, catches up, or waits for the others.
  private func isMakingProgress(_ ordinal: Int, _ situation: Situation) -> Bool {
    guard let pod = situation.pod(ordinal) else { return false }
    let cluster = situation.cluster
    guard cluster.reports[pod.name] != nil else {
      let server = pod.status["containerStatuses"]?.array?.first(where: Self.isServer)
      return server?[path: "state", "running"] != nil && server?["started"] == false && server?["restartCount"] == 0
    }
    guard cluster.leader != nil else { return situation.spec.servers > 1 }
    guard let member = cluster.member(pod.name) else { return true }
    return member.progress?.isActive == true && !cluster.isCaughtUp(member)
  }

  /// Returns what the servers run with now; nil if none shows that it works.
  private func present(_ situation: Situation) -> Fallback? {
    guard let statefulSet = situation.statefulSet, !situation.builder.inputs.isTemplateKept,
      situation.wanted.compactMap(situation.pod).contains(where: { $0.isReady && staleness($0, situation) == nil })
    else { return nil }
    let supported = situation.cluster.reports.values.map { Int64($0.supportedVersion) }.min()
    return Fallback(
      stored: StoredTemplate(of: statefulSet), settings: Self.settingsInForce(situation.name, situation.observation),
      claims: situation.claimUIDs, newestClusterVersion: [supported, situation.clusterVersion].compactMap(\.self).max())
  }

  /// The former pods must reach their volumes and the records in object storage, open them, and talk to the others.
  private func canReturn(to fallback: Fallback, _ situation: Situation) -> Bool {
    let tlsMode = fallback.stored.annotations[Names.tlsModeAnnotation] ?? ProgLogSpec.TLS.Mode.disabled.rawValue
    let server = fallback.stored.template[path: "spec", "containers"]?.array?.first(where: Self.isServer)
    let hasArchive = server?["env"]?.array?.contains { $0["name"] == "PROGLOG_ARCHIVE_URL" } ?? false
    if situation.hasVolume(outOfReachOf: fallback) { return false }
    return tlsMode == situation.builder.inputs.tlsMode.rawValue
      && situation.clusterVersion ?? 0 <= fallback.newestClusterVersion ?? 0
      && (hasArchive || situation.observation.status.archive?.remote == nil)
  }

  private func hasPassed(_ situation: Situation) -> Bool {
    guard let statefulSet = situation.statefulSet, isSeen(statefulSet),
      statefulSet.annotations[Names.appliedAnnotation] == situation.builder.templateFingerprint
    else { return false }
    return situation.wanted.allSatisfy { ordinal in
      situation.pod(ordinal).map { $0.isReady && staleness($0, situation) == nil } ?? false
    }
  }
}

extension Situation {
  /// The failure for which the former template is in force.
  var failedChange: StatusObject<LogSchema.RolloutFailure>? {
    builder.inputs.isTakenBack ? observation.status.rollout?.failure : nil
  }

  /// Whether a pod that gets the StatefulSet's template can get another one back.
  var hasWayBack: Bool {
    builder.inputs.fallback.map { $0.stored.applied != statefulSet?.annotations[Names.appliedAnnotation] } ?? false
  }

  fileprivate var claimUIDs: [String] { wanted.compactMap(claim).map(\.uid) }

  /// Whether a server has got a volume for other nodes than those of the former pods, or waits for one of another class.
  fileprivate func hasVolume(outOfReachOf fallback: Fallback) -> Bool {
    guard let statefulSet, StoredTemplate(of: statefulSet).placement != fallback.stored.placement else { return false }
    let claims = wanted.compactMap(claim)
    let isClassNew = claims.contains(where: \.isToBeReplaced)
    return claims.contains { !fallback.claims.contains($0.uid) && (isClassNew || $0.spec["volumeName"]?.string != nil) }
  }

  /// Identifies what a try depends on.
  fileprivate var attempt: String { "\(builder.templateFingerprint ?? "")/\(spec.rolloutDeadline)" }

  /// Changes whenever a person asks for something.
  fileprivate var request: String { "\(observation.resource.generation)/\(builder.inputs.restartToken ?? "")" }

  /// The newest that a leader has reported.
  fileprivate var clusterVersion: Int64? {
    cluster.leader.map { Int64($0.clusterVersion) } ?? observation.status.clusterVersion?.present
  }
}
