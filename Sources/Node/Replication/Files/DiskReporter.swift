import CommitLog
import ReplicaInterface

/// Keeps a node's ``DiskStatus`` current, so that a request for the status never waits for the disk or for a merge.
struct DiskReporter {
  /// The operator reads these figures once a minute, and an idle node should seldom wake.
  private static let interval = Duration.seconds(5)

  let files: NodeFiles

  /// Runs until the task is cancelled.
  func run() async {
    var last: DiskStatus?
    repeat {
      let status = measure()
      if status != last { files.replica.updateFiles { $0.disk = status } }
      last = status
      files.log.releaseIdleMappings()
    } while (try? await files.replica.environment.sleep(for: Self.interval)) != nil
  }

  private func measure() -> DiskStatus? {
    let space = files.space
    guard space.totalBytes > 0 else { return nil }
    var status = DiskStatus()
    status.totalBytes = space.totalBytes
    status.freeBytes = space.freeBytes
    status.requiredBytes = space.requiredBytes
    status.logBytes = files.log.localBytes
    if files.tierPolicy != nil { status.evictableBytes = files.log.merged.evictableBytes }
    return status
  }
}
