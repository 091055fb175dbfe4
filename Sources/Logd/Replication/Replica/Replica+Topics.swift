package import CommitLog
import CoreMetrics
import Logging
package import NIOCore
import Raft
package import Telemetry

/// What a replica holds for its topics, on its event loop.
struct TopicState {
  typealias Completion = (Result<[AppendResult], ProduceError>) -> Void

  /// What calls of this turn of the loop append.
  var open = OpenTopics<Completion>()
  var readable: ReadableTopics
  /// Whoever waits for a record of a partition.
  var waiters: [PartitionNumber: [ReadWaiter: Waiter]] = [:]
  /// Retries of batches that are in the log and not committed yet, as far as is known.
  var retries: [Retry] = []
  var producers = ProducerShareState()

  struct Waiter {
    var offset: Offset
    var isolation: Isolation
    var action: () -> Void
    var giveUp: ((EndUnconfirmed) -> Void)?
  }

  struct Retry {
    var place: AppendResult
    var completion: Completion
  }
}

extension Replica: TopicLog {
  package var topics: TopicTable? { state.topics.readable.topics }

  package var latestTopics: TopicTable? {
    (state.isLeader && !PlantedNodeFault.staleSettings.isPlanted ? state.ledger.state?.topics : nil) ?? topics
  }

  package var termAsLeader: Term? { state.isLeader ? state.cluster.role.term : nil }

  package var groups: GroupTable? { state.topics.readable.groups }

  package var transactions: TransactionTable? { state.topics.readable.transactions }

  package var producers: TopicProducers? { state.topics.readable.producers }

  package var clusterVersion: ClusterVersion { state.topics.readable.clusterVersion ?? .log }

  // MARK: Writing

  package func produce(
    _ writes: [TopicWrite], trace: TraceContext?,
    completion: @escaping (Result<[AppendResult], ProduceError>) -> Void
  ) {
    let bytes: Int
    do throws(ProduceError) {
      bytes = try admit(writes)
    } catch {
      metrics.rejected.increment(by: writes.reduce(0) { $0 + Int64($1.count) })
      return completion(.failure(error))
    }
    // All of a call's records are in one entry.
    if !state.topics.open.isEmpty, state.topics.open.byteCount + bytes > configuration.maximumBatchBytes {
      proposeTurn()
    }
    guard let write = writes.first, let producer = write.producer else {
      return append(writes, trace, completion)
    }
    precondition(writes.count == 1, "records of a producer for \(writes.count) partitions at once")
    // Whether it is a retry is told by all that was proposed before it.
    if state.topics.open.holds(producer, in: write.partition) { proposeTurn() }
    produceOnce(write, producer, trace, completion)
  }

  /// - Returns: about how many bytes the records take in an entry.
  private func admit(_ writes: [TopicWrite]) throws(ProduceError) -> Int {
    if let refusal = refusalToProduce { throw refusal }
    guard let ledger = state.ledger.state else { throw .notReady }
    guard ledger.clusterVersion >= .topics else { throw .noTopics }
    var bytes = 0
    for write in writes {
      guard write.partition != .log,
        ledger.topics.contains(write.partition)
          || PlantedNodeFault.writesToDeletedTopics.isPlanted && topics?.contains(write.partition) == true
      else { throw .partitionDeleted }
      bytes += RecordBatch.topicOverheadBytes
      switch write.contents {
      case .batch(let batch): bytes += batch.byteCount
      case .records(let records):
        for record in records {
          let size = record.byteCount
          guard size <= configuration.maximumRecordBytes else {
            throw .recordTooLarge(bytes: size, maximum: configuration.maximumRecordBytes)
          }
          bytes += size + TopicRecord.overheadBytes
        }
      }
    }
    guard bytes <= batchLimits.maximumBatchBytes else {
      throw .batchTooLarge(bytes: bytes, maximum: batchLimits.maximumBatchBytes)
    }
    if let overload = overload(adding: bytes) { throw overload }
    return bytes
  }

  private func append(_ writes: [TopicWrite], _ trace: TraceContext?, _ completion: @escaping TopicState.Completion) {
    state.topics.open.append(writes, completion)
    follow(trace)
    proposeLater()
  }

