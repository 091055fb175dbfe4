import CommitLog
import LogFormat
import Logging
import NIOCore
import NIOPosix
import ReplicatedState
import Telemetry

@testable import Broker
@testable import GRPCServices
@testable import Logd
@testable import ReplicaInterface
@testable import Replication

/// A log for tests that implements only what its test needs: it has no topics, and refuses every write.
protocol PartialLog: ReplicatedLog {
  var eventLoop: any EventLoop { get }
}

extension PartialLog {
  /// `log.v1` on this log, for everybody.
  func service() async throws -> LogService {
    let gate = Gate()
    let catalog = Catalog(log: self, gate: gate)
    let logger = Logger(label: "PartialLog")
    let longWork = try await eventLoop.submit { [environment] in
      LongWork(environment: environment, scheduler: BusyScheduler(eventLoop: environment.eventLoop), logger: logger)
    }.get()
    let topicAdmin = TopicAdmin(catalog: catalog, longWork: longWork, autoCreation: nil, logger: logger)
    let appender = Appender(catalog: catalog, topicAdmin: topicAdmin, logger: logger)
    return LogService(catalog: catalog, appender: appender, gate: gate) { [] }
  }

  var environment: any NodeEnvironment { SystemEnvironment(eventLoop: eventLoop, readers: .singleton) }
  var machineTime: Timestamp { .now }
  var quorumTime: QuorumTime? { QuorumTime(ofOnlyVoter: .now) }
  var ages: Ages? { Ages(at: .now) }
  var batchLimits: ProducerBatch.Limits { .init(maximumRecordBytes: 1, maximumBatchBytes: 1) }
  var termAsLeader: Term? { nil }
  var takesWrites: Bool { false }
  var refusalToProduce: ProduceError? { .shuttingDown }
  var leaderStatus: LeaderStatus { LeaderStatus(term: Term(0), knowsMembers: false) }
  var dataDirectory: String { "" }
  var topics: TopicTable? { nil }
  var groups: GroupTable? { nil }
  var transactions: TransactionTable? { nil }
  var producers: TopicProducers? { nil }
  var clusterVersion: ClusterVersion { .newest }
  var latestTopics: TopicTable? { nil }
  var proposedGroups: GroupTable? { nil }
  var proposedTransactions: TransactionTable? { nil }
  var limits: StateLimits { .version2 }
  var stateBudget: StateBudget? { nil }
  var producerShares: [TableUse] { [] }
  func noteQueueBytes(_ bytes: Int, forRows rowBytes: Int) {}

  func committed<Table: ReplicatedTable>(_ table: Table.Type) -> Table? { nil }
  func proposed<Table: ReplicatedTable>(_ table: Table.Type) -> Table? { nil }
  func observe<Table: ReplicatedTable>(_ table: Table.Type, _ observer: @escaping (Table?) -> Void) {}

  func produce(
    _ writes: [TopicWrite], trace: TraceContext?, completion: @escaping (Result<[AppendResult], ProduceError>) -> Void
  ) { completion(.failure(.shuttingDown)) }

  func produce(
    _ value: ByteBuffer, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) { completion(.failure(.shuttingDown)) }

  func produce(
    _ batch: ProducerBatch, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) { completion(.failure(.shuttingDown)) }

  func admit(_ encoded: ByteBuffer, completion: @escaping (Result<ProducerBatch, ProduceError>) -> Void) {
    completion(.failure(.shuttingDown))
  }

  func submit(_ command: Command, completion: @escaping (Result<Command.Answer, Command.Failure>) -> Void) {
    completion(.failure(.notWritten(.shuttingDown)))
  }

  func proposeTurn() {}

  func loadedBatches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredSpan]> {
    batches(of: partition, from: offset, maximumBytes: maximumBytes).map { $0.map(StoredSpan.batch) }
  }

  func loadedBatches(of reads: [PartitionRead], totalBytes: Int) -> EventLoopFuture<[[StoredSpan]]> {
    eventLoop.makeSucceededFuture([])
  }

  func isStored(_ offset: Offset, of partition: PartitionNumber) -> Bool { false }

  func tiers(of partition: PartitionNumber) -> EventLoopFuture<TierOffsets?> { eventLoop.makeSucceededFuture(nil) }

  func whenLed(_ action: @escaping () -> Void) {}

  func surveyDisk(updating previous: DiskSurvey) -> EventLoopFuture<DiskSurvey>? { nil }

  func extent(of partition: PartitionNumber, _ isolation: Isolation) -> LogExtent? { nil }

  func offsets(of partition: PartitionNumber) -> PartitionBounds? { nil }

  func cachedBatches(of partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [StoredRecords]? { nil }

  func isCached(_ offset: Offset, of partition: PartitionNumber) -> Bool { false }

  func batches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredRecords]> {
    eventLoop.makeSucceededFuture([])
  }

  func end(of partition: PartitionNumber, appendedBefore time: Timestamp) -> EventLoopFuture<Offset> {
    offset(in: partition, at: time)
  }

  func offset(in partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset> {
    eventLoop.makeSucceededFuture(Offset(0))
  }

  func nextStep(of search: TimeSearch, in partition: PartitionNumber) -> EventLoopFuture<TimeSearch.Step> {
    eventLoop.makeSucceededFuture(.finished)
  }

  func batches(of partition: PartitionNumber, in range: TimedRange) -> EventLoopFuture<[StoredRecords]> {
    batches(of: partition, from: range.offsets.lowerBound, maximumBytes: range.bytes)
  }

  func wait(
    for offset: Offset, in partition: PartitionNumber, _ isolation: Isolation,
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter { ReadWaiter(number: 0) }

  func waitForChange(of partition: PartitionNumber, _ action: @escaping (EndUnconfirmed?) -> Void) -> ReadWaiter {
    ReadWaiter(number: 0)
  }

  func cancel(_ waiter: ReadWaiter, in partition: PartitionNumber) {}

  var freshness: Freshness { .fresh }
  var isRemoved: Bool { false }
  var lateChanges: Int { 0 }

  func confirmEnd(for user: String?, completion: @escaping (EndUnconfirmed?) -> Void) {
    confirmEnd { if case .failure(let error) = $0 { completion(error) } else { completion(nil) } }
  }

  func awaitCommitted(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) { completion(.success(())) }

  func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) { completion(.failure(.shuttingDown)) }
}
