import CommitLog
import DequeModule
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Telemetry

/// The mutable state of a replica, confined to its event loop.
///
/// A class, for a box gives out a value by a copy of all that is in it, several times for each call. For the same reason its values are
/// changed in place: name the one property that is meant, and do not take a whole value out.
final class ReplicaState {
  typealias ChangeCompletion = (Result<Void, ChangeRefusal>) -> Void

  let views: StateViews
  let proposals: Proposals
  let quota: ProducerQuota
  let readers: Readers
  let deliveries = Deliveries()

  var core: RaftCore
  var steps = Steps()
  var cluster: Cluster
  /// Bytes of compressed batches that are being checked.
  var admittingBytes = 0
  var disk = Disk()
  var followerMode: FollowerMode
  var secondsSinceSharing = 0
  var files = FileState()
  var memory = MemoryState()
  var clocks: ClockState
  var deletions: DeletionLog
  var peers = Peers()
  var affiliation: Affiliation
  var reports = Reports()
  var shutdown = Shutdown()
  var observers = TableObservers()

  init(
    core: RaftCore, log: Log, followerMode: FollowerMode, environment: any NodeEnvironment, metrics: ReplicaMetrics,
    spanBuffer: SpanBuffer?,
    logger: Logger
  ) {
    self.core = core
    self.followerMode = followerMode
    cluster = Cluster(
      role: core.status.role, members: core.status.configuration?.configuration, leaderlessSince: environment.now)
    affiliation = Affiliation(core, log.metadata)
    clocks = ClockState(
      members: MemberClocks(of: core.peer),
      keeper: Timekeeper(
        tail: log.times, before: log.flushedEnd.nextIndex, time: environment.time,
        uptime: .nanoseconds(environment.now.uptimeNanoseconds)))
    deletions = DeletionLog(logger: logger)
    clocks.members.setMembers(core.status.configuration?.configuration)
    views = StateViews(log.derivedState, start: log.start, end: log.flushedEnd)
    proposals = Proposals(
      views: views, deliveries: deliveries, environment: environment, metrics: metrics, spanBuffer: spanBuffer)
    quota = ProducerQuota(views: views, environment: environment, logger: logger)
    readers = Readers(views: views, deliveries: deliveries, environment: environment, logger: logger)
  }

  /// Asks the core something where it is: as a property of a class it would be copied first, with all that is in it.
  func ask<Answer>(_ question: (inout RaftCore) -> Answer) -> Answer {
    question(&core)
  }

  // Handling a dequeued event enqueues more. If this is inlined into that loop, Swift 6.3's optimizer extends the
  // dequeuing access over the loop's body, and the exclusivity check ends the process.

  @inline(never) func nextEvent() -> Event? { steps.inbox.popFirst() }

  var isLeader: Bool { cluster.role.role == .leader }

  /// The leader, for a client that must go there.
  var leaderHint: LeaderHint? { cluster.role.leader.map(hint) }

  func hint(_ peer: Peer) -> LeaderHint { LeaderHint(id: peer.id.name, address: cluster.members?[peer]?.address) }
}

extension ReplicaState {
  /// The events that wait for the core, and the schedule of its next steps.
  struct Steps {
    var inbox: Deque<Event> = []
    var isStepping = false
    /// The open turn will be proposed at the end of this turn of the loop.
    var isProposalScheduled = false
    var timer: NIOScheduledCallback?
    var timerAt: Instant?
    private var lastRequest: UInt64 = 0

    mutating func makeRequest() -> RequestID {
      lastRequest += 1
      return RequestID(lastRequest)
    }
  }

  /// The cluster as the core last told of it, and the callers that wait for more.
  struct Cluster {
    var role: RoleSummary
    var members: Raft.Configuration?
    /// Since when no leader has been known.
    var leaderlessSince: NIODeadline?
    /// Whether the log was below ``ClusterVersion/oldestServed`` when the topics last changed.
    var awaitsVersion = true
    /// Whether it was so even with all that the leader had.
    var hasOldVersion = false
    /// Actions that wait for this node to lead or follow.
    var leaderWaiters: [() -> Void] = []
    /// Changes that the core was asked for.
    var changes: [RequestID: ChangeCompletion] = [:]
  }

  /// Whether the disk is full or has stalled.
  struct Disk {
    var isStalled = false
    /// Why it takes nothing at the moment; nil: it has space.
    var refusal: LogError?
    /// The commit index that was last noted on disk.
    var notedCommit = LogIndex(0)

    var isFull: Bool { if case .noSpace? = refusal { true } else { false } }
    /// The refusal as a clause.
    var cause: String? { refusal.map { "its log refuses writes: \($0)" } }
  }

  /// The way to the other nodes, and what they are told of this one.
  struct Peers {
    var transport: (any PeerTransport)?
    var address = ""
    var settings = SharedSettings(values: [:])
    /// The term for which the transport has this leader's history.
    var toldTerm: Term?
    /// The last part of the last history that a leader has told.
    var heardHistory: LeaderHistory?
    /// Something was sent and not flushed.
    var hasSent = false
    var flushIsScheduled = false
    /// Entries have waited in a socket since the last ``LinkShare/Sample``.
    var isTransmitting = false
  }

  /// The last reported results of the checks that run once a second.
  struct Reports {
    var progress = ProgressMetrics()
    /// Members that answer this leader and take no entries.
    var refusing: Set<NodeID> = []
    var refusals = RefusalState()
    var tables = TableGauges()
  }

  struct TableObservers {
    var all: [(entryKind: BatchKind, publish: (Replica) -> Void)] = []
    /// Whether this node has had all of the leader's entries once since it started.
    var isConfirmed = false
    var isConfirming = false
  }

  struct Shutdown {
    /// Whether producers may still send.
    var isAccepting = true
    var isClosed = false
  }
}
