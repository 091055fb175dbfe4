import Archive
package import CommitLog
import LogFormat
package import Logging
import NIOCore
import Raft
package import ReplicaInterface
import ReplicatedState
import Synchronization

/// All that a node does with files beside its event loop: merging, fetching, planning, scrubbing, repairing and sharing the hold, each in
/// a task of its own.
package final class NodeFiles: Sendable {
  /// Between two checks of the committed state.
  static let pollInterval = Duration.milliseconds(100)
  /// After a failure, and once the log has not changed for as long: an idle node should take next to no processor time.
  private static let idleInterval = Duration.seconds(1)

  let replica: Replica
  let keeper: FileKeeper
  let reserve: MergeReserve
  let noteFile: RetentionNoteFile
  let settings: FileSettings
  let retention: RetentionPolicy
  let retentionInterval: Duration
  let environment: any FileEnvironment
  let members: any MemberFiles
  let logger: Logger
  /// A human-readable description of the current work of ``MergeWorker`` or ``SegmentRepairer``.
  let activity = Mutex("")
  /// On a leader, a description of the merges that wait. It is shown while there is no ``activity``.
  let obstacle = Mutex("")
  /// Set while ``ArchiveDriver`` runs.
  let remoteFiles = Mutex<RemoteFiles?>(nil)
  /// Set while this node leads and has chosen its folder.
  let archiver = Mutex<Archiver?>(nil)
  let isStopping = Atomic(false)
  private let isMerging = Atomic(false)

  /// Reads the hold and the findings from the disk, which blocks, and tells the replica. Call it before the replica's retention starts.
  package init(
    _ replica: Replica, settings: FileSettings, retention: RetentionPolicy, retentionInterval: Duration,
    environment: any FileEnvironment, members: any MemberFiles, logger: Logger
  ) {
    (self.replica, self.settings, self.logger) = (replica, settings, logger)
    (self.retention, self.retentionInterval) = (retention, retentionInterval)
    (self.environment, self.members) = (environment, members)
    (keeper, reserve) = (FileKeeper(replica.log), MergeReserve(in: replica.log))
    noteFile = RetentionNoteFile(in: replica.log.path, environment, now: replica.environment.time, logger: logger)
    if let findings = ObjectFindingsFile(in: replica.log.path, environment).read(logger) {
      replica.remote.withFaults { $0.findings = findings }
    }
    let marker = try? environment.readSmallFile(ArchiveRecovery.markerPath(of: replica.log))
    let state = log.derivedState
    noteNeedForMerges(by: state)
    let completeness = (try? log.front()).map { Completeness($0, by: state, isCurrent: false) } ?? .awaitsEntries
    replica.updateFiles { [note = noteFile.initial, hasTiering = tierPolicy != nil] in
      $0.completeness = completeness
      $0.retention.note = note
      $0.hasTiering = hasTiering
      $0.hasArchive = settings.archiveURL != nil
      $0.hasRecoveryMarker = marker != nil
    }
  }

  var now: NIODeadline { replica.environment.now }
  var log: Log { replica.log }
  var segmentBytes: UInt64 { UInt64(log.configuration.maximumStoreBytes) }

  /// The free and total space of the log's file system, in bytes. The reserve counts as free, for merges can have it.
  var disk: (free: UInt64, all: UInt64) {
    reserve.withBytes { reserved in
      let (free, all) = fileSystem
      return (free + reserved, all)
    }
  }

  var space: DiskSpace {
    let disk = disk
    return DiskSpace(freeBytes: disk.free, totalBytes: disk.all, segmentBytes: segmentBytes, needsMerges: needsMerges)
  }

  /// Otherwise only whole segments leave the disk.
  var needsMerges: Bool { isMerging.load(ordering: .relaxed) }

  func noteNeedForMerges(by state: DerivedState) {
    isMerging.store(state.needsMerges(with: tierPolicy), ordering: .relaxed)
  }

  /// This node's own. Nothing is deleted by these alone.
  var deletion: DeletionSettings {
    DeletionSettings(
      retention: retention, archiveRetention: archiveRetention ?? .zero,
      undeleteWindow: settings.erasure?.undeleteWindow ?? ErasureSchedule.longestUndeleteWindow,
      offsetsRetention: replica.configuration.offsetsRetention)
  }

  var tierPolicy: TierPolicy? {
    settings.localBytes > 0 ? TierPolicy(localBytes: UInt64(settings.localBytes), segmentBytes: segmentBytes) : nil
  }

  /// The bytes a second at which merges must read to erase in time.
  var sweepRate: Double {
    let bytes = log.merged.localFiles.reduce(UInt64(log.segmentCount) * segmentBytes) { $0 + $1.bytes }
    return settings.erasure?.leastRate(forBytes: bytes) ?? 0
  }

  /// Such a member is no copy: it is not promoted, is not ready, and hands leadership over.
  var lacksArchive: Bool { settings.archiveURL == nil && log.merged.hasEvictedFiles }

  /// A scrub goes in a random order, so that a node that restarts more often than a pass takes still gets to every file.
  func shuffled<Element>(_ elements: [Element]) -> [Element] {
    elements.map { (replica.environment.random(), $0) }.sorted { $0.0 < $1.0 }.map(\.1)
  }

  /// Gives the reserve up unless the disk has space for that many bytes beside it. Blocks on the disk.
  func makeSpace(for bytes: UInt64) throws(LogError) {
    if fileSystem.free < bytes + segmentBytes + DiskSpace.leastFreeBytes { try reserve.resize(to: 0) }
  }

  private var fileSystem: (free: UInt64, all: UInt64) { environment.volume ?? (0, 0) }

  func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try Task.checkCancellation()
    return try await environment.runBlocking(work).get()
  }

  /// Blocks the thread of ``runBlocking(_:)``.
  ///
  /// - Returns: false as soon as the node is stopping.
  func pause(until deadline: NIODeadline) -> Bool {
    environment.pause(until: deadline) { isStopping.load(ordering: .relaxed) }
  }

  func nodeStatus() async throws -> NodeStatus { try await replica.eventLoop.submit { self.replica.nodeStatus }.get() }

  /// Returns the reports of those that answer.
  func reports(of peers: [Peer], in status: NodeStatus) async -> [Peer: MemberReport] {
    await withTaskGroup { tasks in
      for peer in peers {
        guard let address = status.rpcAddress(of: peer) else { continue }
        tasks.addTask { (peer, try? await self.members.report(from: address, timeout: MergeDriver.askTimeout)) }
      }
      var reports: [Peer: MemberReport] = [:]
      // Another incarnation of a node may answer at its address.
      for await (peer, report) in tasks where report?.incarnation == peer.incarnation.hexadecimal {
        reports[peer] = report
      }
      return reports
    }
  }

  /// Returns the reports of a leader and of its followers that answer.
  func reportsOfActiveMembers(in view: Replica.FileView) async throws -> [Peer: MemberReport] {
    let status = view.status
    var reports = await reports(of: status.raft.followers.filter(\.isActive).map(\.peer), in: status)
    reports[status.peer] = try await runBlocking { try self.report(at: view.now) }
    return reports
  }

  func transferLeadership(to peer: Peer) {
    replica.eventLoop.execute { self.replica.transferLeadership(to: peer.id) { _ in } }
  }

  /// - Parameter stop: returns when the node is to stop.
  package func run(until stop: () async -> Void) async {
    // The next rebuild removes them if this fails.
    try? await runBlocking { try MergeReplay.removeLeftovers(beside: self.log) }
    await withTaskGroup { tasks in
      tasks.addTask {
        var reporting = RemoteReporter(files: self)
        await reporting.run()
      }
      tasks.addTask { await DiskReporter(files: self).run() }
      tasks.addTask {
        var worker = MergeWorker(files: self)
        await self.repeating("keep the merged files") { try await worker.applyManifest() }
      }
      tasks.addTask {
        var leading = MergeDriver(files: self)
        await self.repeating("plan retention and merges") { try await leading.advanceMerges() }
      }
      tasks.addTask {
        var checker = CompletenessChecker(files: self)
        await self.repeating("check that no segment is lost") { try await checker.check() }
      }
      tasks.addTask { await self.repeating("free the full disk") { try await FullDiskRelief(files: self).relieve() } }
      tasks.addTask {
        var repairing = SegmentRepairer(files: self)
        await self.repeating("repair a segment") { try await repairing.repairSegments() }
      }
      tasks.addTask {
        var scrubbing = DiskScrubber(files: self)
        await self.repeating("scrub the files") { try await scrubbing.scrubAfterInterval() }
      }
      tasks.addTask {
        var sharing = NoteExchanger(files: self)
        await self.repeating("share the hold on retention") { try await sharing.share() }
      }
      tasks.addTask {
        var reading = ClockReader(files: self)
        await self.repeating("read the members' clocks") { try await reading.readClocks() }
      }
      await stop()
      isStopping.store(true, ordering: .relaxed)
      tasks.cancelAll()
    }
    // The next start removes it if this fails.
    try? await runBlocking { try self.reserve.resize(to: 0) }
  }

  /// Until the task is cancelled. No error ends it; each is logged once while it lasts.
  func repeating(_ what: String, _ round: () async throws -> Void) async {
    var last: String?
    var (end, changed) = (log.flushedEnd, now)
    while !Task.isCancelled {
      do {
        try await round()
        last = nil
      } catch {
        if last != "\(error)", !Task.isCancelled, !(error is EndUnconfirmed) {
          logger.warning("cannot \(what)", metadata: ["why": "\(error)"])
        }
        last = "\(error)"
      }
      if end != log.flushedEnd { (end, changed) = (log.flushedEnd, now) }
      let isActive = last == nil && Duration(now - changed) < Self.idleInterval
      try? await replica.environment.sleep(for: isActive ? Self.pollInterval : Self.idleInterval)
    }
  }
}
