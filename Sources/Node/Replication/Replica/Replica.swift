package import CommitLog
import DequeModule
package import LogFormat
package import Logging
package import NIOCore
package import Raft
package import ReplicaInterface
import ReplicatedState
import Synchronization
package import Telemetry

/// The log of one node, as its APIs and its cluster see it: the shell around a ``RaftCore``. It admits or refuses calls; what
/// concerns replication is decided by the core and only carried out here.
///
/// It keeps the step loop. Four parts own the rest: ``Proposals``, ``Readers``, ``StateViews`` and ``Housekeeper``.
///
/// All state is confined to one event loop, so that a produce call goes from its socket to the log without a hop. Writes and syncs
/// are the storage thread's; reads from disk run on threads that may block.
package final class Replica: Sendable {
  package struct Configuration: Sendable {
    /// The largest record: key, value and headers, uncompressed.
    package var maximumRecordBytes: Int
    /// A batch is closed at this size; one write carries many.
    package var maximumBatchBytes: Int
    /// The largest batch that is taken from a producer; the largest record is taken in a batch of its own all the same.
    package var maximumProducerBatchBytes: Int
    package var raft: Raft.Settings
    /// The version of a cluster that this node begins with an empty log.
    package var initialClusterVersion: ClusterVersion
    package var offsetsRetention = DeletionSettings.defaultOffsetsRetention
    /// nil: the node serves what it has, however old that is.
    package var maximumStaleness: TimeAmount? = TimeAmount(Freshness.defaultMaximumStaleness)
    package var followerMode = FollowerMode.Settings()
    /// Whether a write-only follower bypasses the page cache.
    package var allowsDirectWrites = true
    /// Smaller tables are held three times, because sharing them would save little.
    package var leastSharedTableBytes = 8 << 20

    /// A node with little memory takes less from producers. It still takes all that another leader may send.
    package var producerMemoryBytes = Int.max
    /// It is nil if the process has no limit.
    package var memoryLimitBytes: Int?

    /// Bytes that may be proposed and not committed before producers are told to come back later.
    package var maximumUncommittedBytes: Int { min(raft.maximumUncommittedBytes, producerMemoryBytes) }

    package init(
      maximumRecordBytes: Int, maximumBatchBytes: Int = 1 << 20, maximumProducerBatchBytes: Int = 1 << 20,
      raft: Raft.Settings = Raft.Settings(), initialClusterVersion: ClusterVersion
    ) {
      self.maximumRecordBytes = maximumRecordBytes
      self.maximumBatchBytes = maximumBatchBytes
      self.maximumProducerBatchBytes = maximumProducerBatchBytes
      self.raft = raft
      self.initialClusterVersion = initialClusterVersion
    }
  }

  package let environment: any NodeEnvironment
  package let eventLoop: any EventLoop
  package let batchLimits: ProducerBatch.Limits
  package let peer: Peer
  /// The same as `environment`.
  let clock: CorrectedEnvironment
  let log: Log
  let configuration: Configuration
  let lastIndexAtStart: LogIndex
  let logger: Logger
  /// A copy of the core's answer after each step, for other threads.
  let isTakingWrites = Atomic(false)
  let hasLeftCluster = Atomic(false)
  let lateChangeCount = Atomic(0)
  let metrics: ReplicaMetrics
  let health: ClusterHealth
  let storage = StorageQueue()
  let housekeeper: Housekeeper
  let remote: RemoteReads
  private let boundState: NIOLoopBound<ReplicaState>

  var state: ReplicaState { boundState.value }

  private init(
    log: Log, peer: Peer, state: ReplicaState, configuration: Configuration, environment: CorrectedEnvironment,
    metrics: ReplicaMetrics, health: ClusterHealth, logger: Logger
  ) {
    self.log = log
    self.peer = peer
    self.configuration = configuration
    lastIndexAtStart = state.core.status.lastIndex
    self.environment = environment
    clock = environment
    eventLoop = environment.eventLoop
    self.logger = logger
    self.metrics = metrics
    self.health = health
    housekeeper = Housekeeper(log: log, storage: storage, environment: environment, logger: logger)
    remote = RemoteReads(log.merged, environment: environment)
    boundState = NIOLoopBound(state, eventLoop: environment.eventLoop)
    let largest = max(
      configuration.maximumProducerBatchBytes,
      RecordBatch.Builder().byteCount(appending: configuration.maximumRecordBytes))
    batchLimits = ProducerBatch.Limits(
      maximumRecordBytes: configuration.maximumRecordBytes,
      maximumBatchBytes: min(largest, log.configuration.maximumBatchBytes),
      segmentBytes: log.configuration.maximumBatchBytes)
  }

  /// Starts the core and the storage thread. Call on `eventLoop`. The node says nothing to others before ``begin(address:transport:)``.
  ///
  /// - Parameters:
  ///   - name: of this node in its cluster.
  ///   - log: open and recovered; the replica is its one writer from now on and closes it.
  ///   - spanBuffer: receives the spans of traced requests; nil when tracing is off.
  /// - Throws: ``RestoreError`` when the log holds what this version cannot read.
  package static func start(
    name: NodeID, log: Log, configuration: Configuration, environment: any NodeEnvironment,
    metrics: ReplicaMetrics, health: ClusterHealth, spanBuffer: SpanBuffer? = nil,
    logger: Logger
  ) throws(RestoreError) -> Replica {
    try configuration.checkVersion(of: log.derivedState, in: log.path)
    let environment = CorrectedEnvironment(environment)
    let peer = Peer(id: name, incarnation: log.metadata.incarnation)
    let core = RaftCore(
      peer: peer, settings: configuration.raft, restored: try .init(from: log), seed: environment.random(),
      at: Moment(environment))
    let state = ReplicaState(
      core: core, log: log, followerMode: FollowerMode(configuration.followerMode), environment: environment,
      metrics: metrics, spanBuffer: spanBuffer, logger: logger)
    let replica = Replica(
      log: log, peer: peer, state: state, configuration: configuration, environment: environment, metrics: metrics,
      health: health, logger: logger)
    let writer = environment.startWriter(of: log, maximumQueuedBytes: configuration.maximumStorageBytes) { event in
      replica.eventLoop.execute { replica.handle(event) }
    }
    replica.storage.open(writer)
    // The core reports only what is committed beyond the note, and an idle cluster commits nothing more.
    if log.committedWhenFull != nil { replica.committed(through: core.commitIndex) }
    replica.recordExtent()
    replica.scheduleTimer()
    return replica
  }

  // MARK: Stepping the core

  /// Hands an event to the core and carries out what it says. What happens meanwhile waits for its turn.
  func step(_ event: consuming Event) {
    let state = state
    state.steps.inbox.append(consume event)
    guard !state.steps.isStepping else { return }
    state.steps.isStepping = true
    while let event = state.nextEvent() {
      let actions = state.core.step(consume event, at: Moment(environment))
      for action in actions { carryOut(action) }
      advanceViews()
      reviewDivergence()
    }
    state.steps.isStepping = false
    scheduleTimer()
    flushPeersLater()
    state.deliveries.run()
  }

  /// The timer stays where it is when the deadline moves back, as it does with each message: when it fires too early it is set
  /// again.
  private func scheduleTimer() {
    let state = state
    let deadline = state.ask { $0.deadline }
    if let timerAt = state.steps.timerAt, timerAt <= deadline { return }
    state.steps.timer?.cancel()
    state.steps.timerAt = deadline
    // A callback costs less than a task with its promise. Scheduling fails only if the event loop has been shut down.
    state.steps.timer = try? eventLoop.scheduleCallback(
      at: .uptimeNanoseconds(deadline.nanoseconds) + environment.skippedTime, handler: TimerHandler(replica: self))
  }

  private struct TimerHandler: NIOScheduledCallbackHandler, Sendable {
    let replica: Replica

    func handleScheduledCallback(eventLoop: some EventLoop) { replica.timerFired() }
  }

  private func timerFired() {
    let state = state
    state.steps.timerAt = nil
    state.steps.timer = nil
    guard !state.shutdown.isClosed else { return }
    if state.ask({ $0.deadline }) <= Moment(environment).instant { step(.timer) } else { scheduleTimer() }
  }

  /// One flush for all that this turn of the loop sends.
  private func flushPeersLater() {
    let state = state
    guard state.peers.hasSent, !state.peers.flushIsScheduled else { return }
    state.peers.flushIsScheduled = true
    eventLoop.assumeIsolated().execute {
      state.peers.flushIsScheduled = false
      state.peers.hasSent = false
      state.peers.transport?.flush()
    }
  }
}