  /// Records of a producer that numbers them.
  private func produceOnce(
    _ write: TopicWrite, _ producer: TopicProducer, _ trace: TraceContext?,
    _ completion: @escaping TopicState.Completion
  ) {
    let count = write.count
    func refuse(_ error: ProduceError) {
      metrics.rejected.increment(by: Int64(count))
      completion(.failure(error))
    }
    if let name = write.transactionalID,
      let refusal = state.ledger.state?.transactions.refusal(of: producer, named: name, in: write.partition)
    {
      // Only a leader that can still commit knows that this is final.
      return commit([.transactionChange(.none, timestamp: environment.time)]) { refuse($0 ?? .transaction(refusal)) }
    }
    func refuseAsLeader(_ error: ProduceError) { confirmLeadership { refuse($0 ?? error) } }
    // No copy of a table may outlive this statement: the next entry would have to copy all of it.
    let isTransactional = write.transactionalID != nil && !PlantedNodeFault.retryOfAbortedBatch.isPlanted
    guard
      let verdict =
        (PlantedNodeFault.retriesOfCommittedBatchesOnly.isPlanted ? producers : state.ledger.state?.topicProducers)?
        .verdict(
          on: producer, to: write.partition, count: count, at: environment.time,
          within: isTransactional ? state.ledger.state?.transactions : nil)
    else { return refuse(.notReady) }
    switch verdict {
    case .next where PlantedNodeFault.producerNotRemembered.isPlanted,
      .full where PlantedNodeFault.producerNotRemembered.isPlanted:
      append([write], trace, completion)
    case .next:
      if let refusal = reservePair(of: producer, for: write) { return refuse(refusal) }
      append([write], trace, completion)
    case .duplicate(let offset):
      metrics.duplicates.increment()
      let place = AppendResult(partition: write.partition, offset: offset, count: count, isDuplicate: true)
      if isReadable(place) { return completion(.success([place])) }
      state.topics.retries.append(.init(place: place, completion: completion))
    case .fenced(let epoch): refuseAsLeader(.producerFenced(epoch: UInt16(epoch)))
    case .tooOld(let next): refuseAsLeader(.sequenceTooOld(sequence: UInt64(producer.sequence), next: UInt64(next)))
    case .gap(let expected):
      refuseAsLeader(.sequenceGap(sequence: UInt64(producer.sequence), expected: UInt64(expected)))
    case .full:
      state.reports.refusals.fullTable.refused()
      refuse(.tooManyProducers("\(verdict)"))
    }
  }

  /// Call it before a producer is refused for its epoch or sequence. Producers respond to that by numbering their batches anew, so
  /// the verdict of a leader that was deposed without knowing it would duplicate records.
  ///
  /// - Parameter completion: gets nil once a quorum has confirmed that this node still leads in the present term.
  func confirmLeadership(_ completion: @escaping (ProduceError?) -> Void) {
    let term = termAsLeader
    confirmEnd { result in
      if case .success = result, term != nil, self.termAsLeader == term { return completion(nil) }
      completion(self.refusalToProduce ?? .notReady)
    }
  }

  private func isReadable(_ place: AppendResult) -> Bool {
    guard let partition = topics?.partition(place.partition) else { return false }
    return place.offset < partition.nextOffset
  }

  /// Makes one entry of what this turn's calls append to topics.
  func closeOpenTopics() {
    guard !state.topics.open.isEmpty else { return }
    var open = state.topics.open.successor()
    swap(&open, &state.topics.open)
    guard let table = PlantedNodeFault.offsetsOfCommittedRecords.isPlanted ? topics : state.ledger.state?.topics else {
      // The disk has refused something since the records were taken.
      let completions = open.takeCompletions()
      return deliver { for completion in completions { completion(.failure(.notReady)) } }
    }
    let closed = open.close(next: table.nextOffsets)
    state.proposals.turn.append(
      closed.entry,
      [
        .init { [calls = closed.calls] result in
          for (completion, places) in calls { completion(result.map { _ in places }) }
        }
      ], records: closed.records)
  }

  // MARK: Changing topics

  package func change(_ change: TopicChange, completion: @escaping (Result<Void, TopicChangeError>) -> Void) {
    switch (refusalToProduce, change) {
    // These are the way out of a full disk, and the log keeps a reserve for them.
    case (.refused(.noSpace)?, .delete), (.refused(.noSpace)?, .alter), (.refused(.noSpace)?, .moveStarts), (nil, _):
      break
    case (let refusal?, _): return completion(.failure(.notWritten(refusal)))
    }
    // What came before it comes before it.
    proposeTurn()
    guard let ledger = state.ledger.state else { return completion(.failure(.notWritten(.notReady))) }
    guard ledger.clusterVersion >= .topics else { return completion(.failure(.unsupported(ledger.clusterVersion))) }
    switch ledger.topics.verdict(on: change) {
    case .refused(let refusal): completion(.failure(.refused(refusal)))
    // What it repeats may not be committed yet. Once this is, which changes nothing, that is too.
    case .next, .done:
      propose(.topicChange(change, timestamp: environment.time)) { completion($0.mapError { .notWritten($0) }) }
    }
  }

