import Broker
import CommitLog
import GroupProtocols
import LogFormat
import NIOCore
import Raft
import SimulatorCore

/// How the nodes of a run are set up, drawn from its seed. Times and sizes are small, so that a short run has many elections and
/// segments.
struct NodeSettings {
  /// The cluster's version during a run.
  enum Versions {
    case two, raised, three
    /// These are not drawn, so that low seeds keep their runs: see ``NodeSettings/useVersion4()``.
    case raisedToFour, four

    var initial: ClusterVersion {
      switch self {
      case .two, .raised: .topics
      case .three, .raisedToFour: .version3
      case .four: .version4
      }
    }

    var supported: ClusterVersion { self == .raisedToFour || self == .four ? .version4 : .version3 }
  }

  static var groupTiming: GroupTiming {
    var timing = GroupTiming()
    (timing.sessionTimeout, timing.assignmentInterval) = (.milliseconds(1500), .milliseconds(150))
    (timing.heartbeatInterval, timing.waitingInterval) = (.milliseconds(150), .milliseconds(30))
    return timing
  }

  var nodes: Int
  var versions: Versions
  /// Clients show certificates, and ACLs apply.
  var checksAccess: Bool
  /// Bits flip on some disks.
  var hasBitRot: Bool
  /// The target size of the segments and merged files on one disk; 0: no tiering.
  var localBytes = 0
  /// Busy followers without readers write directly, and learn of commits later.
  var allowsWriteOnlyMode = false
  /// The copies of the state share their memory, however small they are.
  var sharesState = false
  /// The clients are those of a queue. Such a run is short, and has no drills but the restore.
  var runsQueue = false
  var raft = Raft.Settings()
  var log: Log.Configuration
  /// The retention policy of topics that have none of their own.
  var retention = RetentionPolicy()
  var retentionInterval = TimeAmount.seconds(1)
  var diskMicroseconds: ClosedRange<Int>
  var networkMicroseconds: ClosedRange<Int>
  /// A wall clock is so far ahead or behind at most.
  var clockErrorMilliseconds: Int

  /// - Parameter isTiered: true in every run, instead of in one of five.
  init(_ dice: inout Dice, isTiered: Bool = false) {
    nodes = [1, 3, 3, 3, 3, 3, 3, 5][dice.below(8)]
    raft.electionTimeout = .milliseconds(dice.within(150...300))
    raft.heartbeatInterval = raft.electionTimeout / 3
    raft.maximumMessageBytes = [512, 4096, 1 << 20][dice.below(3)]
    log = Log.Configuration(
      maximumStoreBytes: [4096, 8192, 16384][dice.below(3)], maximumIndexBytes: 512, preallocationBytes: 4096,
      zeroedAheadBytes: 0, reserveBytes: 32768, tailCacheBytes: [0, 2048, 1 << 20, 1 << 20][dice.below(4)])
    log.blockBytes = 512
    diskMicroseconds = 100...[1000, 5000, 20000][dice.below(3)]
    networkMicroseconds = 50...[500, 3000, 10000][dice.below(3)]
    clockErrorMilliseconds = [0, 20, 300][dice.below(3)]
    versions = [.two, .raised, .raised, .three, .three, .three, .three, .three][dice.below(8)]
    checksAccess = versions != .two && dice.below(4) == 0
    hasBitRot = dice.below(2) == 0
    // Such a file is part of a checkpoint, whose damage only an administrator can repair.
    if !hasBitRot, dice.below(2) == 0 { log.maximumInlineTableBytes = 0 }
    guard dice.below(5) == 0 || isTiered else { return }
    if versions == .two { versions = .three }
    (log.maximumStoreBytes, retentionInterval) = (4096, .milliseconds(200))
    localBytes = [1, 1, 4, 8][dice.below(4)] * log.maximumStoreBytes
    (log.remoteCache.chunkBytes, log.remoteCache.width) = [(1024, 4), (4096, 2), (1024, 8)][dice.below(3)]
    log.remoteCache.capacityBytes = [128 << 10, 1 << 20][dice.below(2)]
  }

  /// The cluster begins with version 4, or is raised to it from version 3.
  mutating func useVersion4() { versions = versions == .three || versions == .four ? .four : .raisedToFour }

  /// Repairs take many seconds, so no bits flip. Retention and merges come early enough to meet unfinished records.
  mutating func useQueue(keepsTiering: Bool) {
    (runsQueue, hasBitRot, retentionInterval) = (true, false, .milliseconds(200))
    versions = versions == .two ? .raisedToFour : .four
    nodes = min(nodes, 3)
    if !keepsTiering { localBytes = 0 }
  }
}
