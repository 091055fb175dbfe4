import Basics
import FoundationEssentials
import KubernetesClient
import ProgLogClient

/// Explains why servers do not serve, and whether a person has to act.
extension Situation {
  /// A kubelet forgets earlier crashes of a container that has run for this long. In seconds.
  private static let stableRun: Int64 = 600
  /// A condition quotes at most this much of a server's output. In characters.
  private static let longestQuote = 600
  /// That of a process that has got SIGKILL.
  private static let killedExitCode: Int64 = 137

  /// A step for each pod that does not serve; they are shown beside whatever else is done.
  var unreadyPods: [Step] {
    guard spec.isHibernated else {
      return ordinals.compactMap {
        lostNode($0) ?? strandedPod($0) ?? unready($0)
      }
    }
    return observation.pods.map { pod in
      ordinal(of: pod.name).flatMap { lostNode($0) }
        ?? Step(action: .await, object: reference(pod: pod.name), reason: .podNotReady, because: "it is shutting down")
    }
  }

  private func lostNode(_ ordinal: Int) -> Step? {
    guard let outage = self.outage(ordinal) else { return nil }
    let remedy: String
    if spec.isHibernated || !wanted.contains(ordinal) {
      remedy = "the pod ends when the node returns or is deleted"
    } else if spec.replicas == 1 {
      remedy = "it has the only copy of the log, so bring the node back or restore a backup"
    } else if cluster.leader == nil {
      remedy = "bring the node back if you can, because no server is replaced without a leader"
    } else if spec.replaceAfter != nil, let obstacle = obstacle(toReplacingUnasked: ordinal) {
      remedy = "it keeps its volume, because \(obstacle). To replace it anyway: \(replaceCommand(ordinal))"
    } else if whyReplaced(ordinal) != nil {
      remedy = "its replacement is due: see status.plan"
    } else if let time = replacementTime(ordinal) {
      remedy = "it is replaced at \(OperatorClock { time }.text()) unless the node returns"
    } else {
      remedy = "to replace the server: \(replaceCommand(ordinal))"
    }
    let isDrained = outage.kind == .drained
    let isPlanned = isDrained && observation.time - outage.since < Planner.schedulingTimeout
    return Step(
      action: isPlanned ? .await : .refuse, object: reference(pod: ordinal),
      reason: isDrained ? .nodeDrained : .nodeLost, because: "\(outage.clause); \(remedy)", isFailure: !isPlanned)
  }

  func unready(_ ordinal: Int) -> Step? {
    let reference = self.reference(pod: ordinal)
    func failure(_ action: Step.Action, _ reason: Step.Reason, _ because: String) -> Step {
      Step(action: action, object: reference, reason: reason, because: because, isFailure: true)
    }
    func hasPassed(_ seconds: Int64, since time: Int64?) -> Bool {
      time.map { observation.time - $0 >= seconds } ?? false
    }
    guard let pod = self.pod(ordinal) else {
      guard let words = observation.podRefusal else {
        let status = observation.status
        if claim(ordinal) == nil, ordinal < currentReplicas ?? 0, status.ready?.isTrue == false,
          hasPassed(Planner.schedulingTimeout, since: status.transitionTime(of: .ready))
        {
          let remedy = "see 'kubectl describe statefulset \(Names.statefulSet(name))', and the quotas"
          return failure(.await, .podNotReady, "the StatefulSet has not created its claim: \(remedy)")
        }
        let creator = ordinal < leastReplicas ? "StatefulSet" : "operator"
        return Step(
          action: .await, object: reference, reason: .podNotReady, because: "the \(creator) has not created it yet")
      }
      return Step(
        action: .refuse, object: reference, reason: .podRefused, because: "Kubernetes refuses to create it: \(words)")
    }
    guard !pod.isReady else {
      // Kubernetes takes most of a minute to notice a dead node.
      guard cluster.silent[pod.name] != nil, cluster.leader != nil,
        cluster.member(pod.name)?.progress?.isActive == false
      else { return nil }
      return failure(.await, .memberSilent, "it answers neither its leader nor the operator, so its node may be down")
    }
    let warning = observation.podWarnings[pod.name]?.first.map { ": \($0.prefix(Self.longestQuote))" }
    let why = Self.whyNotReady(pod) + (warning ?? "")
    guard !pod.isBeingDeleted else {
      return Step(action: .await, object: reference, reason: .podNotReady, because: why)
    }
    if hasPassed(Planner.schedulingTimeout, since: pod.unschedulableSince) {
      return failure(.refuse, .podUnschedulable, why)
    }
    if let obstacle = Self.missingImage(pod) ?? whyCannotStart(pod) {
      return failure(.refuse, .podCannotStart, obstacle)
    }
    let report = cluster.reports[pod.name]
    let server = pod.serverStatus
    if report == nil, let crash = server.flatMap(Self.crashLoop) { return failure(.refuse, .serverCrashing, crash) }
    // Such a server waits for its cluster, which has a step of its own.
    if report != nil, cluster.leader == nil || cluster.member(pod.name)?.role != .voter && !isReader(pod.name) {
      return Step(action: .await, object: reference, reason: .podNotReady, because: why)
    }
    let previous = observation.status.plan?.first {
      $0.hasReason(.podNotReady) && $0.step?.hasSuffix(" \(reference)") == true
    }
    let because = report?.problem.map { steady("\(why) (\($0))", after: previous?.because) } ?? why
    // `Degraded` has a more exact reason for a full volume.
    if report?.hasSpace == false { return failure(.await, .podNotReady, because) }
    if hasPassed(Planner.schedulingTimeout, since: pod.readinessChange) {
      return failure(.refuse, .podNotReady, because)
    }
    let isStarting =
      !pod.wasReady && (server?["restartCount"]?.integer ?? 0) == 0
      && !hasPassed(Self.returnGrace, since: pod.creationSeconds)
    return isStarting
      ? Step(action: .await, object: reference, reason: .podNotReady, because: because)
      : failure(.await, .podNotReady, because)
  }

