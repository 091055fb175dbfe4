import KubernetesClient
import ProgLogClient

/// Derives the phase of a rollout from an observation.
extension Rollout {
  /// A server is given up only after this long without progress, because a look may fall between opening its log and
  /// its first answer. In seconds.
  static let progressGrace: Int64 = 60
  /// A quota counts a deleted pod for a moment longer. In seconds.
  private static let refusalGrace: Int64 = 30

  /// Returns nil if all servers have proved the spec's template, or if none shows that another one works.
  /// - Parameter recorded: The way back that an earlier pass has recorded.
  init?(_ situation: Situation, recorded: Fallback?) {
    let builder = situation.builder
    let status = situation.observation.status
    guard builder.inputs.hasCluster, let fallback = recorded ?? situation.workingTemplate else { return nil }
    self.fallback = fallback
    wanted = builder.wantedTemplate
    let resource = situation.observation.resource
    let lastSpec = status.observedGeneration == resource.generation ? resource.spec : status.lastValidSpec
    formerSpec = status.rollout == nil ? lastSpec : status.rollout?.formerSpec
    omitsPlaceholders =
      status.rollout?.template == wanted.applied && status.rollout?.omitsPlaceholders == true
      || situation.observation.podRefusal?.contains("exceeded quota") == true
        && situation.wanted.contains(where: situation.hasPlaceholder)
    formerMarks = builder.marks(of: fallback.stored)
    wantedMarks = builder.marks(of: wanted)
    let applied = situation.statefulSet?.annotations[Names.appliedAnnotation]
    if applied == fallback.stored.applied { self.fallback.claims = claimsOfFormerPods(situation) }
    guard canReturn(situation) else {
      guard applied != wanted.applied else { return nil }
      phase = .irreversible
      return
    }
    // A scale or a hibernation is no reason to stop a server again, and neither is a new operator for a person's typo.
    if var failure = status.rollout?.failure,
      failure.attempt == attempt(situation) || failure.request == Self.request(situation)
    {
      failure.attempt = attempt(situation)
      if failure.request != nil { failure.request = Self.request(situation) }
      phase = .takenBack(failure)
      return
    }
    guard fallback.stored.applied != wanted.applied, let next = advance(situation) else { return nil }
    phase = next
  }

  // MARK: Transitions

  /// Returns nil when the last server has settled.
  private func advance(_ situation: Situation) -> Phase? {
    guard !situation.builder.inputs.isTemplateKept else { return .waiting }
    let servers = situation.wanted.filter { isProving($0, situation) }
    guard !servers.isEmpty else { return nil }
    guard !situation.spec.isHibernated, !situation.observation.resource.isPaused else { return .between }
    let changed = servers.compactMap(situation.pod).filter(hasChange)
    for pod in changed {
      guard let crash = situation.whyBroken(pod) else { continue }
      return fail("Pod \(pod.name) failed with it: \(crash)", isServersOwn: true, situation)
    }
    if let phase = recordedTry(situation).flatMap({ follow($0, situation) }) { return phase }
    if let pod = changed.first(where: { !situation.isSettled($0) }) {
      return follow(newTry(of: pod.name, stopping: nil, situation), situation)
    }
    // The former template may be what Kubernetes refuses, and then there is no pod to stop.
    if let ordinal = servers.first(where: situation.isPodRefused) {
      return follow(newTry(of: situation.podName(ordinal), stopping: nil, situation), situation)
    }
    return changed.count == servers.count ? nil : .between
  }

  /// Returns nil when the try is over, and has not failed.
  private func follow(_ recorded: Try, _ situation: Situation) -> Phase? {
    guard let name = recorded.pod, let ordinal = situation.ordinal(of: name), situation.wanted.contains(ordinal) else {
      return nil
    }
    let pod = situation.pod(ordinal)
    var current = recorded
    if current.started == nil, let pod, pod.uid != current.stopped, hasChange(pod) { current.started = pod.uid }
    if current.started == nil {
      if let pod, !pod.isBeingDeleted || situation.lacksKubelet(pod) {
        return .opening(newTry(of: name, stopping: current.stopped, situation))
      }
      // The StatefulSet has yet to be asked for a reader that is to vote.
      if pod == nil, situation.voting.contains(ordinal), ordinal >= situation.currentReplicas ?? .max { return nil }
    } else if !isProving(ordinal, situation) {
      return nil
    } else if pod?.uid != current.started || pod?.isBeingDeleted == true {
      return fail("Pod \(name) was deleted or evicted before it had settled", isServersOwn: false, situation)
    }
    // The change may be the cure for servers that keep crashing, so their crashes do not count while this one serves.
    let isServing = current.started != nil && pod?.isReady == true
    let witnesses = (current.others ?? []).filter { !isServing || $0.hasSuffix("/0") }
    if let lost = witnesses.compactMap(situation.lostServer).first {
      return fail("Pod \(lost) was lost while Pod \(name) was trying it", isServersOwn: false, situation)
    }
    if let pod, current.started != nil, situation.isSettled(pod) { return nil }
    current.others = Set((current.others ?? []) + situation.runningVoters(without: name)).sorted()
    current.since = current.since ?? StatusTime(seconds: situation.observation.time)
    if pod?.isReady != true, let failure = wait(for: ordinal, &current, situation) { return failure }
    return current.started == nil ? .opening(current) : .proving(current)
  }

