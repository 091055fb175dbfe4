import Archive
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import PlantedFaults
import Raft
import ReplicatedState
import Replication
import SimulatorCore

/// Runs the real merges, fetches, scrub, repair, holds and archive on every node, with faults and checks of their own.
///
/// Steps that lose records on purpose, or need the disks to hold still, run after the clients have left.
final class FilesScenario: Scenario, @unchecked Sendable {  // Its tasks run on the scheduler's one thread.
  private enum Fault: CaseIterable {
    case flippedBit, fullDisk, failingStore, storeOutage, spoiledObject, hold, erasureRequest
  }

  static let archiveURL = "s3://simulated"
  private static let observationInterval = TimeAmount.milliseconds(50)

  private let cluster: Cluster
  private let services: FileServices
  private let technician: Technician
  private let rot: BitRot
  private let holds: HoldChecker
  /// nil: this run has no archive.
  private let store: SimulatedStore?
  private let faults: [Fault]
  private let fillsDisks: Bool
  private let drill: TieredDrill
  private var isHealed = false
  /// A restored cluster has holds of its own, and so has a disk that was put back from a copy.
  private var isRestored = false
  /// The cluster on copies of the disks, once there is one.
  private var copy: Cluster?

  private var network: FileNetwork { services.network }
  private var settings: FileSettings { services.settings }

  init(_ cluster: Cluster, drill: TieredDrill) {
    self.drill = drill
    let scheduler = cluster.scheduler
    self.cluster = cluster
    (rot, holds) = (BitRot(cluster), HoldChecker(cluster))
    let isTiered = cluster.settings.localBytes > 0
    store =
      scheduler.chance(percent: cluster.settings.runsQueue ? 5 : 40) || isTiered
      ? SimulatedStore(seed: scheduler.dice.next()) : nil
    store?.isReliable = true
    // Undoing a refused append traps on offsets that go back, before a client could report them.
    let repeatsOffsets = [PlantedNodeFault.leaderKnowsCommittedOnly, .offsetsOfCommittedRecords].contains(
      where: \.isPlanted)
    faults = Fault.allCases.filter {
      $0 == .flippedBit
        ? cluster.settings.hasBitRot : scheduler.chance(percent: 40) && !($0 == .fullDisk && repeatsOffsets)
    }
    fillsDisks = scheduler.chance(percent: 12) && !isTiered && !cluster.settings.runsQueue
    var settings = FileSettings()
    settings.localBytes = cluster.settings.localBytes
    settings.remotePartBytes = [2048, 1 << 20][scheduler.dice.below(2)]
    settings.scrubInterval = .seconds(3)
    settings.archiveURL = store.map { _ in Self.archiveURL }
    settings.archiveInterval = .milliseconds(scheduler.dice.within(100...600))
    settings.archiveRetention = .seconds(scheduler.chance(percent: 50) ? 2 : 60)
    // A sweep frees what a deleted topic has held whether or not the disks are full.
    if !fillsDisks, scheduler.chance(percent: 30) {
      settings.eraseWithin = ErasureSchedule.leastMargin + (store == nil ? .zero : settings.archiveRetention)
    }
    services = FileServices(cluster, settings: settings, store: store)
    technician = Technician(cluster, network: services.network)
    observe()
  }

  /// Whether a deleted topic may be purged while the clients run.
  var purgesEarly: Bool {
    faults.contains(.fullDisk) || faults.contains(.erasureRequest) || settings.eraseWithin != nil
  }

  private func observe() {
    if !isRestored { holds.observe() }
    if isHealed, let (server, files) = network.leader { holds.endOverlongHold(with: files, at: server) }
    if settings.localBytes > 0 { TierChecker(cluster: cluster).observe(isHealed: isHealed) }
    if let store, !isHealed { TierChecker(cluster: cluster).checkCopies(ofSpoiled: store.spoiledKeys) }
    cluster.scheduler.schedule(in: Self.observationInterval, observe)
  }

  func nodeStarted(_ node: Node, _ server: Server) { services.nodeStarted(node, server) }

  // MARK: Faults

