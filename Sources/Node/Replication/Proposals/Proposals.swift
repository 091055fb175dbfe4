import CoreMetrics
import LogFormat
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import ReplicatedState
import Telemetry

/// Writes from the moment at which they are accepted until their callers are answered: the open turn of the event loop, the entries
/// that wait for their commit, and retries of both formats. Confined to the replica's event loop.
final class Proposals {
  /// A struct, because an array wraps each closure that it is given in another, which is an allocation.
  struct Completion {
    let body: (Result<ProducedRecord, ProduceError>) -> Void

    func callAsFunction(_ result: Result<ProducedRecord, ProduceError>) { body(result) }
  }

  typealias TopicCompletion = (Result<[AppendResult], ProduceError>) -> Void
  private typealias Proposal = PendingProposals<Completion>.Proposal

  /// The maximum capacity that an idle node reserves for the next batch: enough for a few hundred small records.
  private static let maximumExpectedBytes = 16 << 10

  /// nil when tracing is off.
  let tracer: ProposalTracer?
  private let views: StateViews
  private let deliveries: Deliveries
  private let environment: any NodeEnvironment
  private let metrics: ReplicaMetrics

  /// The batch of `log` that calls of this turn write into, the time of its records, and their callers.
  private var open = RecordBatch.Builder()
  private var openTime = Timestamp(microseconds: 0)
  private var openCompletions: [Completion] = []
  private var openTopics = OpenTopics<TopicCompletion>()
  /// Entries of this turn, closed and not proposed.
  private var turn = Turn()
  /// The turn that is being proposed: the core accepts or refuses it in the same step.
  private var current: (request: RequestID, turn: Turn)?
  private var pending = PendingProposals<Completion>()
  /// Retries of batches of `log` that earlier leaders proposed, until this one has committed an entry of its own.
  private var retriesOfEarlierTerms: [(Result<Void, ProduceError>) -> Void] = []
  /// Retries of batches of topics that are in the log and cannot be read yet.
  private var topicRetries: [(result: AppendResult, completion: TopicCompletion)] = []
  /// Succeeds when nothing waits to be committed.
  private var drained: EventLoopPromise<Void>?

  init(
    views: StateViews, deliveries: Deliveries, environment: any NodeEnvironment, metrics: ReplicaMetrics,
    spanBuffer: SpanBuffer?
  ) {
    tracer = spanBuffer.map(ProposalTracer.init)
    self.views = views
    self.deliveries = deliveries
    self.environment = environment
    self.metrics = metrics
  }

  /// Proposed and not committed.
  var pendingBytes: Int { pending.bytes }
  /// Accepted and not committed, proposed or not.
  var queuedBytes: Int { pending.bytes + turn.bytes + open.byteCount + openTopics.byteCount }

  // MARK: The open turn

  var hasOpenTopics: Bool { !openTopics.isEmpty }
  var openTopicBytes: Int { openTopics.byteCount }
  /// Keep no copy: the core could not stamp them in place.
  var unproposedEntries: [RecordBatch] { turn.batches }

  /// Whether the producer has a batch for that partition in this turn.
  func holds(_ producer: TopicProducer, in partition: PartitionNumber) -> Bool {
    openTopics.holds(producer, in: partition)
  }

  /// Adds a record to the open batch of `log`.
  ///
  /// - Parameters:
  ///   - targetBytes: the batch is closed once it has this size.
  ///   - maximumBytes: the batch never exceeds this size.
  func append(_ value: ByteBuffer, targetBytes: Int, maximumBytes: Int, _ completion: Completion) {
    if open.count == 0 {
      openTime = environment.time
    } else if open.byteCount(appending: value.readableBytes) > maximumBytes {
      closeOpenBatch()
    }
    open.append(value, timestamp: openTime)
    openCompletions.append(completion)
    if open.byteCount >= targetBytes { closeOpenBatch() }
  }

  func append(_ writes: [TopicWrite], _ completion: @escaping TopicCompletion) { openTopics.append(writes, completion) }

  /// Adds a finished entry, in front of the records that are still open.
  ///
  /// - Parameter records: of topics.
  func append(entry: RecordBatch, records: Int = 0, _ completion: Completion?) {
    turn.append(entry, completion.map { [$0] } ?? [], records: Int(entry.count) + records)
  }

