import Archive
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import Replication
import SimulatorCore

/// Backups, and the two ways to go on after a cluster is lost.
extension RetentionRun {
  /// On an idle cluster, a restore to a time may not reach the last 5 minutes.
  private static let idleUpload = Duration.minutes(6)
  /// No node compresses at this level.
  private static let levelOfRestore: Int32 = 7

  private var snapshot: RetentionModel.Backup {
    .init(contents: model.contents, time: model.time, folder: cluster.archive?.folder)
  }

  /// The cluster's folder in the store, or nil while its leader has not chosen one.
  var archiveIndex: ArchiveIndex? {
    guard let store = site.services.store, let folder = cluster.archive?.folder else { return nil }
    return ArchiveIndex(cluster: folder, listing: (try? store.snapshot.list(folder)) ?? [:])
  }

  /// Remembers this moment, which must stay restorable for the archive's retention.
  func noteBackup() throws {
    guard site.services.store != nil, !model.isStoreFailing, model.time.clockError == .zero else { return }
    try awaitArchive()
    try settle()
    var backup = snapshot
    let time = Self.timestamp(at: backup.time.now.trueTime)
    note("\(time.rfc3339) is a moment to restore")
    try site.skip(Self.idleUpload)
    try site.wait(for: "a backup of a moment") { (try? archiveIndex?.backup(at: time)) != nil }
    backup.end = try archiveIndex?.backup(at: time).end.rawValue ?? .max
    model.backups.append(backup)
  }

  private func awaitArchive() throws {
    try site.wait(for: "the archive") {
      guard let wanted = cluster.archive?.wantedFrom, wanted >= (try site.leader()).log.flushedEnd.nextIndex else {
        return false
      }
      return (try? archiveIndex?.backup(at: nil)) != nil
    }
  }

  /// The first member of a new cluster is a quorum by itself, and is given sound machines.
  private func prepareNewCluster() throws {
    try setOneClock(error: .zero)
    if model.areDisksShort { try fillDisks() }
    if model.isStoreFailing { try failStore() }
    try site.awaitMembers()
  }

  private func newClusterID() -> String { String(repeating: String(dice.next() | 1 << 63, radix: 16), count: 2) }

  /// All members are lost, and some time later the archive is restored.
  func restore() throws {
    guard let store = site.services.store else { return }
    try prepareNewCluster()
    try audit()
    try auditBackups()
    // Once clocks have been wrong, a time may name several moments.
    let chosen =
      model.time.now.clockChanges == 0 && pick([true, false])
      ? dice.pick(model.backups.filter { $0.grounds == nil }) : nil
    let backup = chosen ?? snapshot
    try awaitArchive()
    guard let index = archiveIndex else { return }
    let time = chosen.map { Self.timestamp(at: $0.time.now.trueTime) }
    note("the cluster is lost, and restored to \(time?.rfc3339 ?? "the newest moment")")
    let disk = try restoredDisk(from: index, in: store.snapshot, to: time)
    try stop(for: pick([.zero, pick(RetentionChoices.durations)]), clockError: model.time.clockError) {
      for node in cluster.nodes { site.members.wipe(node) }
      cluster.nodes[0].disk = disk
      beginCluster(from: backup)
      model.holdAfterRestore()
    }
    site.recorder.cover("a backup is restored")
  }

  /// Does what `logctl restore` does.
  private func restoredDisk(
    from index: ArchiveIndex, in store: SimulatedStore, to time: Timestamp?
  ) throws -> SimulatedDisk {
    let disk = SimulatedDisk(seed: dice.next())
    var configuration = cluster.settings.log
    configuration.initialIncarnation = LogIncarnation(high: dice.next(), low: dice.next())
    if cluster.settings.hasOtherCodecs { configuration.compressionLevel = Self.levelOfRestore }
    let log = try Log(directory: Node.directory, configuration: configuration, fileSystem: disk)
    let result = try site.perform(at: site.leader()) {
      var timeouts = Restore.Timeouts()
      // Waiting for the store would take real time.
      timeouts.outage = .zero
      try await Restore(index, in: store, at: FilesScenario.archiveURL, to: time, timeouts: timeouts).run(into: log)
    }
    if case .failure(let error) = result { throw RetentionFinding("a backup can be restored", "\(error)") }
    try Restore.beginCluster(newClusterID(), in: log)
    try log.close()
    let note = try disk.open("\(Node.directory)/\(RetentionNote.fileName)", .created)
    try note.write([ByteBuffer(bytes: RetentionNote.restored.encoded)], at: 0)
    try note.sync()
    try disk.syncDirectory(Node.directory)
    return disk
  }

  /// One member falls behind while users go on, and then the others are lost. Only the archive has what it has missed.
  func recover() throws {
    guard cluster.nodes.count > 1 else { return }
    try prepareNewCluster()
    try audit()
    try site.awaitMembers()
    let survivor = pick(cluster.nodes.filter { $0 !== cluster.leader && !cluster.settings.isOdd($0.host) })
    let others = cluster.nodes.filter { $0 !== survivor }
    let known = snapshot
    note("\(survivor.name) falls behind")
    for other in others { cluster.peers.block(from: other.host, to: survivor.host) }
    for _ in 0..<dice.within(0...5) { try perform(pick(operations.filter(\.isRequest))) }
    let usesArchive = site.services.store != nil && !likes("--without-archive")
    if usesArchive { try awaitArchive() }
    note("the others are lost, and \(survivor.name) recovers \(usesArchive ? "with" : "without") an archive")
    try site.end(others, by: .powerLoss)
    for other in others {
      cluster.peers.unblock(from: other.host, to: survivor.host)
      site.members.wipe(other)
    }
    if pick([true, false]) { site.failStore(after: .milliseconds(Int64(dice.within(0...800)))) }
    try forceNewCluster(at: survivor, usesArchive: usesArchive)
    try site.run(for: .seconds(1))
    try site.wait(for: "the store") { site.services.store?.isDown != true }
    catchUp()
    beginCluster(from: usesArchive ? nil : known)
    try site.startAll()
    try settle()
    site.recorder.cover("a cluster is recovered")
  }

  /// Repeats `logctl cluster recover` until it succeeds.
  private func forceNewCluster(at survivor: Node, usesArchive: Bool) throws {
    guard let server = survivor.server, let abandoned = survivor.nodeStatus?.clusterID else { return }
    let id = newClusterID()
    try site.wait(for: "the recovery") {
      var order = ForceNewCluster(abandoned: abandoned, clusterID: id, lastIndex: server.status.lastIndex)
      order.usesArchive = usesArchive
      let result = try site.ask(server) { server.replica.forceNewCluster(order, completion: $0) }
      note("the recovery ends in \(result)")
      return (try? result.get()) != nil
    }
  }

  private func beginCluster(from backup: RetentionModel.Backup?) {
    model.beginCluster(from: backup)
    model.mayHaveOtherFiles = cluster.settings.hasOtherCodecs
    heldJobs = []
  }
}