  func injectFault() {
    let scheduler = cluster.scheduler
    let prefersFullDisk = cluster.settings.runsQueue && faults.contains(.fullDisk) && !scheduler.chance(percent: 25)
    switch prefersFullDisk ? .fullDisk : scheduler.dice.pick(faults + [.hold]) {
    case .flippedBit: rot.flip()
    case .fullDisk:
      // A queue writes too little to fill a margin, and only its leader's disk refuses its entries.
      let target = prefersFullDisk ? cluster.leader : scheduler.dice.pick(cluster.nodes)
      // A node that is down may have a new volume, on which no log can be created without space.
      guard let node = target, node.server != nil else { return }
      cluster.recorder.note("another process fills the disk of \(node.name)")
      cluster.recorder.cover("fault: full disk")
      node.disk.capacityBytes = node.disk.usedBytes + scheduler.dice.below(prefersFullDisk ? 1 : 4) * 4096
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
    case .spoiledObject:
      // A flipped bit on the disk that has the last copy would be a second fault.
      guard let store, settings.localBytes > 0, !faults.contains(.flippedBit),
        let harm = scheduler.dice.pick(SimulatedStore.Harm.allCases)
      else { return }
      cluster.recorder.note("the next uploaded file is \(harm)")
      store.spoilNextFile(by: harm)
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

  func survivesLoss(of node: Node) -> Bool {
    guard store?.spoiledKeys.isEmpty != false else { return false }
    return !faults.contains(.flippedBit) || rot.victims.contains { $0 === node }
  }

  func heal() {
    isHealed = true
    store?.isReliable = true
    store?.isDown = false
    store?.putBackSpoiled()
    for node in cluster.nodes { node.disk.capacityBytes = nil }
  }

  // MARK: The end

  func clientsFinished() {
    technician.start { [self] in
      try await technician.wait { rot.unrepaired }
      if fillsDisks { try await RunawayDrill(technician: technician).run() }
      guard let store else { return }
      let backup = BackupDrill(technician: technician, store: store)
      guard !cluster.settings.runsQueue else { return try await backup.restore() }
      guard settings.localBytes > 0 else {
        if cluster.nodes.count == 1 {
          isRestored = true
          try await backup.rollBack(cluster.nodes[0])
        }
        return try await backup.restore()
      }
      let tiers = TierDrill(technician: technician, store: store)
      switch drill {
      case .none: break
      case .faultyStore: try await tiers.run()
      case .spoiledUpload: try await tiers.spoilBeforeEviction()
      case .hold: try await HoldDrill(tiers: tiers).run()
      case .copy: try await CopyDrill(tiers: tiers, services: services).run { copy = $0 }
      }
      try await backup.restore()
      if settings.archiveRetention < .seconds(10) { try await tiers.awaitCollection() }
    }
  }

  /// Does nothing if the run lacks what the mishap needs.
  ///
  /// - Parameter wipe: gives a node that is down an empty disk, and makes it a voter again.
  func play(_ mishap: Mishap, wipe: @escaping (Node) -> Void) {
    // The folders of a copy would be a second mishap.
    guard copy == nil, cluster.nodes.count > 1 else { return }
    let recovery = RecoveryDrill(technician: technician, wipe: wipe)
    isRestored = mishap == .restore
    technician.start { [self] in
      switch mishap {
      case .none: break
      case .wrongClock: try await ClockDrill(technician: technician).run()
      case .slowLeader: try await SlowLeaderDrill(technician: technician).run()
      case .busyLeader: try await BusyLeaderDrill(technician: technician).run()
      case .recovery: try await recovery.recover()
      case .restore: if let store { try await recovery.restore(from: store) }
      case .longOutage:
        guard let store, settings.localBytes > 0 else { return }
        try await OutageDrill(tiers: TierDrill(technician: technician, store: store)).run()
      }
    }
  }

  func takeApart() {
    services.onDelete = { _ in }
    guard let copy else { return }
    copy.onStart = nil
    for node in copy.nodes { copy.end(node, .kill) }
  }

  var unfinished: String? {
    technician.activity ?? holds.unfinished ?? cluster.nodes.lazy.compactMap(unsettledFiles).first
  }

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
    if let problem = node.remoteProblem { return "\(node.name) still says: \(problem)" }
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