  /// Traces the write that was just appended, if its request is being traced.
  func trace(_ context: TraceContext?) {
    if let context { tracer?.received(context) }
  }

  func closeOpenBatch() {
    guard open.count > 0 else { return }
    // The next one is about as large.
    var builder = RecordBatch.Builder(capacity: min(open.byteCount, Self.maximumExpectedBytes))
    var completions: [Completion] = []
    completions.reserveCapacity(openCompletions.count)
    swap(&builder, &open)
    swap(&completions, &openCompletions)
    turn.append(builder.finish(), completions)
  }

  /// Makes one entry of what this turn's calls append to topics.
  private func closeOpenTopics() {
    guard !openTopics.isEmpty else { return }
    var open = openTopics.successor()
    swap(&open, &openTopics)
    guard
      let table = PlantedNodeFault.offsetsOfCommittedRecords.isPlanted
        ? views.committed.topics : views.proposed.topics
    else {
      // The disk has refused something since the records were taken.
      let completions = open.takeCompletions()
      return deliveries.add { for completion in completions { completion(.failure(.notReady)) } }
    }
    let closed = open.close(next: table.nextOffsets)
    let completion = Completion { [calls = closed.calls] result in
      for (completion, results) in calls { completion(result.map { _ in results }) }
    }
    turn.append(closed.entry, [completion], records: closed.records)
  }

  // MARK: Proposing

  /// Turns all open records into entries.
  ///
  /// - Returns: whether there is anything to propose.
  func closeTurn() -> Bool {
    closeOpenBatch()
    closeOpenTopics()
    return !turn.batches.isEmpty
  }

  /// Gives away the entries of the closed turn, and keeps their callers for the core's answer to `request`.
  func takeTurn(as request: RequestID) -> [RecordBatch] {
    var taken = Turn()
    swap(&taken, &turn)
    let batches = taken.takeBatches()
    current = (request, taken)
    return batches
  }

  var awaitsCore: Bool { current != nil }

  /// nil for what this node proposes by itself.
  private func takeCurrent(_ request: RequestID) -> Turn? {
    guard let (proposed, turn) = current, proposed == request else { return nil }
    current = nil
    return turn
  }

  func accepted(_ request: RequestID, _ index: LogIndex, _ baseOffset: Offset, _ term: Term) {
    guard let turn = takeCurrent(request) else { return }
    var next = index
    var offset = baseOffset
    var last = index
    let now = environment.now
    for batch in turn.summaries {
      pending.append(
        .init(
          index: next, term: term, baseOffset: offset, bytes: batch.bytes, records: batch.records, proposedAt: now,
          completions: batch.completions))
      last = next
      next = next.advanced(by: 1)
      offset = offset.advanced(by: batch.offsets)
    }
    metrics.queuedBytes.record(pending.bytes)
    tracer?.update { $0.proposed(through: last, term, at: $1) }
  }

  /// - Returns: whether the request was a turn, and not this node's own entry.
  func refused(_ request: RequestID, _ error: ProduceError) -> Bool {
    guard let turn = takeCurrent(request) else { return false }
    tracer?.refused()
    metrics.rejected.increment(by: turn.summaries.reduce(0) { $0 + Int64($1.records) })
    deliveries.add { for completion in turn.summaries.flatMap(\.completions) { completion(.failure(error)) } }
    return true
  }

  // MARK: Outcomes

  func committed(through index: LogIndex) {
    let committed = pending.takeCommitted(through: index)
    guard !committed.isEmpty else { return }
    let now = environment.now
    func measure() {
      for proposal in committed { metrics.committed(proposal.records, after: now - proposal.proposedAt) }
    }
    if let tracer { tracer.withTraceOfCommit(through: index, measure) } else { measure() }
    tracer?.update { $0.committed(through: index, at: $1) }
    deliveries.add {
      self.acknowledge(committed)
      self.tracer?.update { $0.answered(at: $1) }
    }
  }

  private func acknowledge(_ committed: [Proposal]) {
    for proposal in committed {
      var record = ProducedRecord(offset: proposal.baseOffset, term: proposal.term)
      for completion in proposal.completions {
        completion(.success(record))
        record.offset = Offset(record.offset.rawValue + 1)
      }
      record = ProducedRecord(offset: proposal.baseOffset, term: proposal.term, isDuplicate: true)
      for completion in proposal.retries { completion(.success(record)) }
    }
    endDrainIfIdle()
  }

