import CommitLog
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// A machine, which outlives the processes on it.
final class Node {
  static let directory = "/data"

  let host: Int
  /// Replaced, with what has survived, whenever a process ends.
  var disk: SimulatedDisk
  /// nil while the node is down.
  fileprivate(set) var server: Server?
  /// How many processes have begun to serve.
  fileprivate(set) var lives = 0
  fileprivate(set) var startedAt = NIODeadline.uptimeNanoseconds(0)
  /// It holds from the next start, and adds to the error that each start draws.
  var clockError = TimeAmount.zero
  /// Bits may flip on this machine's disk.
  var mayRot = false
  /// A bit has flipped on this machine's disk.
  var hasBadDisk = false
  /// A bit has flipped in a segment before its last write, so the node may have entries that it cannot send.
  var hadDamagedSegment = false
  /// False if the last opening found damage, and no entry before it that names another voter.
  fileprivate(set) var knowsOtherVoters = true

  fileprivate init(host: Int, disk: SimulatedDisk) {
    self.host = host
    self.disk = disk
  }

  var name: String { Server.name(of: host) }
  var nodeStatus: NodeStatus? { server.map { server in server.process.loop.enter { server.replica.nodeStatus } } }
}

/// The nodes of a run and their networks: starts, stops and crashes.
final class Cluster {
  enum Exit: String {
    case graceful = "graceful stop"
    case kill
    case powerLoss = "power loss"
  }

  let scheduler: Scheduler
  let recorder: Recorder
  /// A change holds for each node from its next start.
  var settings: NodeSettings
  let nodes: [Node]
  let peers: PeerNetwork
  let clients: ClientNetwork
  let balancedCalls = BalancedCalls()
  /// Runs on the loop of each new server, before its first event.
  var onStart: ((Node, Server) -> Void)?
  var onExit: ((Node) -> Void)?
  /// The node refuses to start with damage for which the manual says to replace it.
  var onUnusableVolume: ((Node) -> Void)?
  /// All nodes have just lost power.
  var onPowerLossEverywhere: (() -> Void)?
  /// The last entry that the leader had committed, each time that all nodes lost power.
  private(set) var committedAtPowerLoss: [EntryID] = []
  /// The newest entry that a node knew to be committed when it ended. Its answer may still be on the way.
  private(set) var committedAtExit = LogIndex(0)

  init(_ settings: NodeSettings, _ scheduler: Scheduler, _ recorder: Recorder) {
    self.scheduler = scheduler
    self.recorder = recorder
    self.settings = settings
    nodes = (0..<settings.nodes).map { Node(host: $0, disk: SimulatedDisk(seed: scheduler.dice.next())) }
    peers = PeerNetwork(hosts: settings.nodes, delayMicroseconds: settings.networkMicroseconds, scheduler, recorder)
    clients = ClientNetwork(hosts: settings.nodes, scheduler, recorder)
    nodes.last?.clockError = settings.oddClockError
  }

  /// The node that leads in the newest term, as far as it knows itself.
  var leader: Node? {
    let terms = nodes.compactMap { node in
      node.server.flatMap { server in server.process.loop.enter { server.replica.termAsLeader } }.map { (node, $0) }
    }
    return terms.max { $0.1 < $1.1 }?.0
  }

  /// Does nothing if the node is up.
  func start(_ node: Node) {
    // A drill may go on while a failed run is taken apart, and a node that it started would run for ever.
    guard node.server == nil, !scheduler.hasEnded else { return }
    let error = settings.clockErrorMilliseconds
    let process = SimulatedProcess(
      scheduler, recorder, disk: node.disk, diskMicroseconds: settings.diskMicroseconds,
      wallClockOffset: node.clockError + scheduler.duration(milliseconds: -error...error))
    recorder.note("\(node.name) starts")
    do {
      let log = try openLog(of: node)
      try process.loop.enter {
        let server = try Server(
          host: node.host, process: process, log: log, settings: settings, peers: peers,
          forwarder: SimulatedForwarder(self, host: node.host, process: process),
          dialer: SimulatedDialer(self, host: node.host, process: process), calls: balancedCalls,
          logger: logger(for: node, process))
        node.server = server
        node.lives += 1
        node.startedAt = scheduler.now
        clients.hosts[node.host].isOff = false
        clients.hosts[node.host].listener = .init(
          process: process, accept: server.accept, acceptAtFront: server.acceptAtFront)
        process.onDiskStopped = { [unowned self] in
          recorder.cover("crash in the middle of a write")
          end(node, scheduler.chance(percent: 75) ? .powerLoss : .kill)
        }
        process.onLogFailure = { [unowned self] in logFailed(at: node, $0) }
        onStart?(node, server)
      }
    } catch {
      guard node.disk.isStopped else { return refusedToStart(node, error) }
      recorder.cover("crash during recovery")
      node.disk = node.disk.afterCrash(seed: scheduler.dice.next())
      onExit?(node)
    }
  }

