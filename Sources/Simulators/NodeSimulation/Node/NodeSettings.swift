import Broker
import CommitLog
import GroupProtocols
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import SimulatorCore

/// How the nodes of a run are set up, drawn from its seed. Times and sizes are small, so that a short run has many elections and
/// segments.
struct NodeSettings {
  static var groupTiming: GroupTiming {
    var timing = GroupTiming()
    (timing.sessionTimeout, timing.assignmentInterval) = (.milliseconds(1500), .milliseconds(150))
    (timing.heartbeatInterval, timing.waitingInterval) = (.milliseconds(150), .milliseconds(30))
    return timing
  }

  var nodes: Int
  /// Only a test of the raise begins with an older one.
  var initialVersion = ClusterVersion.newest
  /// Clients show certificates, and ACLs apply.
  var checksAccess: Bool
  /// Bits flip on some disks.
  var hasBitRot: Bool
  /// The target size of the segments and merged files on one disk; 0: no tiering.
  var localBytes = 0
  /// Busy followers without readers write directly, and learn of commits later.
  var allowsWriteOnlyMode: Bool
  /// The copies of the state share their memory, however small they are.
  var sharesState: Bool
  var hasOneAddress: Bool
  var hasFetchSessions: Bool
  var drill: TieredDrill
  var mishap: Mishap

  /// A short lease would send consumers away from a lagging follower, and so hide a fault of the rule for that.
  var maximumStaleness: TimeAmount {
    TimeAmount(mishap == .busyLeader ? Freshness.defaultMaximumStaleness : Freshness.leastMaximumStaleness)
  }

  /// The error of the last node's clock, beyond the usual one.
  var oddClockError = TimeAmount.zero
  var hasOddSettings = false
  /// Each node, and each restore, makes other bytes of the records that it compresses.
  var hasOtherCodecs = false
  /// The clients are those of a queue. Such a run is short, and has no drills but the restore.
  var runsQueue = false
  var raft = Raft.Settings()
  var log: Log.Configuration
  /// The retention policy of topics that have none of their own.
  var retention = RetentionPolicy()
  var offsetsRetention = DeletionSettings.defaultOffsetsRetention
  var retentionInterval = TimeAmount.seconds(1)
  var diskMicroseconds: ClosedRange<Int>
  var networkMicroseconds: ClosedRange<Int>
  /// A wall clock is so far ahead or behind at most.
  var clockErrorMilliseconds: Int
  /// A choice that is drawn from this leaves all other choices of the seed as they are.
  let featureSeed: UInt64

  /// - Parameter plan: its choices replace what the dice say.
  init(_ dice: inout Dice, plan: RunPlan = RunPlan(seed: 0)) {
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
    let featureSeed = dice.next()
    self.featureSeed = featureSeed
    func has(_ feature: RunPlan.Switch) -> Bool {
      plan.switches[feature] ?? Dice.draws(feature.rawValue, percent: feature.percent, seed: featureSeed)
    }
    drill = plan.drill ?? TieredDrill(seed: featureSeed)
    mishap = plan.mishap ?? (plan.runsQueue || plan.producerPairs != nil ? .none : Mishap(seed: featureSeed))
    if nodes > 1, has(.oddClock) { oddClockError = .hours(featureSeed.isMultiple(of: 2) ? 2 : -2) }
    hasOddSettings = nodes > 1 && has(.oddSettings)
    allowsWriteOnlyMode = has(.directWrites)
    sharesState = has(.sharedState)
    hasOneAddress = nodes > 1 && !plan.runsQueue && has(.oneAddress)
    hasFetchSessions = has(.fetchSessions)
    checksAccess = dice.below(4) == 0
    hasBitRot = dice.below(2) == 0
    // Such a file is part of a checkpoint, whose damage only an administrator can repair.
    if !hasBitRot, dice.below(2) == 0 { log.maximumInlineTableBytes = 0 }
    if dice.below(5) == 0 || plan.isTiered { useTiering(&dice) }
    if has(.sorting) { useSorting() }
    if plan.runsQueue { useQueue(keepsTiering: plan.isTiered || has(.tieredQueue)) }
  }

  func isOdd(_ host: Int) -> Bool { hasOddSettings && host == nodes - 1 }

  func retention(of host: Int) -> RetentionPolicy {
    isOdd(host) ? RetentionPolicy(maximumBytes: 1, maximumAge: .milliseconds(1)) : retention
  }

  /// A seek costs as much as a few records, as on a real disk, so that segments are sorted.
  mutating func useSorting() { log.seekBytes = 128 }

  private mutating func useTiering(_ dice: inout Dice) {
    (log.maximumStoreBytes, retentionInterval) = (4096, .milliseconds(200))
    localBytes = [1, 1, 4, 8][dice.below(4)] * log.maximumStoreBytes
    (log.remoteCache.chunkBytes, log.remoteCache.width) = [(1024, 4), (4096, 2), (1024, 8)][dice.below(3)]
    log.remoteCache.capacityBytes = [128 << 10, 1 << 20][dice.below(2)]
  }

  /// Repairs take many seconds, so no bits flip. Retention and merges come early enough to meet unfinished records.
  private mutating func useQueue(keepsTiering: Bool) {
    (runsQueue, hasBitRot, retentionInterval) = (true, false, .milliseconds(200))
    nodes = min(nodes, 3)
    if !keepsTiering { localBytes = 0 }
  }
}