  /// Why a pod will not serve, however long it is waited for: its server has ended, or it cannot start.
  func whyBroken(_ pod: KubernetesObject) -> String? {
    guard !pod.isBeingDeleted, !lacksKubelet(pod) else { return nil }
    guard let server = pod.serverStatus,
      let end = server[path: "state", "terminated"] ?? server[path: "lastState", "terminated"]
    else {
      // A busy kubelet tries again.
      return whyCannotStart(pod).flatMap { ["timed out", "deadline exceeded"].contains(where: $0.contains) ? nil : $0 }
    }
    return "logd ended \(Self.describe(end))"
  }

  /// Describes an image that a pod's node lacks, in words that stay the same while the kubelet retries.
  private static func missingImage(_ pod: KubernetesObject) -> String? {
    let reasons: [JSONValue?] = ["ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"]
    guard let container = containers(of: pod).first(where: { reasons.contains($0[path: "state", "waiting", "reason"]) })
    else { return nil }
    let asked = ["initContainers", "containers"].flatMap { pod.spec[$0]?.array ?? [] }.first {
      $0["name"]?.string == container["name"]?.string ?? Names.container
    }
    let image = (asked ?? container)["image"]?.string ?? ""
    return "its node cannot pull the image \(image): check the name and spec.imagePullSecrets, or on Kind run "
      + "'kind load docker-image \(image)'"
  }

  private static func containers(of pod: KubernetesObject) -> [JSONValue] {
    ["initContainerStatuses", "containerStatuses"].flatMap { pod.status[$0]?.array ?? [] }
  }

  /// Describes a volume or a container that the kubelet cannot start a pod with.
  private func whyCannotStart(_ pod: KubernetesObject) -> String? {
    // The operator's own objects have steps of their own.
    let own = [Names.configMap(name), Names.serverSecret(name)].map { "\"\($0)\"" }
    let missing = observation.podWarnings[pod.name]?.first { warning in
      warning.contains("MountVolume.SetUp") && ["\" not found", "non-existent"].contains(where: warning.contains)
        && !own.contains(where: warning.contains)
    }
    if let missing { return "its kubelet says: \(missing.prefix(Self.longestQuote))" }
    for container in Self.containers(of: pod) {
      let name = container["name"]?.string ?? Names.container
      let waiting = container[path: "state", "waiting"]
      switch waiting?["reason"]?.string {
      case "CreateContainerConfigError", "CreateContainerError":
        return
          "its container \(name) cannot be created: \((waiting?["message"]?.string ?? "").prefix(Self.longestQuote))"
      default:
        // A restore has a step of its own, and so has the server.
        guard name != Names.container, name != Names.restoreContainer, container["ready"] != true,
          let crash = Self.crashLoop(container)
        else { continue }
        return crash
      }
    }
    return nil
  }