  /// Fails the entries from `index` on, which this log does not hold any more.
  func failPending(from index: LogIndex, _ error: ProduceError) { fail(pending.takeTruncated(from: index), error) }

  func failPending(_ error: ProduceError) { fail(pending.takeAll(), error) }

  /// Only the next leader can say whether the entries and retries that wait will be committed.
  func leadershipLost() {
    failPending(.leadershipLost)
    endRetriesOfEarlierTerms(.failure(.leadershipLost))
    let retries = topicRetries
    topicRetries = []
    deliveries.add { for retry in retries { retry.completion(.failure(.leadershipLost)) } }
  }

  private func fail(_ proposals: [Proposal], _ error: ProduceError) {
    guard let first = proposals.first else { return }
    tracer?.update { $0.abandoned(from: first.index, why: "\(error)", at: $1) }
    metrics.rejected.increment(by: proposals.reduce(0) { $0 + Int64($1.records) })
    deliveries.add {
      for proposal in proposals {
        for completion in proposal.completions + proposal.retries { completion(.failure(error)) }
      }
      self.endDrainIfIdle()
    }
  }

  // MARK: Retries

  /// Answers the retry of a batch of `log` once the original is committed. If that is from this term and no longer pending, it is
  /// committed. An older one is committed with this leader's first entry.
  func retry(at offset: Offset, term: Term, hasCommittedInTerm: Bool, _ completion: Completion) {
    metrics.duplicates.increment()
    if pending.join(completion, at: offset) { return }
    let retry = ProducedRecord(offset: offset, term: term, isDuplicate: true)
    if hasCommittedInTerm { return completion(.success(retry)) }
    retriesOfEarlierTerms.append { completion($0.map { retry }) }
  }

  var hasRetriesOfEarlierTerms: Bool { !retriesOfEarlierTerms.isEmpty }

  /// This leader has committed an entry of its own, and so all earlier ones.
  func committedInTerm() { endRetriesOfEarlierTerms(.success(())) }

  private func endRetriesOfEarlierTerms(_ result: Result<Void, ProduceError>) {
    let retries = retriesOfEarlierTerms
    retriesOfEarlierTerms = []
    deliveries.add { for retry in retries { retry(result) } }
  }

  /// Answers the retry of a batch of a topic once the original can be read.
  func retry(of original: AppendResult, _ completion: @escaping TopicCompletion) {
    metrics.duplicates.increment()
    if isReadable(original) { return completion(.success([original])) }
    topicRetries.append((original, completion))
  }

  /// More records of topics can be read.
  func topicsAdvanced() {
    guard !topicRetries.isEmpty else { return }
    for retry in topicRetries where isReadable(retry.result) {
      deliveries.add { retry.completion(.success([retry.result])) }
    }
    topicRetries.removeAll { isReadable($0.result) }
  }

  private func isReadable(_ result: AppendResult) -> Bool {
    guard let partition = views.committed.topics?.partition(result.partition) else { return false }
    return result.offset < partition.nextOffset
  }

  // MARK: Draining

  /// Succeeds `promise` when nothing waits to be committed, or at ``endDrain()``.
  func drain(_ promise: EventLoopPromise<Void>) {
    drained = promise
    endDrainIfIdle()
  }

  func endDrain() { drained.take()?.succeed() }

  private func endDrainIfIdle() {
    if pending.isEmpty { endDrain() }
  }
}

extension Proposals {
  /// Closed batches and the callers of each.
  fileprivate struct Turn {
    /// The facts about a batch that are kept once the core has it.
    struct Summary {
      var bytes: Int
      /// How many offsets of topic `log` it takes.
      var offsets: UInt32
      /// The number of records, including those of topics.
      var records: Int
      var completions: [Completion]
    }

    private(set) var batches: [RecordBatch] = []
    private(set) var summaries: [Summary] = []
    private(set) var bytes = 0

    mutating func append(_ batch: RecordBatch, _ completions: [Completion], records: Int? = nil) {
      batches.append(batch)
      summaries.append(
        Summary(
          bytes: batch.byteCount, offsets: batch.count, records: records ?? Int(batch.count), completions: completions))
      bytes += batch.byteCount
    }

    /// Gives the batches away, so that the core can stamp them in place.
    mutating func takeBatches() -> [RecordBatch] {
      defer { batches = [] }
      return batches
    }
  }
}
