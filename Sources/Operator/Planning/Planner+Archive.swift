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
    describeRemoteRecords(situation, leader, in: &archive)
    status["archive"] = archive == [:] ? .none : archive
  }

  /// Sizes move all the time too, so they are written when they have changed by a tenth.
  private func describeRemoteRecords(_ situation: Situation, _ leader: NodeReport, in archive: inout JSONValue) {
    // A node that has just started has yet to count its files, so what was seen last stays.
    guard let report = leader.remote, let bucket = situation.spec.archive?.bucket else { return }
    var remote = archive["remote"] ?? [:]
    let sizes = [("bytes", report.bytes), ("borrowedBytes", report.borrowedBytes), ("localBytes", report.localBytes)]
    for (field, bytes) in sizes.map({ ($0, Int64(clamping: $1)) }) {
      guard remote[field]?.integer.map({ abs(bytes - $0) > $0 / 10 }) ?? true else { continue }
      remote[field] = .integer(bytes)
    }
    remote["service"] = .string(bucket.service)
    remote["problem"] = report.problem.map { .string($0) }
    archive["remote"] = remote
  }

  /// Refuses a spec with which the servers could not reach records that are only in object storage. Another `url` is no such change:
  /// they read the old folder until they have copied it.
  static func checkRemoteRecords(_ spec: ProgLogSpec, status: JSONValue) throws(InvalidSpec) {
    guard let service = status[path: "archive", "remote", "service"]?.string, spec.archive?.bucket.service != service
    else { return }
    throw InvalidSpec(
      field: "spec.archive",
      message:
        "must keep its endpoint and region (\(service)), because old records are only there: set it back. If the "
        + "same service has a new address, set AWS_ENDPOINT_URL_S3 in spec.env")
  }

  /// For the conditions only: no step waits for the archive.
  func archiveFailure(in status: JSONValue, of resource: KubernetesObject) -> Step? {
    let backup = status[path: "archive", "problem"]?.string.map { "the backup in spec.archive is not current: \($0)" }
    return (status[path: "archive", "remote", "problem"]?.string ?? backup).map {
      refuse(.archiveFailing, ObjectReference(type: .progLog, name: resource.name), because: $0)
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
