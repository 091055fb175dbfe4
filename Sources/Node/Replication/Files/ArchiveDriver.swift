package import Archive
import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
package import NIOPosix
import Raft
import ReplicaInterface
import ReplicatedState
import Synchronization

/// The shell of ``Archiver`` and ``ArchiveHealth``, for as long as this node leads. It also opens the store for stored files.
package final class ArchiveDriver: Sendable {
  /// Calls `body` with a store, which may be closed afterwards.
  package typealias StoreFactory = @Sendable (_ body: (any ObjectStore) async throws -> Void) async throws -> Void

  /// Within the five seconds that a stop may take beyond `--shutdown-timeout`.
  private static let lastUploadTimeout = Duration.seconds(4)
  private static let statusInterval = Duration.seconds(1)

  /// One time as the leader.
  private struct Tenure {
    let start: NIODeadline
    var health: ArchiveHealth
    var archiver: Archiver?
    /// It is nil until the clocks of a quorum are known.
    var ages: Ages?
    var logged: ArchiveHealth.Problem.Kind?

    func age(at now: NIODeadline) -> Duration { Duration(now - start) }
  }

  private enum Phase { case running, closing, closed }

  private let files: NodeFiles
  private let threads: NIOThreadPool?
  private let withStore: StoreFactory
  private let tenure = Mutex<Tenure?>(nil)
  private let phase = Mutex(Phase.running)
  private let until = Gauge(label: "proglog_archive_restorable_timestamp_seconds")
  private let bytes = Gauge(label: "proglog_archive_bytes")
  private let objects = Gauge(label: "proglog_archive_objects")
  private let hasProblem = Gauge(label: "proglog_archive_has_problem")
  private let failures = Counter(label: "proglog_archive_failures_total")
  private let findings = Counter(label: "proglog_archive_findings_total")

  /// - Parameter threads: for what blocks on the disk; nil: the tasks may block.
  package init(files: NodeFiles, threads: NIOThreadPool?, withStore: @escaping StoreFactory) {
    (self.files, self.threads, self.withStore) = (files, threads, withStore)
  }

  private var environment: any NodeEnvironment { files.replica.environment }
  private var now: NIODeadline { environment.now }

  /// - Parameter stop: returns when the node acknowledges no more records. The last upload comes after it, and needs the replica.
  package func run(until stop: () async -> Void) async {
    until.record(0)
    hasProblem.record(0)
    await withTaskGroup { tasks in
      tasks.addTask { await self.files.repeating("reach the archive") { try await self.lead() } }
      tasks.addTask { await self.files.repeating("reach object storage") { try await self.serveStoredFiles() } }
      await stop()
      await awaitLastUpload()
      tasks.cancelAll()
    }
  }

  /// On every member.
  private func serveStoredFiles() async throws {
    try await withStore { store in
      let verifier = verifier(of: store)
      files.remoteFiles.withLock { $0 = verifier.remote }
      defer { files.remoteFiles.withLock { $0 = nil } }
      await withTaskGroup { [files] tasks in
        tasks.addTask { await files.replica.remote.run(with: verifier.remote) }
        tasks.addTask {
          var checking = ObjectChecker(verifier)
          await files.repeating("check stored files") { try await checking.checkAfterInterval() }
        }
        tasks.addTask {
          var scrubbing = ObjectScrubber(verifier)
          await files.repeating("scrub stored files") { try await scrubbing.scrubAfterInterval() }
        }
        let evicting = Evictor(verifier)
        await files.repeating("evict stored files") { try await evicting.evictOldest() }
      }
    }
  }

  private func verifier(of store: any ObjectStore) -> ObjectVerifier {
    ObjectVerifier(files: files, remote: RemoteFiles(store, partBytes: files.settings.remotePartBytes))
  }

  private func awaitLastUpload() async {
    phase.withLock { $0 = .closing }
    let deadline = now + TimeAmount(Self.lastUploadTimeout)
    while !Task.isCancelled, phase.withLock({ $0 }) != .closed {
      let leads = (try? await files.replica.fileView())?.leads == true
      guard leads || tenure.withLock({ $0 != nil }) else { return }
      guard now < deadline else { return logMissedLastUpload("no answer within \(Self.lastUploadTimeout)") }
      try? await environment.sleep(for: NodeFiles.pollInterval)
    }
  }

  private func logMissedLastUpload(_ why: String) {
    files.logger.warning(
      "stopping without the last upload: the backup lacks the newest records until a node leads again",
      metadata: ["why": "\(why)"])
  }

  private func lead() async throws {
    if let need = try await environment.eventLoop.submit({ [files] in files.replica.archiveNeed }).get() {
      try await ArchiveRecovery(files: files, need: need, threads: threads).attempt(with: withStore)
    }
    guard phase.withLock({ $0 }) != .closed, let view = try await files.replica.fileView(), view.leads,
      view.status.clusterVersion >= .oldestServed, let cluster = view.status.clusterID
    else { return }
    tenure.withLock { $0 = Tenure(start: now, health: ArchiveHealth(interval: files.settings.archiveInterval)) }
    defer {
      tenure.withLock { $0 = nil }
      hasProblem.record(0)
    }
    try await withStore { store in
      try await withThrowingTaskGroup { tasks in
        tasks.addTask { await self.files.repeating("reach the archive") { try await self.archive(cluster, to: store) } }
        tasks.addTask {
          while (try? await self.environment.sleep(for: Self.statusInterval)) != nil { self.publish() }
        }
        while phase.withLock({ $0 }) == .running,
          try await files.replica.fileView()?.status.raft.role == view.status.raft.role
        {
          try await environment.sleep(for: NodeFiles.pollInterval)
        }
        tasks.cancelAll()
      }
      // Also after handing leadership over: the next leader may be stopping too.
      guard files.isStopping.load(ordering: .relaxed) else { return }
      do { try await uploadLast(of: cluster, to: store) } catch {
        if !Task.isCancelled { logMissedLastUpload("\(error)") }
      }
      phase.withLock { if $0 == .closing { $0 = .closed } }
    }
  }

  private func archive(_ cluster: String, to store: any ObjectStore) async throws {
    let archiver = try await reporting(.listing) { try await makeArchiver(cluster, store) }
    tenure.withLock { $0?.archiver = archiver }
    files.archiver.withLock { $0 = archiver }
    defer { files.archiver.withLock { $0 = nil } }
    await withTaskGroup { tasks in
      tasks.addTask { await self.uploadEntries(archiver) }
      tasks.addTask { await self.uploadBases(archiver) }
      tasks.addTask { await self.storeFiles(archiver, verifier: self.verifier(of: store)) }
    }
  }

  private func makeArchiver(_ cluster: String, _ store: any ObjectStore) async throws -> Archiver {
    var limits = Archiver.Limits()
    limits.erasure = files.settings.erasure
    return try await Archiver(
      files.log, cluster: cluster, store: store, retention: files.settings.archiveRetention, threads: threads,
      limits: limits,
      committedEnd: { [self] in
        guard let view = try await view(of: cluster) else { throw ArchiveError("this node has left the cluster") }
        return view.committed.end.nextIndex
      },
      report: { [self] finding in
        findings.increment()
        files.logger.warning("the backup has a problem", metadata: ["why": "\(finding)"])
        tenure.withLock { if let age = $0?.age(at: now) { $0?.health.found(finding, at: age) } }
        switch finding {
        case .diverged, .unproven: environment.eventLoop.execute { [files] in files.replica.skipSchemaIDs(in: cluster) }
        default: break
        }
      })
  }

  private func view(of cluster: String) async throws -> Replica.FileView? {
    try await files.replica.confirmedFileView().flatMap { $0.status.clusterID == cluster ? $0 : nil }
  }

  // MARK: Uploads

  private func uploadEntries(_ archiver: Archiver) async {
    var (nextUpload, segments) = (now, 0)
    await files.repeating("archive entries") {
      // A sealed segment cannot go until it is uploaded.
      guard nextUpload <= now || segments != files.log.segmentCount else { return }
      let (start, count) = (now, files.log.segmentCount)
      guard let time = try await files.replica.fileView()?.now,
        let end = try await view(of: archiver.cluster)?.committed.end
      else { return }
      defer { files.log.note(.archiving, isOverdue: false) }
      while try await !reporting(.entries, { try await archiver.uploadEntries(before: end.nextIndex, asOf: time) }) {
        files.log.note(.archiving, isOverdue: Duration(now - start) > files.settings.archiveInterval)
      }
      tenure.withLock { if let began = $0?.start { $0?.health.caughtUp(with: Duration(start - began)) } }
      (nextUpload, segments) = (start + TimeAmount(files.settings.archiveInterval), count)
    }
  }

  private func storeFiles(_ archiver: Archiver, verifier: ObjectVerifier) async {
    guard let url = files.settings.archiveURL, files.tierPolicy != nil || !files.log.merged.storedFiles.isEmpty
    else { return }
    await withTaskGroup { [files] tasks in
      tasks.addTask {
        var repairing = ObjectRepairer(verifier, archiver: archiver, url: url)
        await files.repeating("repair stored files") { try await repairing.repairObjects() }
      }
      var storing = TierUploader(verifier, archiver: archiver, url: url)
      await files.repeating("store files") { try await reporting(.tiering) { try await storing.storeFiles() } }
    }
  }

  private func uploadBases(_ archiver: Archiver) async {
    let checkInterval = files.settings.checkInterval
    var (check, collection) = (now + checkInterval, now + TimeAmount(archiver.collectionInterval))
    await files.repeating("archive merged files") {
      guard archiver.hasPieces, let view = try await view(of: archiver.cluster) else { return }
      archiver.keep(for: view.members.safest(with: files.deletion).archiveRetention)
      if let ages = view.status.retention.ages { tenure.withLock { $0?.ages = ages } }
      let end = view.committed.end.nextIndex
      // Before the base, which replaces what the check finds missing.
      if check <= now {
        check = now + checkInterval
        try await reporting(.checks) { try await archiver.check(before: end, now: view.now) }
      }
      try await reporting(.bases) { try await uploadBase(by: archiver, view, now: view.now) }
      // A time from a clock that was ahead says nothing.
      let erasedBefore = view.status.retention.note.erasedBefore.flatMap { $0 <= view.now.believable ? $0 : nil }
      archiver.noteErased(before: erasedBefore, asOf: view.committed)
      // A base may have taken hours, so the hold is looked up again.
      if collection <= now, let latest = try await files.replica.fileView(), let ages = latest.status.deletionAges {
        archiver.keep(for: latest.members.safest(with: files.deletion).archiveRetention)
        collection = now + checkInterval  // If it fails.
        try await reporting(.collection) { [replica = files.replica] in
          try await archiver.collect(by: ages) { deletion in replica.eventLoop.execute { replica.record([deletion]) } }
        }
        collection = now + TimeAmount(archiver.collectionInterval)
      }
      try await environment.sleep(for: files.settings.archiveInterval)
    }
  }

  /// Needs no quorum, which may be gone: committed entries are safe to upload on any node.
  private func uploadLast(of cluster: String, to store: any ObjectStore) async throws {
    var archiver = tenure.withLock { $0?.archiver }
    if archiver == nil { archiver = try await makeArchiver(cluster, store) }
    guard let archiver, let view = try await files.replica.fileView() else { return }
    let end = view.committed.end.nextIndex
    var time = view.now
    if !view.leads || view.status.configuration?.voters.count != 1 {
      // Another leader may have acknowledged more since the last of these entries.
      guard archiver.wantedFrom < end else { return }
      let last = try await environment.runBlocking { [log = files.log] in
        try log.read(from: LogIndex(end.rawValue - 1), maximumBytes: 1)
      }.get()
      time = min(time, last[0].appendTime)
    }
    while try await !archiver.uploadEntries(before: end, asOf: time) {}
    guard !archiver.progress.isWhole else { return }
    try await uploadBase(by: archiver, view, now: time)
    _ = try await archiver.uploadEntries(before: end, asOf: time)
  }

  /// A base that begins after a loss would let the older ones expire, which have the last copy.
  private func uploadBase(by archiver: Archiver, _ view: Replica.FileView, now: Timestamp) async throws {
    if view.completeness == .whole { try await archiver.uploadBase(view.committed, now: now) }
  }

  // MARK: Status

  private func reporting<Result>(_ work: ArchiveHealth.Work, _ body: () async throws -> Result) async throws -> Result {
    var failure: String?
    defer {
      tenure.withLock { $0?.health.finished(work, failure: failure) }
      publish()
    }
    do { return try await body() } catch {
      try Task.checkCancellation()
      failures.increment()
      failure = "\(error)"
      throw error
    }
  }

  /// All under the lock, so that an older status never follows a newer one.
  private func publish() {
    tenure.withLock { slot in
      guard var tenure = slot else { return }
      defer { slot = tenure }
      let (progress, age) = (tenure.archiver?.progress, tenure.age(at: now))
      if progress?.isWhole == true { tenure.health.foundWhole(at: age) }
      let problem = tenure.health.problem(at: age)
      let status = ArchiveStatus(
        until: progress?.until, wantedFrom: tenure.archiver?.wantedFrom ?? LogIndex(0), problem: problem?.text,
        folder: tenure.archiver?.folder.name)
      let erasureProblem = tenure.ages.flatMap { tenure.archiver?.erasureProblem(by: $0) }
      files.replica.updateFiles {
        $0.archive = status
        $0.retention.archiveProblem = erasureProblem
      }
      hasProblem.record(problem == nil ? 0 : 1)
      if let progress {
        until.record((progress.until?.microseconds ?? 0) / 1_000_000)
        bytes.record(progress.bytes)
        objects.record(progress.objects)
      }
      // Failures and findings are logged where they happen.
      let kind = problem?.kind == .found ? nil : problem?.kind
      guard kind != tenure.logged else { return }
      tenure.logged = kind
      if kind == nil {
        files.logger.notice("the backup is current again")
      } else if let problem, kind != .failing {
        files.logger.warning("the backup is not current", metadata: ["why": "\(problem.text)"])
      }
    }
  }
}

extension Archiver {
  /// Why removed records may be in the archive after their deadline.
  fileprivate func erasureProblem(by ages: Ages) -> String? {
    if isCollectionOverdue(by: ages) {
      return "the archive still has expired objects: end any hold, and check that the store answers and allows deleting"
    }
    if keepsOverdueRecords(by: ages) {
      return "backups may still have removed records, because a sleep does not count toward their age or erasure was "
        + "delayed: lower --archive-retention and keep --erase-within, or correct the clock if it is ahead"
    }
    return overdueFolders(by: ages).first.map {
      "folder \($0.name) of the archive has another history, from which nothing is erased: delete it once 'logctl log status' shows nothing borrowed"
    }
  }
}