  /// Describes a container that has ended again after a restart, with its last words.
  private static func crashLoop(_ container: JSONValue) -> String? {
    let isRunning = container[path: "state", "running"] != nil
    guard (container["restartCount"]?.integer ?? 0) >= (isRunning ? 2 : 1),
      let end = container[path: "state", "terminated"] ?? container[path: "lastState", "terminated"]
    else { return nil }
    let times = ["startedAt", "finishedAt"].compactMap { end[$0]?.string.flatMap(OperatorClock.seconds(of:)) }
    if times.count == 2, times[1] - times[0] > stableRun { return nil }
    let title = container.isServer ? "logd" : "its container \(container["name"]?.string ?? "")"
    return "\(title) keeps ending \(describe(end))"
  }

  private static func describe(_ end: JSONValue) -> String {
    let exit = "\(end["reason"]?.string ?? "Error"), exit code \(end["exitCode"]?.integer ?? 0)"
    // A kill leaves no last words, so the last line would be unrelated.
    let words =
      if end["reason"] == "OOMKilled" {
        "it ran out of memory: raise the memory in its resources"
      } else if end["exitCode"]?.integer == killedExitCode {
        "it was killed, as for a failed probe or by a node that lacks memory: see the pod's events"
      } else {
        end["message"]?.string.flatMap(lastWords) ?? "see 'kubectl logs --previous'"
      }
    return "(\(exit)): \(words.prefix(longestQuote))"
  }

  /// The cause in a server's last output. It has no timestamp, which would change the status with every restart.
  static func lastWords(_ output: String) -> String? {
    let lines = output.split(whereSeparator: \.isNewline)
    // A stack trace follows the message of a failed assertion.
    let cause = lines.last { line in
      ["Fatal error", "Precondition failed", "\"critical\""].contains(where: line.contains)
    }
    guard let line = cause ?? lines.last else { return nil }
    guard let entry = try? CheckedJSON.decode(JSONValue.self, from: Data(line.utf8)), entry.object != nil else {
      return String(line)
    }
    return ["msg", "error", "what_to_do"].compactMap { entry[$0]?.string }.joined(separator: ": ")
  }

  /// The first thing that a person would look up with `kubectl describe pod`.
  private static func whyNotReady(_ pod: KubernetesObject) -> String {
    if pod.isBeingDeleted { return "it is being deleted" }
    if let scheduled = pod.condition("PodScheduled"), scheduled["status"]?.string == "False" {
      return "it is not scheduled: \(scheduled["message"]?.string ?? "no reason given")"
    }
    if pod.status["phase"]?.string == "Pending", pod.status["containerStatuses"] == nil {
      return "it has not been started on a node yet"
    }
    // Those before it first, for which it waits.
    let initial = (pod.status["initContainerStatuses"]?.array ?? []).filter { $0["ready"]?.bool != true }
    for container in initial + (pod.status["containerStatuses"]?.array ?? []) {
      let title = container.isServer ? "its container" : "its container \(container["name"]?.string ?? "")"
      if let reason = container[path: "state", "waiting", "reason"]?.string, reason != "PodInitializing" {
        return "\(title) is waiting: \(reason)"
      }
      if let reason = container[path: "state", "terminated", "reason"]?.string { return "\(title) ended: \(reason)" }
      if container["started"]?.bool == false { return "\(title) is starting" }
    }
    if let first = initial.first { return "its container \(first["name"]?.string ?? "") must finish first" }
    let failing = (pod.status["containerStatuses"]?.array ?? []).first {
      !$0.isServer && $0["ready"]?.bool == false
    }
    if let name = failing?["name"]?.string, Planner.isServerReady(pod) { return "its container \(name) is not ready" }
    return "it does not answer its readiness probe yet"
  }
}

extension Planner {
  /// After this a pod that is not ready needs attention. An autoscaler has added a node by then. In seconds.
  static let schedulingTimeout: Int64 = 300

  /// Whether the server itself answers its probes, whatever becomes of containers beside it.
  static func isServerReady(_ pod: KubernetesObject) -> Bool {
    (pod.status["containerStatuses"]?.array ?? []).contains { $0.isServer && $0["ready"]?.bool == true }
  }
}

extension KubernetesObject {
  /// A pod that has never been ready has had that condition since its kubelet took it, which may be in the next second.
  var wasReady: Bool {
    guard let start = status["startTime"]?.string.flatMap(OperatorClock.seconds(of:)) else { return false }
    return (readinessChange ?? start) > start + 1
  }
}