/// Messages of other nodes.
extension Replica: PeerEvents {
  package func received(_ message: Message, from sender: Peer) {
    guard !state.shutdown.isClosed else { return }
    if case .snapshot(let install) = message, !canInstall(install.snapshot) {
      return logger.error(
        "ignored a snapshot that this version cannot read", metadata: ["from": "\(sender)"])
    }
    if let history = LeaderHistory(message) { return compare(with: history) }
    state.proposals.tracer?.traceReceived(message, from: sender)
    step(.received(message, from: sender))
  }

  private func canInstall(_ snapshot: Snapshot) -> Bool {
    DerivedState(decodingForReplica: snapshot.state).map { $0.clusterVersion <= .newest } ?? false
  }

  package func transmitting(to peer: Peer) {
    state.peers.isTransmitting = true
    if !state.shutdown.isClosed { step(.transmitting(peer)) }
  }

  package func disconnected(_ peer: Peer) {
    guard !state.shutdown.isClosed else { return }
    step(.disconnected(peer))
  }
}

extension Replica.Configuration {
  /// The maximum number of bytes that may wait for the disk: a leader's proposals, and entries that a previous leader
  /// sent. The core bounds both; this is for the storage thread's own bound, which must not be met first.
  var maximumStorageBytes: Int {
    2 * (raft.maximumUncommittedBytes + raft.maximumInflightBytes + raft.maximumMessageBytes)
  }
}

extension Moment {
  fileprivate init(_ environment: any NodeEnvironment) {
    let now = environment.now - environment.skippedTime
    self.init(instant: Instant(nanoseconds: now.uptimeNanoseconds), time: environment.time)
  }
}