  /// Returns the failure once a server that is not ready cannot be waited for any longer.
  private func wait(for ordinal: Int, _ current: inout Try, _ situation: Situation) -> Phase? {
    let pod = situation.pod(ordinal)
    let time = situation.observation.time
    let waited = time - (current.since?.seconds ?? time)
    let stillness = current.lastProgress.map { time - $0.seconds } ?? .max
    if pod.map(situation.lacksKubelet) == true { return nil }
    if situation.isMakingProgress(ordinal) {
      // Each new value is a write.
      if stillness >= Self.progressGrace / 2 { current.lastProgress = StatusTime(seconds: time) }
      return nil
    }
    let deadline = situation.spec.rolloutDeadline + (pod?.wasReady == true ? situation.spec.rolloutSettlingTime : 0)
    let verdict: String
    if pod?.unschedulableSince != nil, situation.nodeToKeep(ordinal) != nil, !situation.hasPlaceholder(ordinal) {
      verdict = "cannot wait for a node, because no placeholder pod keeps the one with its volume from being removed"
    } else if situation.isPodRefused(ordinal), waited >= Self.refusalGrace {
      verdict = "was rejected"
    } else if waited >= deadline, stillness >= Self.progressGrace {
      verdict = "was not ready within spec.rolloutDeadline"
    } else {
      return nil
    }
    let cause = situation.unready(ordinal)?.because ?? "it is not ready"
    // Room on the nodes is each log's own problem.
    return fail(
      "Pod \(situation.podName(ordinal)) \(verdict): \(cause)",
      isServersOwn: pod != nil && pod?.unschedulableSince == nil,
      situation)
  }

  /// - Parameter isServersOwn: Whether the change would fail in other logs too.
  private func fail(_ message: String, isServersOwn: Bool, _ situation: Situation) -> Phase {
    let isOperatorsChange = situation.statefulSet?.annotations[Names.rolloutAnnotation] == wanted.applied
    var failure = Failure()
    failure.attempt = attempt(situation)
    failure.request = isOperatorsChange ? nil : Self.request(situation)
    failure.message = message.hasSuffix(".") ? String(message.dropLast()) : message
    if isOperatorsChange, isServersOwn { failure.haltsOthers = true }
    return .failing(failure)
  }

  /// - Parameter uid: The pod that makes way for the one with the change.
  func newTry(of name: String, stopping uid: String?, _ situation: Situation) -> Try {
    var new = Try()
    new.pod = name
    new.stopped = uid
    new.others = situation.runningVoters(without: name)
    return new
  }

  private func recordedTry(_ situation: Situation) -> Try? {
    situation.observation.status.rollout.flatMap { $0.template == wanted.applied ? $0.awaited : nil }
  }

  /// Identifies what a try depends on.
  private func attempt(_ situation: Situation) -> String {
    "\(wanted.applied ?? "")/\(situation.spec.rolloutDeadline)"
  }

  /// Changes whenever a person asks for something.
  private static func request(_ situation: Situation) -> String {
    "\(situation.observation.resource.generation)/\(situation.builder.inputs.restartToken ?? "")"
  }

  // MARK: The way back

  /// The former pods must find what they mount, reach and open their records, and talk to the others.
  private func canReturn(_ situation: Situation) -> Bool {
    let tlsMode = fallback.stored.annotations[Names.tlsModeAnnotation] ?? ProgLogSpec.TLS.Mode.disabled.rawValue
    let server = fallback.stored.template[path: "spec", "containers"]?.array?.first(where: \.isServer)
    let hasArchive = server?["env"]?.array?.contains { $0["name"] == "PROGLOG_ARCHIVE_URL" } ?? false
    let absent = situation.observation.absent
    let lacksSource = !absent.isEmpty && !absent.isDisjoint(with: fallback.stored.sources.subtracting(wanted.sources))
    return tlsMode == situation.builder.inputs.tlsMode.rawValue && !hasMovedVolume(situation) && !lacksSource
      && situation.clusterVersion ?? 0 <= fallback.newestClusterVersion ?? 0
      && (hasArchive || situation.observation.status.archive?.remote == nil)
  }

