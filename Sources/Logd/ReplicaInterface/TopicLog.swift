package import CommitLog
package import NIOCore
package import Telemetry

/// What the APIs need of the topics of a log, as ``RecordLog`` is what they need of its first one.
///
/// One event loop owns the state: call everything on `eventLoop`; completions run there.
package protocol TopicLog: AnyObject, Sendable {
  var eventLoop: any EventLoop { get }
  var environment: any NodeEnvironment { get }

  /// The topics that are committed, with the offsets that can be read here. nil while this node does not know: it has just started, and
  /// heard of no leader yet.
  var topics: TopicTable? { get }
  /// On a leader, the topics with all changes that are in flight; elsewhere ``topics``. A change that is computed from a topic's
  /// settings must start from these, or it undoes the change before it.
  var latestTopics: TopicTable? { get }
  /// nil while this node does not lead.
  var termAsLeader: Term? { get }
  /// The consumer groups that are committed; nil as for ``topics``.
  var groups: GroupTable? { get }
  var transactions: TransactionTable? { get }
  var producers: TopicProducers? { get }
  func extent(of partition: PartitionNumber, _ isolation: Isolation) -> LogExtent?
  /// What the cluster can do. Before ``ClusterVersion/topics`` there are none, and none can be created.
  var clusterVersion: ClusterVersion { get }

  /// Creates, changes or deletes a topic. `completion` runs once: when that is committed, or was already so, or with why not.
  func change(_ change: TopicChange, completion: @escaping (Result<Void, TopicChangeError>) -> Void)

  /// Changes a consumer group. `completion` runs once: when that is committed, or with why not.
  func change(_ change: GroupChange, of group: String, completion: @escaping (Result<Void, ProduceError>) -> Void)

  /// Does what a transactional producer asks for. `completion` runs once: with who holds the name when that is committed, or with why not.
  func transact(
    _ request: TransactionRequest, of name: String, completion: @escaping (Result<ProducerEpoch, ProduceError>) -> Void)

  /// Appends records to partitions, all of them or none. `completion` runs once: with where each write went when all are durable, or with
  /// why they are not.
  func produce(
    _ writes: [TopicWrite], trace: TraceContext?,
    completion: @escaping (Result<[AppendResult], ProduceError>) -> Void)

  /// Batches of a partition from the one that holds `offset` on: about `maximumBytes` of them, at least one. nil when they are not in
  /// memory.
  func readCached(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [TopicBatch]?

  /// The same from the disk. Empty when the partition was deleted, or no longer has the offset.
  func read(_ partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[TopicBatch]>

  /// The records of a compressed batch, decompressed off the event loop.
  func records(of batch: TopicBatch) -> EventLoopFuture<TopicRecords>

  /// The first offset of a partition that was appended at `time` or later; its end when none was.
  func offset(of partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset>

  /// As ``RecordLog/confirmEnd(completion:)``, for all topics.
  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void)

  /// Runs `action` once, when the record at `offset` can be read, or the partition is gone; `giveUp` in its place when this node does not
  /// get what others have.
  func whenReadable(
    _ partition: PartitionNumber, _ offset: Offset, _ isolation: Isolation, orElse giveUp: ((EndUnconfirmed) -> Void)?,
    _ action: @escaping () -> Void
  ) -> ReadWaiter

  /// The action will not run any more.
  func cancel(_ waiter: ReadWaiter, of partition: PartitionNumber)
}

/// Why a topic was not changed.
package enum TopicChangeError: Error, Sendable {
  /// The topics do not allow it.
  case refused(TopicRefusal)
  /// The cluster has no topics yet.
  case unsupported(ClusterVersion)
  /// As for records: somebody else leads, the disk is full, and so on.
  case notWritten(ProduceError)
}
