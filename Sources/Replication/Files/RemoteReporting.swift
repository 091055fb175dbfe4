import Archive
import CommitLog
import CoreMetrics
import Logging
import ReplicaInterface

/// Keeps a node's ``RemoteStatus`` and its metrics current. It asks the store nothing, so a store that hangs does not stop it.
struct RemoteReporting {
  private let files: NodeFiles
  private var last: RemoteStatus?
  private let localBytes = Gauge(label: "proglog_local_bytes")
  private let remoteBytes = Gauge(label: "proglog_remote_bytes")
  private let borrowedBytes = Gauge(label: "proglog_remote_borrowed_bytes")
  private let hasProblem = Gauge(label: "proglog_remote_has_problem")

  init(files: NodeFiles) { self.files = files }

  mutating func publish() async throws {
    guard last != nil || !files.log.merged.storedFiles.isEmpty else { return }
    let status = status(ofCluster: try await files.nodeStatus().clusterID)
    localBytes.record(status.localBytes)
    remoteBytes.record(status.bytes)
    borrowedBytes.record(status.borrowedBytes)
    hasProblem.record(status.problem == nil ? 0 : 1)
    if let problem = status.problem, last?.problem == nil {
      files.logger.warning("object storage has a problem", metadata: ["why": "\(problem)"])
    } else if status.problem == nil, last?.problem != nil {
      files.logger.notice("object storage can be read again")
    }
    if status != last { files.replica.updateFiles { $0.remote = status.files == 0 ? nil : status } }
    last = status
  }

  private func status(ofCluster cluster: String?) -> RemoteStatus {
    let (merged, now) = (files.log.merged, files.now)
    var (status, known) = (RemoteStatus(), (folder: RemoteFolder, isOwn: Bool)?.none)
    for (file, folder) in merged.storedFiles {
      if known?.folder != folder {
        let isInArchive = files.settings.archiveURL.map { RemoteFolder(url: $0, name: folder.name) } == folder
        known = (folder, isInArchive && ArchiveFolder(name: folder.name).cluster == cluster)
      }
      (status.files, status.bytes) = (status.files + 1, status.bytes + file.bytes)
      if known?.isOwn == false { status.borrowedBytes += file.bytes }
    }
    status.localBytes = files.log.localBytes
    let fault = files.replica.remote.withFaults { faults in
      faults.expire(at: now) { merged.folder(of: $0) != nil }
      return faults.problem
    }
    status.problem = fault ?? TierPolicy.problem(withFileCount: merged.files.count)
    return status
  }
}
