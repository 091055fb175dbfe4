import KubernetesClient
import ProgLogAPI
import ProgLogClient

extension Planner {
  /// The newest restorable moment moves all the time. Written no more often than this, it does not cause the next pass. In seconds.
  private static let restorableStep: Int64 = 300

  /// `status.archive`. While no leader answers, which is when somebody needs it, the last one stays.
  func describeArchive(_ situation: Situation, in status: inout LogStatus) {
    guard situation.spec.archive != nil else { return status.archive = .none }
    guard let leader = situation.cluster.leader else { return }
    var archive = status.archive ?? StatusObject()
    let recorded = archive.restorableUntil?.seconds
    if let until = leader.restorableUntil, recorded.map({ abs(until - $0) >= Self.restorableStep }) ?? true {
      archive.restorableUntil = StatusTime(seconds: until)
    }
    archive.problem = leader.archiveProblem.map { situation.steady($0, after: archive.problem) }
    describeRemoteRecords(situation, leader, in: &archive)
    status.archive = archive.nonEmpty
  }

  /// Sizes move all the time too, so they are written when they have changed by a tenth.
  private func describeRemoteRecords(
    _ situation: Situation, _ leader: NodeReport, in archive: inout StatusObject<LogSchema.Archive>
  ) {
    // A node that has just started has yet to count its files, so what was seen last stays.
    guard let report = leader.remote, let bucket = situation.spec.archive?.bucket else { return }
    var remote = archive.remote ?? StatusObject()
    func update(_ recorded: inout Int64?, to bytes: UInt64) {
      let bytes = Int64(clamping: bytes)
      if recorded.map({ abs(bytes - $0) > $0 / 10 }) ?? true { recorded = bytes }
    }
    update(&remote.bytes, to: report.bytes)
    update(&remote.borrowedBytes, to: report.borrowedBytes)
    update(&remote.localBytes, to: report.localBytes)
    if remote.service != bucket.service {
      remote.service = usesArchive(leader, situation) ? bucket.service : nil
    }
    remote.problem = report.problem.nonEmpty.map { situation.steady($0, after: remote.problem) }
    archive.remote = remote
  }

  /// Whether the leader runs with `spec.archive` as it is now, and that works. Only such a service is recorded, because a misspelt one
  /// could not be corrected afterwards.
  private func usesArchive(_ leader: NodeReport, _ situation: Situation) -> Bool {
    guard leader.restorableUntil != nil, leader.archiveProblem == nil, leader.remote?.problem.nonEmpty == nil,
      let pod = situation.cluster.leaderPod.flatMap({ situation.observation[.pod, $0] }),
      let set = situation.statefulSet
    else { return false }
    return set.isSeenByController && staleness(pod, situation) == nil && statefulSet(situation).isEmpty
  }

  /// Refuses a spec with which the servers could not reach records that are only in object storage. Another `url` is no such change:
  /// they read the old folder until they have copied it. A service that fails may be replaced.
  static func checkRemoteRecords(_ spec: ProgLogSpec, status: LogStatus) throws(InvalidSpec) {
    guard let archive = status.archive, let remote = archive.remote else { return }
    guard let wanted = spec.archive?.bucket.service else {
      throw InvalidSpec(field: "spec.archive", message: "must stay, because old records are only there: set it back")
    }
    guard let service = remote.service, wanted != service, archive.problem == nil,
      remote.problem == nil
    else { return }
    throw InvalidSpec(
      field: "spec.archive",
      message:
        "must keep its endpoint and region (\(service)), because old records are only there: set it back. If the "
        + "same service has a new address, set AWS_ENDPOINT_URL_S3 in spec.env")
  }

  /// The servers work all the same: they evict records when their volumes run low.
  func localBytes(_ situation: Situation) -> [Step] {
    guard let bytes = situation.spec.archive?.localBytes, bytes >= situation.volumeSizes.wanted else { return [] }
    let size = situation.builder.sizeText(situation.volumeSizes.wanted)
    return [
      refuse(
        .localBytesTooLarge, progLog(situation),
        because:
          "spec.archive.localBytes is \(bytes), which volumes of \(size) cannot hold: set it to about half of spec.storage.size"
      )
    ]
  }

  /// For the conditions only: no step waits for the archive.
  func archiveFailure(in status: LogStatus, of resource: KubernetesObject) -> Step? {
    let backup = status.archive?.problem.map { "the backup in spec.archive is not current: \($0)" }
    return (status.archive?.remote?.problem ?? backup).map {
      refuse(.archiveFailing, ObjectReference(type: .progLog, name: resource.name), because: $0)
    }
  }

  /// A restore never replaces a log, so the cluster may serve other records than the spec asks for.
  func skippedRestore(_ situation: Situation) -> [Step] {
    guard situation.spec.restore != nil, situation.recordedClusterID != nil else { return [] }
    let created = situation.observation.resource.creationSeconds ?? 0
    let claim = situation.claim(0).flatMap { $0.annotations[Names.originalSizeAnnotation] == nil ? nil : $0 }
    guard situation.recordedFirstMember != nil || claim?.creationSeconds ?? created < created else { return [] }
    return [
      refuse(
        .restoreSkipped, progLog(situation),
        because: "the volumes are older than spec.restore, which leaves an existing log as it is: to restore, create a "
          + "ProgLog with another name; to keep these records, remove spec.restore")
    ]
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