  package func change(
    _ change: GroupChange, of group: String, completion: @escaping (Result<Void, ProduceError>) -> Void
  ) {
    if let refusal = refusalToProduce { return completion(.failure(refusal)) }
    guard let ledger = state.ledger.state else { return completion(.failure(.notReady)) }
    guard ledger.clusterVersion >= .topics else { return completion(.failure(.noTopics)) }
    let changes = GroupChanges([(group, change)])
    // A change adds less to the groups than its entry has.
    let reserved = state.proposals.turn.batches.reduce(0) { $0 + ($1.kind == .groupChanges ? $1.byteCount : 0) }
    guard ledger.groups.hasRoom(for: changes, reserved: reserved) else { return completion(.failure(.groupsFull)) }
    let entry = RecordBatch.groupChanges(changes, timestamp: environment.time)
    guard entry.byteCount <= batchLimits.maximumBatchBytes else { return completion(.failure(.groupsFull)) }
    if let overload = overload(adding: entry.byteCount) { return completion(.failure(overload)) }
    state.proposals.turn.append(entry, [.init { completion($0.map { _ in }) }])
    proposeLater()
  }

  package func raiseVersion(
    _ raise: VersionRaise, completion: @escaping (Result<Void, VersionRaise.Failure>) -> Void
  ) {
    if let refusal = refusalToProduce { return completion(.failure(.notWritten(refusal))) }
    proposeTurn()
    guard let present = state.ledger.state?.clusterVersion else { return completion(.failure(.notWritten(.notReady))) }
    if let refusal = raise.refusal(in: present, nodeStatus) { return completion(.failure(.refused(refusal))) }
    // The same.
    guard present < raise.version || clusterVersion < raise.version else { return completion(.success(())) }
    propose(RecordBatch(clusterVersion: raise.version)) { completion($0.mapError { .notWritten($0) }) }
  }

  /// Answers when the entry can be read here, so that who asks next sees what it did.
  func propose(_ entry: RecordBatch, _ completion: @escaping (Result<Void, ProduceError>) -> Void) {
    commit([entry]) { error in
      if let error { return completion(.failure(error)) }
      self.confirmEnd { completion($0.mapError { $0.produceError }) }
    }
  }

  /// Proposes entries at once, so that whatever is decided next knows of them.
  ///
  /// - Parameter completion: gets nil when all are committed.
  func commit(_ entries: [RecordBatch], _ completion: @escaping (ProduceError?) -> Void) {
    let finish = ReplicaState.Completion { result in
      if case .failure(let error) = result { completion(error) } else { completion(nil) }
    }
    for (place, entry) in entries.enumerated() {
      state.proposals.turn.append(entry, place == entries.count - 1 ? [finish] : [])
    }
    proposeTurn()
  }

  // MARK: Transactions

  package func transact(
    _ request: TransactionRequest, of name: String, completion: @escaping (Result<ProducerEpoch, ProduceError>) -> Void
  ) {
    // Markers come behind the records that were taken before.
    proposeTurn()
    do throws(ProduceError) {
      let (entries, answer) = try plan(request, of: name)
      commit(entries) { completion($0.map { .failure($0) } ?? answer.mapError { .transaction($0) }) }
    } catch { completion(.failure(error)) }
  }

  private func plan(_ request: TransactionRequest, of name: String) throws(ProduceError) -> TransactionPlanner.Plan {
    if let refusal = refusalToProduce { throw refusal }
    // Callers that were answered during the last proposal may have appended more already.
    guard state.topics.open.isEmpty, state.proposals.turn.batches.isEmpty, let ledger = state.ledger.state else {
      throw .notReady
    }
    guard ledger.clusterVersion >= .topics else { throw .noTopics }
    return TransactionPlanner(ledger, now: environment.time, maximumEntryBytes: batchLimits.maximumBatchBytes).plan(
      request, of: name)
  }

  /// Aborts transactions that have timed out, for consumers wait behind them.
  func expireTransactions() {
    guard state.isLeader else { return }
    for name in state.ledger.state?.transactions.overdue(at: environment.time).sorted() ?? [] {
      if state.ledger.state?.transactions.sessions[name]?.phase == .open {
        logger.notice("aborting a transaction that timed out", metadata: ["transactional_id": "\(name)"])
      }
      transact(.expire, of: name) { _ in }
    }
  }

  // MARK: Reading

