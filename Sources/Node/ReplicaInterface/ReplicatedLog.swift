package import CommitLog
package import LogFormat
package import NIOCore
package import ReplicatedState
package import Telemetry

/// The broker's interface to a replica. Topic `log` is the partition `PartitionNumber.log`; only its appends differ.
///
/// Call everything on the environment's event loop. Completions run there, once.
package protocol ReplicatedLog: AnyObject, Sendable {
  var environment: any NodeEnvironment { get }
  var batchLimits: ProducerBatch.Limits { get }
  /// nil while this node does not lead.
  var termAsLeader: Term? { get }
  /// Whether this node leads, and is not handing leadership over. From any thread.
  var takesWrites: Bool { get }
  /// Why this node accepts no writes; nil: it does.
  var refusalToProduce: ProduceError? { get }
  var leaderStatus: LeaderStatus { get }
  /// nil until the clocks of a quorum are known.
  var quorumTime: QuorumTime? { get }
  /// It is nil until this node knows its log and the clocks of a quorum.
  var ages: Ages? { get }
  /// The machine's own wall clock, which the other members' clocks do not correct.
  var machineTime: Timestamp { get }
  var dataDirectory: String { get }

  /// Runs `action` once this node follows a leader or leads.
  func whenLed(_ action: @escaping () -> Void)

  /// Reads what has changed on the disk since `previous`. nil until this node knows what is committed.
  func surveyDisk(updating previous: DiskSurvey) -> EventLoopFuture<DiskSurvey>?

  // MARK: State

  /// The committed topics, with the offsets that can be read here. nil until this node knows what is committed.
  var topics: TopicTable? { get }
  var groups: GroupTable? { get }
  var transactions: TransactionTable? { get }
  var producers: TopicProducers? { get }
  var clusterVersion: ClusterVersion { get }
  var limits: StateLimits { get }
  /// How far a leader lets the tables grow. It includes all that was proposed, and is nil while that is not known.
  var stateBudget: StateBudget? { get }
  /// On a leader, each team's use of the table of producers.
  var producerShares: [TableUse] { get }
  /// Tells the ``stateBudget`` what the queues' coordinator has charged, and how much of it for queues and partitions.
  func noteQueueBytes(_ bytes: Int, forRows rowBytes: Int)

  /// On a leader, the topics with all changes that are in flight; elsewhere ``topics``. A change that is computed from a topic's
  /// settings must start from these, or it undoes the change before it.
  var latestTopics: TopicTable? { get }
  /// With all that was proposed, committed or not; nil while that is not known.
  var proposedGroups: GroupTable? { get }
  var proposedTransactions: TransactionTable? { get }

  /// Returns nil until this node knows what is committed.
  func committed<Table: ReplicatedTable>(_ table: Table.Type) -> Table?
  /// Includes all that was proposed, committed or not; nil while that is not known.
  func proposed<Table: ReplicatedTable>(_ table: Table.Type) -> Table?

  /// Gives `observer` the committed table now, and after each of the table's own changes, before anybody learns of the change.
  /// In a cluster that has the table, it gets nil until this node has once confirmed the leader's end: the table may have changed
  /// while the node was down. The observer must not call the log.
  func observe<Table: ReplicatedTable>(_ table: Table.Type, _ observer: @escaping (Table?) -> Void)

  // MARK: Writing

  /// Appends records to partitions of topics, all of them or none. `completion` runs when they are committed.
  ///
  /// - Parameter trace: the request's, if it is being traced.
  func produce(
    _ writes: [TopicWrite], trace: TraceContext?, completion: @escaping (Result<[AppendResult], ProduceError>) -> Void)

  /// Appends a record to `log`.
  func produce(
    _ value: ByteBuffer, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void)

  /// Appends a batch to `log`. `completion` gets the offset of its first record.
  func produce(
    _ batch: ProducerBatch, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void)

  /// Checks that the bytes are a batch that may be appended to `log`; at once unless it is compressed.
  func admit(_ encoded: ByteBuffer, completion: @escaping (Result<ProducerBatch, ProduceError>) -> Void)

  /// `completion` runs when the command is committed, or was already in effect.
  func submit(_ command: Command, completion: @escaping (Result<Command.Answer, Command.Failure>) -> Void)

  /// Proposes the writes of this turn of the event loop now.
  func proposeTurn()

  // MARK: Reading

  /// nil: the partition was deleted, or this node does not know it yet.
  func extent(of partition: PartitionNumber, _ isolation: Isolation) -> LogExtent?

  /// The same for both isolation levels, in one lookup.
  func offsets(of partition: PartitionNumber) -> PartitionBounds?

  /// As ``batches(of:from:maximumBytes:)``, at once and without a system call; nil when they are not in memory.
  func cachedBatches(of partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [StoredRecords]?

  /// Whether ``cachedBatches(of:from:maximumBytes:)`` would have some. Metrics do not count this as a read.
  func isCached(_ offset: Offset, of partition: PartitionNumber) -> Bool

  /// Committed batches from the one that holds `offset` on: about `maximumBytes` of them, at least one. Empty when the
  /// partition no longer has the offset.
  func batches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredRecords]>

  /// The same for a Fetch, which gets ``RemoteMiss`` instead of waiting for object storage.
  func loadedBatches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredSpan]>

  /// The same for several partitions, which must be neither compacted nor in object storage. It stops after the read that reaches
  /// `totalBytes`, before one that fails, and when the disk is slow. So there may be fewer results than reads, or none.
  func loadedBatches(of reads: [PartitionRead], totalBytes: Int) -> EventLoopFuture<[[StoredSpan]]>

  /// Whether reading there may need object storage.
  func isStored(_ offset: Offset, of partition: PartitionNumber) -> Bool

  /// Where the partition's records are on this node. nil: it was deleted.
  func tiers(of partition: PartitionNumber) -> EventLoopFuture<TierOffsets?>

  /// The first offset that was appended at `time` or later; the partition's end if none was.
  func offset(in partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset>

  /// The end of the records that were appended before `time` by the calendar, also if a clock was ahead meanwhile.
  func end(of partition: PartitionNumber, appendedBefore time: Timestamp) -> EventLoopFuture<Offset>

  /// Where a search by the records' own timestamps goes on.
  func nextStep(of search: TimeSearch, in partition: PartitionNumber) -> EventLoopFuture<TimeSearch.Step>

  /// As ``batches(of:from:maximumBytes:)``, for a reader that will not go on behind the range.
  func batches(of partition: PartitionNumber, in range: TimedRange) -> EventLoopFuture<[StoredRecords]>

  /// Runs `action` when the record at `offset` can be read or the partition is gone: at once if that is so already.
  ///
  /// - Parameter giveUp: runs instead when this node does not receive the leader's entries, so that the client can go elsewhere.
  func wait(
    for offset: Offset, in partition: PartitionNumber, _ isolation: Isolation,
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter

  /// Runs `action` once, and never within this call: when the partition's offsets have changed or it is gone, or with a reason when this
  /// node does not receive the leader's entries.
  func waitForChange(of partition: PartitionNumber, _ action: @escaping (EndUnconfirmed?) -> Void) -> ReadWaiter

  func cancel(_ waiter: ReadWaiter, in partition: PartitionNumber)

  /// Completes when everything that was acknowledged anywhere before this call can be read here. What can be read never changes,
  /// so only an answer that says that something is missing needs this (ReadIndex, thesis §6.4).
  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void)

  /// The same, but all callers share one question at a time, and a user has a share of the places to wait in. `completion` runs
  /// in a later turn.
  func confirmEnd(for user: String?, completion: @escaping (EndUnconfirmed?) -> Void)

  var freshness: Freshness { get }
  /// Whether ``freshness`` is `removed`. From any thread.
  var isRemoved: Bool { get }

  /// Grows whenever this node learns that its tables may have been old: it applies another leader's change of topics or rights, or
  /// ceases to lead. From any thread.
  var lateChanges: Int { get }

  /// Completes when everything that this node knows to be committed can be read here, without asking another member. A leader
  /// acknowledges a write before its own disk has it if a quorum of followers is faster.
  func awaitCommitted(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void)
}