  /// Only for the reasons that docs/internals/storage-design.md gives.
  private func logFailed(at node: Node, _ error: LogError) {
    guard case .damaged = error, node.hasBadDisk else {
      return recorder.fail("the log does not fail", "\(node.name): \(error)")
    }
    recorder.cover("process ended by damage before a truncation")
    recorder.note("the log of \(node.name) has failed: \(error)")
    end(node, .kill)
  }

  /// Only for the reasons that docs/internals/storage-design.md gives.
  private func refusedToStart(_ node: Node, _ error: any Error) {
    recorder.note("\(node.name) refuses to start: \(error)")
    switch error as? LogError {
    case .noSpace(let file) where file.contains("damaged-tail"):
      recorder.cover("start refused until the disk has space")
    case .damaged where node.hasBadDisk && !node.knowsOtherVoters:
      recorder.cover("start refused for damage")
      onUnusableVolume?(node)
    default: return recorder.fail("a node starts", "\(node.name): \(error)")
    }
    onExit?(node)
  }

  private func openLog(of node: Node) throws(LogError) -> Log {
    var configuration = settings.log
    configuration.initialIncarnation = LogIncarnation(high: scheduler.dice.next(), low: scheduler.dice.next())
    if settings.hasOtherCodecs { configuration.compressionLevel = Int32(1 + 4 * node.host % 9) }
    node.knowsOtherVoters = true
    let log = try Log(directory: Node.directory, configuration: configuration, fileSystem: node.disk) {
      node.knowsOtherVoters = $0.flatMap { Raft.Configuration(decoding: $0.payload) }?.voters.count ?? 1 > 1
      return node.knowsOtherVoters
    }
    if recorder.transcript != nil {
      for line in log.recovery.lines { recorder.note("\(node.name): recovery: \(line)") }
    }
    return log
  }

  private func logger(for node: Node, _ process: SimulatedProcess) -> Logger {
    let (name, level) = (node.name, recorder.transcript == nil ? Logger.Level.critical : .info)
    return Logger(label: name) { _ in TranscriptLogHandler(logLevel: level) { process.note("\(name): \($0)") } }
  }

  /// As SIGTERM.
  func stop(_ node: Node) {
    guard let server = node.server else { return }
    recorder.note("\(node.name) is asked to stop")
    server.stop { [unowned self] error in
      guard !server.process.isDead else { return }
      if let error { recorder.fail("a node stops cleanly", "\(node.name): \(error)") }
      end(node, .graceful)
    }
  }

  func losePowerEverywhere(writesBack: Bool) {
    if let status = leader?.server?.status, status.hasCommittedInTerm {
      committedAtPowerLoss.append(EntryID(index: status.commitIndex, term: status.role.term))
    }
    for node in nodes { end(node, .powerLoss, writesBack: writesBack) }
    onPowerLossEverywhere?()
  }

  /// Ends the node's process now.
  ///
  /// - Parameter writesBack: false: a loss of power keeps nothing that was not synced.
  func end(_ node: Node, _ exit: Exit, writesBack: Bool = true) {
    guard let server = node.server.take() else { return }
    recorder.note("\(node.name) is down: \(exit.rawValue)")
    recorder.cover(exit.rawValue)
    committedAtExit = max(committedAtExit, server.status.commitIndex)
    let (seed, isSilent) = (scheduler.dice.next(), exit == .powerLoss)
    if !scheduler.hasEnded {
      let capacity = node.disk.capacityBytes
      if !isSilent {
        node.disk = node.disk.afterKill(seed: seed)
      } else {
        node.disk = writesBack ? node.disk.afterCrash(seed: seed) : node.disk.afterCrashWithoutWriteBack(seed: seed)
      }
      node.disk.capacityBytes = capacity
    }
    peers.detach(node.host, noticedAfter: scheduler.duration(milliseconds: isSilent ? 100...600 : 0...10))
    clients.hosts[node.host].listener = nil
    clients.hosts[node.host].isOff = isSilent
    clients.resetConnections(to: node.host, tellingClients: !isSilent)
    server.process.die()
    server.stop { _ in }
    onExit?(node)
  }
}
