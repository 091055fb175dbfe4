import CommitLog
import DequeModule
import LogFormat
import Raft
import ReplicatedState
import Replication
import SimulatorCore

/// A core with its disk, and the shell around it.
final class SimulatedNode {
  enum Input {
    case event(Event)
    /// The log refused a write and ends there.
    case refused(LogEnd)
    case request(ClientRequest)
  }

  /// A proposal or read that the core has not answered.
  struct Asked {
    var request: ClientRequest
    /// The cluster's commit index when the node got the request.
    var committed: UInt64
    var offset: UInt64 = 0
  }

  /// As the core last said.
  struct Standing {
    var role = RoleSummary.Role.follower
    var term = Term(0)
    var leader: Peer?
  }

  struct Loss {
    /// The disk before.
    var before: any ReplicaStorage
    /// From then on an election that counts on the node is not safe; nil: the disk tells of the loss.
    var unsafeFrom: VirtualTime?
    var isRepaired = false
  }

  struct WaitingProposal {
    var index: UInt64
    var term: UInt64
    var offset: UInt64
    var request: ClientRequest
  }

  let slot: Int
  let id: NodeID
  var clock: NodeClock
  private(set) var life: UInt64 = 1
  /// nil: it does not run.
  var core: RaftCore?
  /// Counts starts: what was meant for an earlier run is not for this one.
  private(set) var run: UInt32 = 0
  var storage: any ReplicaStorage
  var disk = DiskQueue()
  /// nil: the disk is full only as a fault.
  var smallDisk: SmallDisk?
  var spaceEstimate = SpaceEstimate()
  var mirror: LogMirror
  var role = Standing()
  var configuration: ConfigurationHistory.Entry?

  /// As the core says.
  var commit: UInt64 = 0
  /// Compared with what others committed.
  var verified: UInt64 = 0
  /// Committed and on this disk: what readers get.
  var applied: UInt64 = 0
  var appliedState = DerivedState()
  /// With what is not committed yet; only a leader has it.
  var leaderState: DerivedState?

  var timerAt: VirtualTime?
  var pauses = 0
  var inbox: Deque<Input> = []
  var asked: [UInt64: Asked] = [:]
  var waiting: Deque<WaitingProposal> = []
  var waitingReads: [(index: UInt64, request: ClientRequest)] = []
  /// When each other node was heard last.
  var heard: [VirtualTime]
  var leadsSince = VirtualTime.zero
  /// The transfer of leadership that it was asked for and has not answered.
  var transfer: UInt64?
  var hasTruncated = false
  /// The last time that its disk lost entries.
  var loss: Loss?
  /// Its log refused a write and has not had space since.
  var lacksSpace = false
  /// The start offset that the cluster has agreed on: records before it are not kept.
  var retainedFrom = Offset(0)
  /// The node's term when its disk was last idle.
  var termOfIdleDisk: UInt64 = 0

  init(slot: Int, slots: Int, clock: NodeClock, storage: any ReplicaStorage) {
    self.slot = slot
    id = Self.name(of: slot)
    self.clock = clock
    self.storage = storage
    mirror = LogMirror(start: storage.start, chainBefore: EntryHash.beforeFirst)
    heard = Array(repeating: .zero, count: slots)
  }

  /// a, b, c…
  static func name(of slot: Int) -> NodeID { NodeID(String(UnicodeScalar(UInt8(97 + slot)))) }
  static func slot(of id: NodeID) -> Int { Int(id.name.utf8.first ?? 97) - 97 }

  var peer: Peer { Peer(id: id, incarnation: LogIncarnation(high: life, low: UInt64(slot))) }
  var isRunning: Bool { core != nil }
  var isResponsive: Bool { core != nil && pauses == 0 }
  var isLeader: Bool { core != nil && role.role == .leader }
  var address: String { "\(id):8400" }
  var space: DiskSpace? { smallDisk?.space(beside: storage.byteCount) }
  var freeBytes: Int { smallDisk?.freeBytes(beside: storage.byteCount) ?? .max }

  // MARK: Life

  /// - Parameter chainBefore: of the log's start.
  func start(_ settings: Settings, seed: UInt64, at now: VirtualTime, chainBefore: UInt64) {
    let restored = storage.restored
    run += 1
    mirror = LogMirror(start: restored.start, chainBefore: chainBefore)
    for batch in storage.read(from: restored.start.nextIndex, maximumBytes: .max) { _ = mirror.append(batch) }
    configuration = restored.configurations.newest
    verified = restored.start.nextIndex.rawValue - 1
    applied = verified
    lacksSpace = false
    smallDisk?.releaseReserve()
    spaceEstimate = SpaceEstimate()
    retainedFrom = restored.start.nextOffset
    appliedState = storage.stateAtStart
    heard = heard.map { _ in now }
    core = RaftCore(peer: peer, settings: settings, restored: restored, seed: seed, at: clock.moment(at: now))
    commit = core?.commitIndex.rawValue ?? verified
    role = Standing(term: core?.status.role.term ?? Term(0))
    termOfIdleDisk = role.term.rawValue
  }

  /// Everything that is not on the disk is gone.
  func stop() {
    core = nil
    run += 1
    disk.clear()
    leaderState = nil
    timerAt = nil
    inbox.removeAll()
    asked.removeAll()
    waiting.removeAll()
    waitingReads.removeAll()
    transfer = nil
    configuration = storage.restored.configurations.newest
    role = Standing(term: role.term)
  }

  /// The same name on a fresh disk.
  func wipe() {
    precondition(!isRunning, "\(id) is wiped while it runs")
    life += 1
    storage = MemoryStorage()
    loss = nil
    configuration = nil
  }
}