  package func readCached(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> [TopicBatch]? {
    guard let end = topics?.partition(partition)?.nextOffset,
      let batches = log.readCached(partition, from: offset, maximumBytes: maximumBytes)
    else {
      metrics.tailCacheMisses.increment()
      return nil
    }
    metrics.tailCacheHits.increment()
    return batches.prefix { $0.nextOffset <= end }.map(\.self)
  }

  package func read(
    _ partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[TopicBatch]> {
    guard let end = topics?.partition(partition)?.nextOffset else { return eventLoop.makeSucceededFuture([]) }
    return environment.runBlocking { [log] in
      // What is flushed but not yet committed is nobody's to see.
      try log.read(partition, from: offset, maximumBytes: maximumBytes).prefix { $0.nextOffset <= end }.map(\.self)
    }.flatMapErrorThrowing { error in
      // Retention has removed it meanwhile.
      guard self.extent(of: partition, .readUncommitted)?.contains(offset) == true else { return [] }
      throw self.readError(error)
    }
  }

  package func records(of batch: TopicBatch) -> EventLoopFuture<TopicRecords> {
    environment.runBlocking { try batch.records }
  }

  package func offset(of partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset> {
    guard let known = topics?.partition(partition) else { return eventLoop.makeSucceededFuture(Offset(0)) }
    return environment.runBlocking { [log] in
      let found = try log.offset(of: partition, at: time, now: self.environment.time) ?? known.nextOffset
      return min(max(found, known.startOffset), known.nextOffset)
    }.flatMapErrorThrowing { throw self.readError($0) }
  }

  package func whenReadable(
    _ partition: PartitionNumber, _ offset: Offset, _ isolation: Isolation, orElse giveUp: ((EndUnconfirmed) -> Void)?,
    _ action: @escaping () -> Void
  ) -> ReadWaiter {
    let waiter = state.readers.makeWaiter()
    if extent(of: partition, isolation).map({ offset < $0.end }) ?? (topics != nil) {
      action()
    } else {
      state.topics.waiters[partition, default: [:]][waiter] = .init(
        offset: offset, isolation: isolation, action: action, giveUp: giveUp)
    }
    return waiter
  }

  package func cancel(_ waiter: ReadWaiter, of partition: PartitionNumber) {
    state.topics.waiters[partition]?[waiter] = nil
    if state.topics.waiters[partition]?.isEmpty == true { state.topics.waiters[partition] = nil }
  }

  /// More can be read.
  func settleTopics() {
    switch state.topics.readable.moved(readable: state.readable.end) {
    case .none: return
    case .records where state.topics.waiters.isEmpty: break
    case .records(let partitions): for partition in partitions { wakeWaiters(of: partition) }
    case .topics: for partition in state.topics.waiters.keys.sorted() { wakeWaiters(of: partition) }
    }
    guard !state.topics.retries.isEmpty else { return }
    // Not in place: to look whether one can be read takes the state that it is in.
    var waiting: [TopicState.Retry] = []
    for retry in state.topics.retries {
      guard isReadable(retry.place) else {
        waiting.append(retry)
        continue
      }
      deliver { retry.completion(.success([retry.place])) }
    }
    state.topics.retries = waiting
  }

  /// Those whose record is there, or whose partition is not.
  private func wakeWaiters(of partition: PartitionNumber) {
    guard let waiters = state.topics.waiters[partition] else { return }
    let (end, stableEnd) = (extent(of: partition, .readUncommitted)?.end, extent(of: partition, .readCommitted)?.end)
    var rest = waiters
    for (waiter, wait) in waiters.sorted(by: { $0.key.number < $1.key.number }) {
      if let end = wait.isolation == .readCommitted ? stableEnd : end, wait.offset >= end { continue }
      deliver(wait.action)
      rest[waiter] = nil
    }
    state.topics.waiters[partition] = rest.isEmpty ? nil : rest
  }

  /// What they wait for does not come to this node.
  func sendTopicReadersAway(_ reason: EndUnconfirmed) {
    for (partition, waiters) in state.topics.waiters.sorted(by: { $0.key < $1.key }) {
      for (waiter, wait) in waiters.sorted(by: { $0.key.number < $1.key.number }) {
        guard let giveUp = wait.giveUp else { continue }
        cancel(waiter, of: partition)
        deliver { giveUp(reason) }
      }
    }
  }

  /// Whether a batch of before is committed is for another leader to say.
  func failTopicRetries(_ error: ProduceError) {
    let retries = state.topics.retries
    state.topics.retries = []
    deliver { for retry in retries { retry.completion(.failure(error)) } }
  }
}

extension EndUnconfirmed {
  /// Of a write that is done, though nobody can say so.
  fileprivate var produceError: ProduceError {
    switch self {
    case .noLeader, .behind: .leadershipLost
    case .overloaded: .overloaded(queuedBytes: 0)
    case .shuttingDown: .shuttingDown
    }
  }
}
