import KubernetesClient
import ProgLogClient

extension Planner {
  /// The newest restorable moment moves all the time. Written no more often than this, it does not cause the next pass. In seconds.
  private static let restorableStep: Int64 = 300

  /// `status.archive`. While no leader answers, which is when somebody needs it, the last one stays.
  func describeArchive(_ situation: Situation, in status: inout JSONValue) {
    guard situation.spec.archive != nil else { return status["archive"] = .none }
    guard let leader = situation.cluster.leader else { return }
    var archive = status["archive"] ?? [:]
    let recorded = archive["restorableUntil"]?.string.flatMap(OperatorClock.seconds(of:))
    if let until = leader.restorableUntil, recorded.map({ abs(until - $0) >= Self.restorableStep }) ?? true {
      archive["restorableUntil"] = .string(OperatorClock { until }.text())
    }
    archive["problem"] = leader.archiveProblem.map { .string($0) }
    status["archive"] = archive == [:] ? .none : archive
  }

  /// For the conditions only: no step waits for the archive.
  func archiveFailure(in status: JSONValue, of resource: KubernetesObject) -> Step? {
    status[path: "archive", "problem"]?.string.map {
      refuse(
        .archiveFailing, ObjectReference(type: .progLog, name: resource.name),
        because: "the backup in spec.archive is not current: \($0)")
    }
  }

  /// Why the first pod's restore has failed, in its own words.
  func failedRestore(_ situation: Situation) -> Step? {
    let container = situation.pod(0)?.status["initContainerStatuses"]?.array?.first {
      $0["name"]?.string == Names.restoreContainer
    }
    guard let end = container?[path: "state", "terminated"] ?? container?[path: "lastState", "terminated"],
      end["exitCode"]?.integer != 0
    else { return nil }
    let why = end["message"]?.string?.split(whereSeparator: \.isNewline).last.map(String.init) ?? end["reason"]?.string
    return refuse(
      .restoreFailed, situation.reference(pod: 0),
      because: "spec.restore fails: \(why ?? "see its container \(Names.restoreContainer)")")
  }
}
