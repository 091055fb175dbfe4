import Archive
import CommitLog
import LogFormat
import MergeSimulator
import NIOCore
import Raft
import ReplicaInterface
import Replication
import SimulatorCore

/// A cluster is lost under running producers, and a new one begins with a log that lacks their last requests.
final class RecoveryDrill: @unchecked Sendable {  // Its tasks run on the scheduler's one thread.
  private static let tellers = 4
  private static let newClusterID = String(repeating: "7", count: 32)

  private let technician: Technician
  private let wipe: (Node) -> Void
  /// The transfers that the new cluster has acknowledged; nil until it has begun.
  private var acknowledged: Set<String>?

  private var cluster: Cluster { technician.cluster }

  init(technician: Technician, wipe: @escaping (Node) -> Void) {
    self.technician = technician
    self.wipe = wipe
  }

  /// The survivor was cut off shortly before the others were lost.
  func recover() async throws {
    try await besideTellers {
      guard let survivor = cluster.scheduler.dice.pick(cluster.nodes.filter { $0 !== cluster.leader }) else { return }
      let others = cluster.nodes.filter { $0 !== survivor }
      for other in others { cluster.peers.block(from: other.host, to: survivor.host) }
      try await technician.sleep(
        for: .milliseconds(cluster.scheduler.dice.within(0...(cluster.scheduler.chance(percent: 50) ? 200 : 1500))))
      let archived = cluster.archive?.wantedFrom ?? LogIndex(0)
      lose(others)
      for other in others { cluster.peers.unblock(from: other.host, to: survivor.host) }
      let (before, after) = try await forceNewCluster(at: survivor, mayLackArchive: archived <= LogIndex(1))
      if after.advanced(by: 1) < archived {
        cluster.recorder.fail(
          "a recovery keeps what the archive has", "it ends at \(after), and the archive before \(archived)")
      }
      cluster.recorder.cover(after > before ? "a recovery takes entries from the archive" : "a cluster is recovered")
    }
  }

  func restore(from store: SimulatedStore) async throws {
    let backup = BackupDrill(technician: technician, store: store)
    let obstacle = { backup.uploadObstacle }
    try await besideTellers(after: obstacle) {
      guard let index = backup.currentFolder else { return }
      var configuration = cluster.settings.log
      configuration.initialIncarnation = LogIncarnation(high: 1, low: 1)
      let disk = SimulatedDisk(seed: cluster.scheduler.dice.next())
      let log = try Log(directory: Node.directory, configuration: configuration, fileSystem: disk)
      var timeouts = Restore.Timeouts()
      // Waiting for the store would take real time.
      timeouts.outage = .zero
      _ = try await Restore(index, in: store.snapshot, at: FilesScenario.archiveURL, to: nil, timeouts: timeouts).run(
        into: log)
      try Restore.beginCluster(Self.newClusterID, in: log)
      try log.close()
      lose(cluster.nodes)
      cluster.nodes[0].disk = disk
      cluster.recorder.cover("a cluster is restored under its producers")
    }
  }

  private func lose(_ nodes: [Node]) {
    cluster.recorder.note("\(nodes.map(\.name)) are lost")
    for node in nodes {
      cluster.end(node, .powerLoss)
      wipe(node)
    }
  }

  /// - Returns: the last entry that the survivor had, and the last one of the old cluster that it has now.
  private func forceNewCluster(
    at survivor: Node, mayLackArchive: Bool
  ) async throws -> (before: LogIndex, after: LogIndex) {
    var usesArchive = true
    while true {
      try await technician.sleep(for: .milliseconds(100))
      guard let server = survivor.server, let status = survivor.nodeStatus, let abandoned = status.clusterID else {
        continue
      }
      var order = ForceNewCluster(abandoned: abandoned, clusterID: Self.newClusterID, lastIndex: status.raft.lastIndex)
      order.usesArchive = usesArchive
      var answer: Result<ForceNewCluster.Outcome, ForceNewCluster.Refusal>?
      server.process.loop.enter { server.replica.forceNewCluster(order) { answer = $0 } }
      try await technician.wait { answer == nil ? "the recovery does not end" : nil }
      switch answer {
      case .success(let outcome): return (order.lastIndex, outcome.lastIndex)
      case .failure(.hasLeader), .failure(.leaderExpected), nil: continue
      case .failure(.archive) where mayLackArchive: usesArchive = false
      case .failure(let refusal): throw refusal
      }
    }
  }

  /// - Parameter obstacle: says why the new cluster might not have the topics yet.
  private func besideTellers(
    after obstacle: () -> String? = { nil }, _ replaceCluster: () async throws -> Void
  ) async throws {
    let partitions = try await [
      technician.createTopic("debits").partition, technician.createTopic("credits").partition,
    ]
    try await technician.wait { Agreement(cluster: cluster).unfinished ?? obstacle() }
    try await withThrowingTaskGroup { tasks in
      for number in 0..<Self.tellers {
        tasks.addTask { [self] in
          try await Teller(name: "teller-\(number)", partitions: partitions, technician: technician).run {
            acknowledged?.insert($0) == nil
          }
        }
      }
      try await technician.sleep(for: .milliseconds(cluster.scheduler.dice.within(200...900)))
      try await replaceCluster()
      acknowledged = []
      try await tasks.waitForAll()
    }
    try await technician.wait { Agreement(cluster: cluster).unfinished }
    let debits = try await committedTransfers(in: partitions[0])
    let credits = try await committedTransfers(in: partitions[1])
    let broken = debits.union(credits).union(acknowledged ?? []).subtracting(debits.intersection(credits))
    if !broken.isEmpty {
      cluster.recorder.fail(
        "a transaction is whole in a new cluster",
        "\(broken.subtracting(debits).sorted()) lack the debit, and \(broken.subtracting(credits).sorted()) the credit")
    }
  }

  private func committedTransfers(in partition: PartitionNumber) async throws -> Set<String> {
    var open: [Int64: [String]] = [:]
    var committed: Set<String> = []
    for batch in try await technician.records(of: partition, at: cluster.nodes[0]) {
      if let marker = batch.marker {
        let ended = open.removeValue(forKey: marker.producer.id) ?? []
        if marker.commits { committed.formUnion(ended) }
      } else {
        let texts = try batch.records.compactMap { $0.record.value.map(String.init(buffer:)) }
        // A merge may have resolved the transaction already.
        if batch.isTransactional, let id = batch.producer?.id {
          open[id, default: []] += texts
        } else {
          committed.formUnion(texts)
        }
      }
    }
    return committed
  }
}
