import Archive
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import ReplicaInterface
import ReplicatedState

/// Keeps a node's ``RemoteStatus``, its metrics and its file of findings current. It asks the store nothing, so a store that hangs
/// does not stop it.
struct RemoteReporter {
  private static let interval = Duration.seconds(1)
  /// Each line of the log reads an index. When a whole bucket is lost, the status counts the other objects.
  private static let loggedAtOnce = 64

  private let files: NodeFiles
  private var last: RemoteStatus?
  private var stored: ObjectFindings
  /// Counting takes a pass over all stored files, so it is repeated only when they or the own folder have changed.
  private var borrowed: (files: FileMap<RemoteFolder>, own: RemoteFolder?, bytes: UInt64)?
  /// The faulty files that were logged, their records, and the start of the partition of each range.
  private var affected: (files: Set<MergedFile>, starts: [Offset?], records: [PartitionOffsets]) = ([], [], [])
  private let localBytes = Gauge(label: "proglog_local_bytes")
  private let remoteBytes = Gauge(label: "proglog_remote_bytes")
  private let borrowedBytes = Gauge(label: "proglog_remote_borrowed_bytes")
  private let hasProblem = Gauge(label: "proglog_remote_has_problem")

  init(files: NodeFiles) { (self.files, stored) = (files, files.replica.remote.withFaults { $0.findings }) }

  /// Until the task is cancelled. A round that fails is repeated.
  mutating func run() async {
    repeat { try? await publish() } while (try? await files.replica.environment.sleep(for: Self.interval)) != nil
  }

  private mutating func publish() async throws {
    guard last != nil || !files.log.merged.storedFiles.isEmpty || !stored.faults.isEmpty,
      let view = try await files.replica.fileView()
    else { return }
    let faults = files.replica.remote.withFaults { faults in
      faults.expire(by: view.committed.state.manifest)
      if !view.leads { faults.repairFailures = [:] }
      return faults
    }
    try await describe(faults.findings, by: view.committed.state.topics)
    var status = sizes(view.status)
    status.problem =
      missingArchive ?? faults.problem(affecting: affected.records)
      ?? TierPolicy.problem(in: view.committed.state)
    localBytes.record(status.localBytes)
    remoteBytes.record(status.bytes)
    borrowedBytes.record(status.borrowedBytes)
    hasProblem.record(status.problem == nil ? 0 : 1)
    if let problem = status.problem, last?.problem == nil {
      files.logger.warning("object storage has a problem", metadata: ["why": "\(problem)"])
    } else if status.problem == nil, last?.problem != nil {
      files.logger.notice("object storage can be read again")
    }
    if status != last { files.replica.updateFiles { [status] in $0.remote = status.files == 0 ? nil : status } }
    last = status
    guard faults.findings != stored else { return }
    try await files.runBlocking { [files] in
      try ObjectFindingsFile(in: files.log.path, files.environment).store(faults.findings)
    }
    stored = faults.findings
  }

  private var missingArchive: String? {
    guard files.settings.archiveURL == nil, let folder = files.log.merged.storedFiles.values.first else { return nil }
    return
      "the cluster keeps records in object storage, and this node has no archive: start it with --archive-url \(folder.url)"
  }

  /// Looks up the records of the faulty files when those or their partitions' starts have changed, and logs the new files.
  private mutating func describe(_ findings: ObjectFindings, by topics: TopicTable) async throws {
    func starts(of records: [PartitionOffsets]) -> [Offset?] {
      records.map { $0.partition == .log ? topics.logStart : topics.partition($0.partition)?.startOffset }
    }
    let (faulty, merged) = (Set(findings.faults.keys), files.log.merged)
    guard faulty != affected.files || starts(of: affected.records) != affected.starts else { return }
    for file in faulty.subtracting(affected.files).inMergeOrder.prefix(Self.loggedAtOnce) {
      let records = try await files.runBlocking { merged.offsets(in: [file], of: topics) }
      files.logger.warning(
        "an object of a stored file is faulty",
        metadata: ["why": "\(findings.faults[file]?.description(with: records) ?? "")"])
    }
    let records = try await files.runBlocking { merged.offsets(in: faulty, of: topics) }
    affected = (faulty, starts(of: records), records)
  }

  private mutating func sizes(_ node: NodeStatus) -> RemoteStatus {
    let (stored, url) = (files.log.merged.storedFiles, files.settings.archiveURL)
    // A follower does not know the leader's folder, but the newest stored file is likely to be in it.
    let newest = stored.values.last?.name
    let name = node.archive?.folder ?? newest.flatMap { ArchiveFolder(name: $0).cluster == node.clusterID ? $0 : nil }
    let own = url.flatMap { url in name.map { RemoteFolder(url: url, name: $0) } }
    var status = RemoteStatus()
    if borrowed?.files != stored || borrowed?.own != own {
      borrowed = (
        stored, own, zip(stored.keys, stored.values).reduce(0) { $0 + ($1.1 != own && url != nil ? $1.0.bytes : 0) }
      )
    }
    status.files = stored.count
    status.bytes = stored.bytes
    status.borrowedBytes = borrowed?.bytes ?? 0
    status.localBytes = files.log.localBytes
    return status
  }
}
