import KubernetesClient
import ProgLogClient

/// A log that the operator leaves as it is, because today's servers run only beside 0.6.0, and only at cluster version 6.
///
/// It keeps its pod template and its settings, so a lost pod returns as it was. All that needs no restart goes on, such
/// as the renewal of certificates and the raise of its version.
struct OldLog {
  private static let oldestVersion: Int64 = 6
  private static let oldestRelease = (0, 6)

  /// The image that the log keeps; nil if it has neither a StatefulSet nor pods.
  var image: String?
  /// The cause and the step to take.
  var because: String

  /// Returns nil if the servers may get the template that the spec asks for.
  /// - Throws: If the log is new, and its image is too old.
  init?(_ situation: Situation) throws(InvalidSpec) {
    let observation = situation.observation
    let wanted = situation.spec.image ?? situation.builder.defaults.image
    let pods = [situation.statefulSet?.spec[path: "template", "spec"]].compactMap(\.self) + observation.pods.map(\.spec)
    let images = pods.compactMap { $0.serverImage?.string }
    image = images.first
    if Self.isTooOld(image: wanted) {
      let fault = InvalidSpec(field: "spec.image", message: "must be of release 0.6.0 or later, which \(wanted) is not")
      guard !images.isEmpty || situation.recordedClusterID != nil else { throw fault }
      because = "\(fault). Until then, the operator restarts no server"
      return
    }
    // Release 0.6.0 runs beside every earlier one, and after a full stop today's servers raise the version themselves.
    let isStopped = situation.currentReplicas ?? 0 == 0 && observation.pods.isEmpty
    let isOldestRelease = situation.spec.image.flatMap(Self.release).map { $0 == Self.oldestRelease } ?? false
    guard !isStopped, !isOldestRelease, let cause = Self.whyTooOld(situation, images: images) else { return nil }
    because = cause
  }

  private static func whyTooOld(_ situation: Situation, images: [String]) -> String? {
    let observation = situation.observation
    let members = situation.cluster.reports.values.filter { $0.clusterID != nil }
    // A server that starts or catches up reports an earlier version than its cluster has.
    let reported = members.map { Int64($0.clusterVersion) } + [situation.clusterVersion].compactMap(\.self)
    guard reported.allSatisfy({ $0 < oldestVersion }) else { return nil }
    // Servers of 0.1.0 report nothing, and are known by their settings.
    let settings = Planner.settingsInForce(situation.name, observation)
    if images.contains(where: isTooOld) || members.contains(where: { Int64($0.supportedVersion) < oldestVersion })
      || settings.map({ $0.version != ConfigurationFile.currentVersion }) == true
    {
      return "the servers run a release before 0.6.0, so the operator restarts none of them: set spec.image to an "
        + "image tagged 0.6.0, and remove it once status.clusterVersion.present is \(oldestVersion). Or stop all servers "
        + "with spec.hibernated, and start them again once the pods are gone"
    }
    // Today's servers are never ready below that version, and their templates have a mark. The status remembers the
    // others while they are down.
    let wasOld = observation.status.plan?.contains { $0.hasReason(.upgradeBlocked) } ?? false
    let isUnmarked = situation.statefulSet.map { StoredTemplate(of: $0).mark == nil } ?? false
    guard let version = situation.clusterVersion, wasOld || isUnmarked || observation.pods.contains(where: \.isReady)
    else { return nil }
    return "the cluster has version \(version), so the operator restarts no server until it has raised the version to "
      + "\(oldestVersion). That needs an answer from every server, and waits for spec.versionDelay. To restart or "
      + "replace a server before that, set spec.image to an image tagged 0.6.0"
  }

  static func isTooOld(image: String) -> Bool { release(of: image).map { $0 < oldestRelease } ?? false }

  /// The major and minor number in an image's tag, such as `registry:5000/proglog/logd:0.6.0`; nil if it names no release.
  private static func release(of image: String) -> (Int, Int)? {
    let name = image.prefix { $0 != "@" }.split(separator: "/").last ?? ""
    guard let colon = name.firstIndex(of: ":") else { return nil }
    let release = name[name.index(after: colon)...].drop { $0 == "v" }.prefix { $0 != "-" && $0 != "+" }
    let numbers = release.split(separator: ".", omittingEmptySubsequences: false).map { Int($0) }
    guard numbers.count >= 2, let major = numbers[0], let minor = numbers[1] else { return nil }
    return (major, minor)
  }
}

extension Planner {
  /// The steps for the servers that need no restart.
  func servers(of log: OldLog, _ situation: Situation) -> [Step] {
    var steps = [refuse(.upgradeBlocked, progLog(situation), because: log.because)]
    steps += claims(situation).filter { $0.reason != .storageReplaced }
    steps += statefulSet(situation) + readers(situation, canCreate: true) + placeholders(situation)
    steps += disruptions(situation, isTemplateSettled: false, canRepair: false)
    return steps + claimsAtRisk(situation) + surplusClaims(situation) + situation.unreadyPods
  }
}
