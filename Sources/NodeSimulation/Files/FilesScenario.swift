import Archive
import CommitLog
import NIOCore
import Raft
import Replication
import Simulation

/// Runs the real merges, fetches, scrub, repair, holds and archive on every node, with faults and checks of their own.
///
/// What loses records on purpose, or needs the disks to hold still, happens after the clients have left.
final class FilesScenario: Scenario, @unchecked Sendable {  // Its tasks run on the scheduler's one thread.
  private enum Fault: CaseIterable { case flippedBit, fullDisk, failingStore, storeOutage, hold, erasureRequest }

  static let archiveURL = "s3://simulated"
  private static let observationInterval = TimeAmount.milliseconds(50)

  private let cluster: Cluster
  private let network: FileNetwork
  private let technician: Technician
  private let rot: BitRot
  private let holds: HoldChecker
  /// nil: this run has no archive.
  private let store: SimulatedStore?
  private let faults: [Fault]
  private let fillsDisks: Bool
  private var settings = FileSettings()
  private var isHealed = false

  init(_ cluster: Cluster) {
    let scheduler = cluster.scheduler
    self.cluster = cluster
    network = FileNetwork(cluster)
    technician = Technician(cluster, network: network)
    (rot, holds) = (BitRot(cluster), HoldChecker(cluster))
    let isTiered = cluster.settings.localBytes > 0
    store = scheduler.chance(percent: 40) || isTiered ? SimulatedStore(seed: scheduler.dice.next()) : nil
    store?.isReliable = true
    // Undoing a refused append traps on offsets that go back, before a client could report them.
    let repeatsOffsets = [PlantedNodeFault.leaderKnowsCommittedOnly, .offsetsOfCommittedRecords].contains(
      where: \.isPlanted)
    faults = Fault.allCases.filter {
      $0 == .flippedBit
        ? cluster.settings.hasBitRot : scheduler.chance(percent: 40) && !($0 == .fullDisk && repeatsOffsets)
    }
    fillsDisks = scheduler.chance(percent: 12) && !isTiered
    settings.localBytes = cluster.settings.localBytes
    settings.scrubInterval = .seconds(3)
    settings.archiveURL = store.map { _ in Self.archiveURL }
    settings.archiveInterval = .milliseconds(scheduler.dice.within(100...600))
    settings.archiveRetention = .seconds(scheduler.chance(percent: 50) ? 2 : 60)
    // A sweep frees what a deleted topic has held whether or not the disks are full.
    if !fillsDisks, scheduler.chance(percent: 30) {
      settings.eraseWithin = ErasureSchedule.leastMargin + (store == nil ? .zero : settings.archiveRetention)
    }
    observe()
  }

  /// Whether a deleted topic may be purged while the clients run.
  var purgesEarly: Bool {
    faults.contains(.fullDisk) || faults.contains(.erasureRequest) || settings.eraseWithin != nil
  }

  private func observe() {
    holds.observe()
    if settings.localBytes > 0 { TierChecker(cluster: cluster).observe(isHealed: isHealed) }
    cluster.scheduler.schedule(in: Self.observationInterval, observe)
  }

  // MARK: Nodes

  func nodeStarted(_ node: Node, _ server: Server) {
    let process = server.process
    let files = NodeFiles(
      server.replica, settings: settings, retention: cluster.settings.retention,
      retentionInterval: Duration(cluster.settings.retentionInterval),
      environment: SimulatedFileEnvironment(process: process) { [self] in holds.noteIsNotStored($0) },
      members: network.client(of: process, at: node.host),
      logger: server.logger)
    network.serve(files, of: process, at: node.host)
    run(on: server, until: .beforeHandOver) { await files.run(until: $0) }
    guard let store else { return }
    let connection = StoreConnection(store: store, process: process) { [self] in
      cluster.recorder.fail("an object never changes", $0)
    } onDelete: { [self] in
      TierChecker(cluster: cluster).deletes($0)
    }
    let archiving = Archiving(files: files, threads: nil) { try await $0(connection) }
    run(on: server, until: .beforeLogCloses) { await archiving.run(until: $0) }
  }