  /// Whether a server has got a volume for other nodes than those of the former pods, or waits for one of another class.
  private func hasMovedVolume(_ situation: Situation) -> Bool {
    guard wanted.placement != fallback.stored.placement else { return false }
    let claims = situation.wanted.compactMap(situation.claim)
    let isClassNew = claims.contains(where: \.isToBeReplaced)
    return claims.contains { !fallback.claims.contains($0.uid) && (isClassNew || $0.spec["volumeName"]?.string != nil) }
  }

  private func claimsOfFormerPods(_ situation: Situation) -> [String] {
    let trying = situation.observation.status.rollout?.awaited?.pod
    return situation.wanted.compactMap { ordinal in
      let isFormer = situation.podName(ordinal) != trying && situation.pod(ordinal).map(hasFormerTemplate) != false
      return situation.claim(ordinal).flatMap { isFormer || fallback.claims.contains($0.uid) ? $0.uid : nil }
    }
  }

  /// Whether the change has to prove itself on this server. A new reader has nothing to lose, and holds up no other.
  private func isProving(_ ordinal: Int, _ situation: Situation) -> Bool {
    guard !situation.voting.contains(ordinal) else { return wantedMarks.voter != formerMarks.voter }
    return wantedMarks.reader != formerMarks.reader && !situation.hasLeftCluster(ordinal)
  }
}

/// The evidence on which a rollout decides.
extension Situation {
  var rollout: Rollout? { builder.inputs.rollout }

  /// Whether a pod has been ready for `spec.rolloutSettlingTime`. A restart of its server begins that time again.
  func isSettled(_ pod: KubernetesObject) -> Bool { pod.isReady && settlingEnd(of: pod) <= observation.time }

  /// In seconds since 1970.
  func settlingEnd(of pod: KubernetesObject) -> Int64 {
    guard spec.rolloutSettlingTime > 0, let ready = pod.readinessChange else { return 0 }
    return ready + spec.rolloutSettlingTime
  }

  /// Returns what the servers run with now; nil if none shows that it works.
  fileprivate var workingTemplate: Fallback? {
    guard let statefulSet, !builder.inputs.isTemplateKept else { return nil }
    let stored = StoredTemplate(of: statefulSet)
    let works = wanted.compactMap(pod).contains { pod in
      pod.isReady && !hasOtherRevision(pod) && (pod.isInReaderSet || pod.templateMark == stored.mark)
    }
    guard works else { return nil }
    let supported = cluster.reports.values.map { Int64($0.supportedVersion) }.min()
    return Fallback(
      stored: stored, settings: Planner.settingsInForce(name, observation), claims: wanted.compactMap(claim).map(\.uid),
      newestClusterVersion: [supported, clusterVersion].compactMap(\.self).max())
  }

  /// The newest that a leader has reported.
  var clusterVersion: Int64? {
    cluster.leader.map { Int64($0.clusterVersion) } ?? observation.status.clusterVersion?.present
  }

  fileprivate func isPodRefused(_ ordinal: Int) -> Bool {
    guard pod(ordinal) == nil else { return false }
    if voting.contains(ordinal) { return observation.podRefusal != nil && ordinal < currentReplicas ?? 0 }
    return observation.refusals.keys.contains { $0.desired?.reference == reference(pod: ordinal) }
  }

  /// Returns each ready voter as `POD/UID/RESTARTS`, which identifies its process.
  fileprivate func runningVoters(without name: String) -> [String] {
    voting.compactMap(pod).filter { $0.name != name && $0.isReady }.map(\.serverProcess)
  }

  /// Returns the pod's name if the process of one of `runningVoters` has ended, or cannot be reached by the others.
  fileprivate func lostServer(_ process: String) -> String? {
    let name = String(process.prefix { $0 != "/" })
    guard let ordinal = ordinal(of: name), voting.contains(ordinal) else { return nil }
    guard let pod = pod(ordinal), !pod.isBeingDeleted, pod.serverProcess == process else { return name }
    // Kubernetes takes most of a minute to notice a dead node, which is too long for a log without a leader.
    let isStopped = cluster.leader == nil && !cluster.reports.isEmpty && !cluster.followsUnseenLeader
    return cluster.reports[name] == nil && !cluster.hearsVoter(name) && (!pod.isReady || isStopped) ? name : nil
  }

  /// Whether a server opens its log, which its startup probe bounds, catches up, or waits for the others.
  fileprivate func isMakingProgress(_ ordinal: Int) -> Bool {
    guard let pod = pod(ordinal) else { return false }
    guard cluster.reports[pod.name] != nil else {
      return pod.serverStatus?[path: "state", "running"] != nil && pod.serverStatus?["started"] == false
    }
    guard cluster.leader != nil else { return spec.servers > 1 }
    guard let member = cluster.member(pod.name) else { return true }
    return member.progress?.isActive == true && !cluster.isCaughtUp(member)
  }
}

extension KubernetesObject {
  fileprivate var serverProcess: String { "\(name)/\(uid)/\(serverStatus?["restartCount"]?.integer ?? 0)" }
}
