import KubernetesClient

/// How a mirror is doing: its `Ready` condition, which is true only on the word of a copier that runs now.
struct MirrorHealth: Error, Hashable {
  var reason: Reason
  var message: String

  enum Reason: String {
    case copying = "Copying"
    case promoted = "Promoted"
    case invalidSpec = "InvalidSpec"
    case logMissing = "LogMissing"
    case logUnavailable = "LogUnavailable"
    case secretMissing = "SecretMissing"
    case notOwned = "NotOwned"
    case refused = "Refused"
    case paused = "Paused"
    case suspended = "Suspended"
    case starting = "Starting"
    case crashing = "CopierCrashing"
    case silent = "CopierSilent"
    case stalled = "Stalled"
    case lateProducers = "LateProducers"
    case noTopics = "NoTopics"
  }

  /// In seconds: six of the copier's reports.
  private static let longestSilence: Int64 = 30
  /// For how many seconds a copier must run before its last crash is forgotten: one that crashes in a loop may report in between.
  private static let probation: Int64 = 60
  /// In characters, of the copier's last line: as much as the leader keeps of a problem.
  private static let longestMessage = 1024

  init(_ reason: Reason, _ message: String) { (self.reason, self.message) = (reason, message) }

  /// Determines the health of a mirror whose objects are up to date.
  /// - Parameter time: in seconds since 1970.
  init(_ seen: MirrorObservation, time: Int64) {
    switch seen.answer {
    case .silent(let why): self.init(.logUnavailable, why)
    case .described(let mirror): self = Self.trouble(ofPod: seen, time: time) ?? Self.health(of: mirror)
    }
  }

  /// Whether a ProgLogMirror's copier has yet to show which of the selected topics the source lacks.
  static func mayYetCreateTopics(_ mirror: KubernetesObject) -> Bool {
    guard !mirror.isBeingDeleted else { return false }
    let status = MirrorStatus(of: mirror)
    guard status.observedGeneration == mirror.generation else { return true }
    let topics = status.topics ?? 0
    if topics > 0, status.promotedTopics == topics { return false }
    return status.ready?.reason != Reason.copying.rawValue
  }

  private static func trouble(ofPod seen: MirrorObservation, time: Int64) -> MirrorHealth? {
    let key = Names.configurationAnnotation
    let wanted = seen.deployment?.spec[path: "template", "metadata", "annotations", key]?.string
    // Evicted pods stay beside their successors.
    let pods = seen.pods.filter {
      !$0.isBeingDeleted && $0.annotations[key] == wanted && $0.status["phase"] != "Failed"
    }
    guard let pod = pods.max(by: KubernetesObject.isOlder) else {
      let refusal = seen.deployment?.condition("ReplicaFailure")?["message"]?.string
      return MirrorHealth(.starting, refusal ?? "the copier has no pod yet")
    }
    let container = pod.status["containerStatuses"]?.array?.first { $0["name"] == "copier" }
    let started = container?[path: "state", "running", "startedAt"]?.string.flatMap(OperatorClock.seconds(of:))
    if let end = container?[path: "state", "terminated"] ?? container?[path: "lastState", "terminated"],
      time - (started ?? time) < probation
    {
      let words = end["message"]?.string?.split(whereSeparator: \.isNewline).last.map(String.init)
      let why = (words ?? end["reason"]?.string ?? "no message").prefix(longestMessage)
      let kill = end["reason"] == "OOMKilled" ? " for lack of memory" : ""
      return MirrorHealth(.crashing, "the copier ended with status \(end["exitCode"]?.integer ?? 0)\(kill): \(why)")
    }
    guard let started else {
      let waiting = container?[path: "state", "waiting"]
      let why = waiting?["message"] ?? waiting?["reason"] ?? pod.condition("PodScheduled")?["message"]
      return MirrorHealth(.starting, "pod \(pod.name) does not run yet" + (why?.string.map { ": \($0)" } ?? ""))
    }
    // A report from before its start is its predecessor's.
    guard case .described(let mirror) = seen.answer, time - started < longestSilence,
      mirror.report.map({ $0.age > time - started }) ?? true
    else { return nil }
    return MirrorHealth(.starting, "pod \(pod.name) has not reported yet")
  }

  private static func health(of mirror: MirrorDescription) -> MirrorHealth {
    guard let report = freshReport(of: mirror) else {
      return MirrorHealth(
        .silent, "the log's leader has no report from the last \(longestSilence) s: see the log of the copier's pod")
    }
    if report.stalledPartitions > 0 || mirror.haltedPartitions > 0 || !report.problem.isEmpty, report.lateOffsets == 0 {
      return MirrorHealth(.stalled, report.problem.isEmpty ? "some partitions are not being copied" : report.problem)
    }
    if report.lateOffsets > 0 {
      let late = "producers have written to the source after promotion, and those records are not copied"
      return MirrorHealth(.lateProducers, report.problem.isEmpty ? late : "\(late); \(report.problem)")
    }
    if mirror.topics == 0 { return MirrorHealth(.noTopics, "no topic is copied yet: check spec.topics") }
    return mirror.promotedTopics == mirror.topics
      ? MirrorHealth(.promoted, "all topics are promoted; the copier watches for late producers")
      : MirrorHealth(.copying, "no partition is stalled; status.lag says how far behind the copy is")
  }

  private static func freshReport(of mirror: MirrorDescription) -> MirrorDescription.Report? {
    mirror.report.flatMap { $0.age <= longestSilence ? $0 : nil }
  }

  /// Figures that are not known now are left out: an old lag of 0 would invite a promotion.
  func status(of seen: MirrorObservation, now: String) -> JSONValue {
    let ready = Condition(.ready, reason == .copying || reason == .promoted, reason.rawValue, message)
    var status = MirrorStatus()
    status.setConditions([ready], of: seen.resource, now: now)
    guard case .described(let mirror) = seen.answer else { return status.json }
    status.topics = Int64(mirror.topics)
    status.promotedTopics = Int64(mirror.promotedTopics)
    guard reason != .suspended, let report = Self.freshReport(of: mirror) else { return status.json }
    if report.lagAge.map({ $0 <= Self.longestSilence }) == true { status.lag = report.lag }
    status.stalledPartitions = max(report.stalledPartitions, Int64(mirror.haltedPartitions))
    status.lateOffsets = report.lateOffsets
    return status.json
  }
}