  /// Tells the service to stop, as the server does, and does not cancel it: the archive has its last upload to make.
  private func run(
    on server: Server, until stage: Server.Stage,
    _ service: @escaping @Sendable (_ stop: () async -> Void) async -> Void
  ) {
    let process = server.process
    let (stop, ended) = (process.loop.makePromise(of: Void.self), process.loop.makePromise(of: Void.self))
    process.spawn {
      await service { try? await stop.futureResult.get() }
      ended.succeed()
    }
    // The service may be waiting for a disk that has stopped, until the replica shuts down.
    process.onDeath.append {
      stop.succeed()
      ended.succeed()
    }
    server.run(until: stage) {
      await withTaskCancellationHandler {
        try? await ended.futureResult.get()
      } onCancel: {
        stop.succeed()
      }
    }
  }

  // MARK: Faults

  func injectFault() {
    let scheduler = cluster.scheduler
    switch scheduler.dice.pick(faults) {
    case .flippedBit: rot.flip()
    case .fullDisk:
      // A node that is down may have a new volume, on which no log can be created without space.
      guard let node = scheduler.dice.pick(cluster.nodes), node.server != nil else { return }
      cluster.recorder.note("another process fills the disk of \(node.name)")
      cluster.recorder.cover("fault: full disk")
      node.disk.capacityBytes = node.disk.usedBytes + scheduler.dice.below(4) * 4096
      scheduler.schedule(in: scheduler.duration(milliseconds: 100...1500)) { [self] in
        if !isHealed { node.disk.capacityBytes = nil }
      }
    case .failingStore:
      guard let store else { return }
      cluster.recorder.cover("fault: failing store")
      store.isReliable.toggle()
    case .storeOutage:
      guard let store else { return }
      cluster.recorder.cover("fault: the store is away")
      store.isDown = true
      scheduler.schedule(in: scheduler.duration(milliseconds: 100...1500)) { [self] in
        if !isHealed { store.isDown = false }
      }
    case .hold:
      guard let (server, files) = network.leader else { return }
      holds.changeHold(with: files, at: server)
    case .erasureRequest:
      guard let (server, files) = network.leader else { return }
      cluster.recorder.cover("erasure requested")
      server.process.loop.enter { files.requestErasure(before: server.status.commitIndex.advanced(by: 1)) }
    case nil: break
    }
  }

  func survivesLoss(of node: Node) -> Bool { !faults.contains(.flippedBit) || rot.victims.contains { $0 === node } }

  func heal() {
    isHealed = true
    store?.isReliable = true
    store?.isDown = false
    for node in cluster.nodes { node.disk.capacityBytes = nil }
  }

  // MARK: The end

  func clientsFinished() {
    technician.start { [self] in
      try await technician.wait { rot.unrepaired }
      if fillsDisks { try await RunawayDrill(technician: technician).run() }
      guard let store else { return }
      let drill = BackupDrill(technician: technician, store: store)
      guard settings.localBytes > 0 else {
        if cluster.nodes.count == 1 { try await drill.rollBack(cluster.nodes[0]) }
        return try await drill.restore()
      }
      let tiers = TierDrill(technician: technician, store: store)
      if cluster.scheduler.chance(percent: 50) { try await tiers.run() }
      try await drill.restore()
      if settings.archiveRetention < .seconds(10) { try await tiers.awaitCollection() }
    }
  }

  var unfinished: String? { technician.activity ?? cluster.nodes.lazy.compactMap(unsettledFiles).first }

  /// A node ends with the files of the manifest and no others, and without the segments that they have replaced.
  private func unsettledFiles(of node: Node) -> String? {
    guard let log = node.server?.log else { return "\(node.name) is down" }
    let state = log.derivedState
    if let point = state.manifest.pending { return "merge \(point.index) does not end" }
    if let damage = log.damage.first { return "\(node.name) has not repaired segment \(damage.segment)" }
    let names = ((try? node.disk.names(inDirectory: Node.directory)) ?? []).filter {
      MergedFile.point(inName: $0) != nil
    }
    guard names == log.merged.localFiles.map(\.name).sorted(), log.merged.files == state.manifest.files,
      log.merged.lacking.isEmpty, log.isContiguous
    else { return "\(node.name) has \(names) instead of \(state.manifest.files.map(\.name))" }
    return log.hasSegment(before: state.topics.neededFrom) ? "\(node.name) keeps segments that were merged" : nil
  }

  func check() {
    for node in cluster.nodes {
      guard let log = node.server?.log else { continue }
      do {
        for file in try log.dataFiles { if let damage = try log.verify(file) { throw damage } }
      } catch { cluster.recorder.fail("all files are sound", "\(node.name): \(error)") }
    }
    if cluster.leader?.server?.log.derivedState.manifest.generation ?? LogIndex(0) > LogIndex(0) {
      cluster.recorder.cover("merge finished")
    }
  }
}
