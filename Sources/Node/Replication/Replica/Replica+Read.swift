package import CommitLog
import CoreMetrics
package import LogFormat
import Logging
package import NIOCore
import PlantedFaults
import Raft
package import ReplicaInterface
package import ReplicatedState
import Synchronization

/// Reading what is committed.
extension Replica: ReplicatedLog {
  /// A node switches to the files of a merge within ``NodeFiles/pollInterval`` unless it is behind, and an election takes a second or
  /// two. A reader of a compacted topic waits for both in steps.
  private static let (outdatedPause, outdatedTimeout) = (TimeAmount.milliseconds(50), TimeAmount.seconds(2))
  /// While an index of timestamps is rebuilt from object storage, read-ahead is that of a consumer that takes this much at once.
  private static let rebuildReadBytes = 1 << 20
  /// Reads of several partitions give their thread back after this time, which only a disk makes them reach.
  private static let longestTurn = TimeAmount.milliseconds(5)

  package var termAsLeader: Term? { state.isLeader ? state.cluster.role.term : nil }

  package var takesWrites: Bool { isTakingWrites.load(ordering: .relaxed) }

  package var topics: TopicTable? { state.views.committed.topics }
  package var groups: GroupTable? { state.views.committed.groups }
  package var transactions: TransactionTable? { state.views.committed.transactions }
  package var producers: TopicProducers? { state.views.committed.producers }
  package var limits: StateLimits { state.views.committed.limits }

  /// The last entry that can be read here.
  package var appliedIndex: LogIndex { state.views.end.lastIndex }

  package var latestTopics: TopicTable? {
    (state.isLeader && !PlantedNodeFault.staleSettings.isPlanted ? state.views.proposed.topics : nil) ?? topics
  }

  package var proposedGroups: GroupTable? { state.views.proposed.groups }
  package var proposedTransactions: TransactionTable? { state.views.proposed.transactions }

  package func extent(of partition: PartitionNumber, _ isolation: Isolation) -> LogExtent? {
    state.views.extent(of: partition, isolation)
  }

  package func offsets(of partition: PartitionNumber) -> PartitionBounds? { state.views.offsets(of: partition) }

  package func cachedBatches(of partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [StoredRecords]?
  {
    noteReader()
    let batches = readTailCache(of: partition, from: offset, maximumBytes: maximumBytes)
    if batches == nil { metrics.tailCacheMisses.increment() } else { metrics.tailCacheHits.increment() }
    return batches
  }

  package func isCached(_ offset: Offset, of partition: PartitionNumber) -> Bool {
    readTailCache(of: partition, from: offset, maximumBytes: 1) != nil
  }

  private func readTailCache(of partition: PartitionNumber, from offset: Offset, maximumBytes: Int) -> [StoredRecords]?
  {
    guard let end = extent(of: partition, .readUncommitted)?.end else { return nil }
    if partition == .log { return log.readCached(from: offset, maximumBytes: maximumBytes)?.readable(before: end) }
    guard hasLease(for: partition, at: environment.now), !isOutdated(at: offset, of: partition) else { return nil }
    return log.readCached(partition, from: offset, maximumBytes: maximumBytes)?.readable(before: end)
  }

  private func isOutdated(at offset: Offset, of partition: PartitionNumber) -> Bool {
    log.merged.isOutdated(at: offset, of: partition, by: state.views.committed.manifest)
  }

  private func hasLease(for partition: PartitionNumber, at arrival: NIODeadline) -> Bool {
    guard let settings = topics?.topic(of: partition)?.settings else { return true }
    return state.readers.lease.coversRead(of: settings, arrivedAt: arrival)
      || PlantedNodeFault.compactedReadsUnconfirmed.isPlanted
  }

  /// Succeeds when a read cannot get a value whose tombstone it might then miss; nil: that is so already.
  private func awaitCompaction(
    at offset: Offset, of partition: PartitionNumber, arrivedAt arrival: NIODeadline
  ) -> EventLoopFuture<Void>? {
    let again: @Sendable () -> EventLoopFuture<Void> = { [self] in
      awaitCompaction(at: offset, of: partition, arrivedAt: arrival) ?? eventLoop.makeSucceededVoidFuture()
    }
    let retry: @Sendable (String) -> EventLoopFuture<Void> = { [self] why in
      // A request with many partitions must not wait anew for each of them.
      guard environment.now < min(arrival, state.cluster.leaderlessSince ?? arrival) + Self.outdatedTimeout else {
        return eventLoop.makeFailedFuture(LogError.elsewhere(why: why))
      }
      return eventLoop.flatScheduleTask(in: Self.outdatedPause, again).futureResult
    }
    guard !hasLease(for: partition, at: arrival) else {
      return isOutdated(at: offset, of: partition) ? retry("it is behind with compaction") : nil
    }
    return renewLease().flatMap { [self] failure in
      let why = "it cannot confirm with the leader that it is up to date with compaction"
      switch failure {
      case nil: return again()
      case .noLeader?, .overloaded?, .outdated?: return retry(why)
      case .behind(_, let cause?)?: return eventLoop.makeFailedFuture(LogError.elsewhere(why: "\(why): \(cause)"))
      case .behind?, .notMember?, .oldVersion?, .shuttingDown?:
        return eventLoop.makeFailedFuture(LogError.elsewhere(why: why))
      }
    }
  }

  /// All readers share one question, since one entry may wake thousands of them.
  private func renewLease() -> EventLoopFuture<EndUnconfirmed?> {
    if let renewal = state.readers.leaseRenewal { return renewal }
    let renewal = eventLoop.makePromise(of: EndUnconfirmed?.self)
    state.readers.leaseRenewal = renewal.futureResult
    // A reader may be running within a step of the core.
    eventLoop.execute { [self] in
      confirmEnd { [self] result in
        state.readers.leaseRenewal = nil
        if case .failure(let error) = result { return renewal.succeed(error) }
        renewal.succeed(nil)
      }
    }
    return renewal.futureResult
  }

  package func batches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredRecords]> {
    spans(of: partition, from: offset, maximumBytes: maximumBytes, waitsForStore: true).map(\.batches)
  }

  package func loadedBatches(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int
  ) -> EventLoopFuture<[StoredSpan]> {
    spans(of: partition, from: offset, maximumBytes: maximumBytes, waitsForStore: false)
  }

  package func loadedBatches(of reads: [PartitionRead], totalBytes: Int) -> EventLoopFuture<[[StoredSpan]]> {
    noteReader()
    // A topic that is no longer compacted may still wait for the files of its last compaction.
    let ends = reads.prefix { !isOutdated(at: $0.offset, of: $0.partition) }.map {
      extent(of: $0.partition, .readUncommitted)?.end ?? $0.offset
    }
    return environment.runBlocking { [log, environment] in
      let deadline = environment.now + Self.longestTurn
      var results: [[StoredSpan]] = []
      var bytes = 0
      for (read, end) in zip(reads, ends) {
        guard let spans = try? log.spans(of: read, before: end), !spans.isEmpty else { break }
        results.append(spans)
        bytes = spans.reduce(bytes) { $0 + $1.byteCount }
        guard bytes < totalBytes, environment.now < deadline else { break }
      }
      return results
    }
  }

  package func isStored(_ offset: Offset, of partition: PartitionNumber) -> Bool {
    log.merged.isStored(offset, of: partition)
  }

  package func tiers(of partition: PartitionNumber) -> EventLoopFuture<TierOffsets?> {
    guard let start = extent(of: partition, .readUncommitted)?.start else { return eventLoop.makeSucceededFuture(nil) }
    // Compacted topics stay on the disks.
    let uploads = state.files.hasTiering && topics?.topic(of: partition)?.settings.needsKeys != true
    return environment.runBlocking { [log] in try log.merged.tiers(of: partition, from: start, uploads: uploads) }
  }

  package func batches(of partition: PartitionNumber, in range: TimedRange) -> EventLoopFuture<[StoredRecords]> {
    spans(
      of: partition, from: range.offsets.lowerBound, maximumBytes: range.bytes, waitsForStore: true, readsAhead: false
    )
    .map(\.batches)
  }

  private func spans(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int, waitsForStore: Bool, readsAhead: Bool = true
  ) -> EventLoopFuture<[StoredSpan]> {
    noteReader()
    let read: @Sendable () -> EventLoopFuture<[StoredSpan]> = { [self] in
      readLog(
        of: partition, from: offset, maximumBytes: maximumBytes, waitsForStore: waitsForStore, readsAhead: readsAhead)
    }
    guard partition != .log, let current = awaitCompaction(at: offset, of: partition, arrivedAt: environment.now) else {
      return read()
    }
    return current.flatMap { [self] in
      readTailCache(of: partition, from: offset, maximumBytes: maximumBytes)
        .map { eventLoop.makeSucceededFuture($0.map(StoredSpan.batch)) } ?? read()
    }
  }

  private func readLog(
    of partition: PartitionNumber, from offset: Offset, maximumBytes: Int, waitsForStore: Bool, readsAhead: Bool
  ) -> EventLoopFuture<[StoredSpan]> {
    guard let extent = extent(of: partition, .readUncommitted), partition != .log || extent.contains(offset) else {
      return eventLoop.makeSucceededFuture([])
    }
    // The disk may make a read wait: never on the loop.
    return remote.read(waits: waitsForStore) { [log, remote] in
      var batches: [StoredSpan] = []
      defer {
        if readsAhead { remote.readAhead(partition, from: batches.last?.nextOffset ?? offset, readBytes: maximumBytes) }
      }
      batches = try log.spans(
        of: PartitionRead(partition, from: offset, maximumBytes: maximumBytes), before: extent.end)
      return batches
    }.flatMapErrorThrowing { error in
      if PlantedTierFault.missingObjectIsAHole.isPlanted, case LogError.remoteUnavailable = error, partition != .log {
        return [.batch(.topic(TopicBatch(covering: offset..<offset.advanced(by: 1), leaderEpoch: 0)))]
      }
      // Retention may have removed it meanwhile.
      let isKept = self.extent(of: partition, .readUncommitted)?.contains(offset) == true
      if partition == .log {
        guard case LogError.outOfRange = error else {
          guard isKept || (error as? LogError)?.isTemporary != true else { return [] }
          throw self.readError(error)
        }
        if isKept { throw LogError.notFetchedYet }
      } else if isKept {
        throw self.readError(error)
      }
      return []
    }
  }

  package func offset(in partition: PartitionNumber, at time: Timestamp) -> EventLoopFuture<Offset> {
    findOffset(in: partition) { log, ages in
      partition == .log ? try log.offset(at: time, ages: ages) : try log.offset(of: partition, at: time, ages: ages)
    }
  }

  package func end(of partition: PartitionNumber, appendedBefore time: Timestamp) -> EventLoopFuture<Offset> {
    findOffset(in: partition) { try $0.end(of: partition, appendedBefore: time, ages: $1) }
  }

  /// - Parameter search: Returns nil for the partition's end.
  private func findOffset(
    in partition: PartitionNumber, by search: @escaping @Sendable (Log, Ages) throws -> Offset?
  ) -> EventLoopFuture<Offset> {
    guard let extent = extent(of: partition, .readUncommitted) else { return eventLoop.makeSucceededFuture(Offset(0)) }
    return remote.read(waits: true) { [log, ages = ages ?? Ages(at: environment.time)] in
      min(max(try search(log, ages) ?? extent.end, extent.start), extent.end)
    }.flatMapErrorThrowing { throw self.readError($0) }
  }

  package func nextStep(of search: TimeSearch, in partition: PartitionNumber) -> EventLoopFuture<TimeSearch.Step> {
    remote.read(waits: true) { [log, remote] in
      try log.nextStep(of: search, in: partition) {
        remote.readAhead(partition, from: $0, readBytes: Self.rebuildReadBytes)
      }
    }.flatMapErrorThrowing { throw self.readError($0) }
  }

  package func wait(
    for offset: Offset, in partition: PartitionNumber, _ isolation: Isolation,
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    noteReader()
    return state.readers.wait(for: offset, in: partition, isolation, orElse: giveUp, action)
  }

  package func waitForChange(
    of partition: PartitionNumber, _ action: @escaping (EndUnconfirmed?) -> Void
  ) -> ReadWaiter {
    state.readers.waitForChange(of: partition, action)
  }

  package func cancel(_ waiter: ReadWaiter, in partition: PartitionNumber) {
    state.readers.cancel(waiter, in: partition)
  }

  /// As ``confirmEnd(completion:)``, at any cluster version.
  func confirmCopy(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    guard !state.shutdown.isClosed else { return completion(.failure(.shuttingDown)) }
    guard !isRemoved else { return completion(.failure(.notMember)) }
    let completion = { [self, asked = environment.now] (result: Result<Void, EndUnconfirmed>) in
      guard !isRemoved else { return completion(.failure(.notMember)) }
      if case .success = result { noteConfirmation(asOf: asked) }
      completion(result)
    }
    #if PLANTED_BUGS
    if PlantedStaleReads.isPlanted { return completion(.success(())) }
    #endif
    let request = state.steps.makeRequest()
    state.readers.willAsk(request, completion)
    step(.read(request))
  }

  package func awaitCommitted(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    let committed = state.ask { $0.commitIndex }
    guard committed > appliedIndex else { return completion(.success(())) }
    guard !state.shutdown.isClosed else { return completion(.failure(.shuttingDown)) }
    if let failure = state.readers.wait(forEntry: committed, cause: state.disk.cause, completion) {
      completion(.failure(failure))
    }
  }
}

/// Tracks which entries become readable.
extension Replica {
  /// After each step of the core.
  func advanceViews() {
    let state = state
    let (committed, flushed) = state.ask { ($0.commitIndex, $0.flushedIndex) }
    isTakingWrites.store(state.ask { $0.takesProposals }, ordering: .relaxed)
    // A leader acknowledges its own changes of topics and rights only once it has applied them.
    let areChangesOwn = termAsLeader == state.views.end.lastTerm
    apply(state.views.advance(committed: committed, flushed: flushed))
    let visibleChange = state.views.applyReadable()
    let changedTables = state.views.committed.changedTables
    if !changedTables.isEmpty { publishChangedTables() }
    // In this order, another thread that reads the new count also reads the new rights.
    if !areChangesOwn, visibleChange == .topics || changedTables.contains(AccessTable.entryKind) { noteLateChange() }
    if case .none = visibleChange { return }
    if visibleChange == .topics { reviewVersion() }
    state.readers.topicsAdvanced(visibleChange)
    state.proposals.topicsAdvanced()
  }

  private func apply(_ step: ReadableLog.Step) {
    switch step {
    case .none: break
    case .advanced:
      // Not only with what the disk tells: a follower learns last of all that its newest records are committed.
      recordExtent()
      state.readers.logAdvanced()
    case .locate(let index): locate(index)
    }
  }

  /// Reads a batch to find its end, which is not known for batches that were already in the log when it was opened.
  private func locate(_ index: LogIndex) {
    environment.runBlocking { [log] in
      try log.read(from: index, maximumBytes: 1).first
    }.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let batch?) where batch.index == index:
        self.apply(
          self.state.views.located(
            LogEnd(nextIndex: index.advanced(by: 1), nextOffset: batch.nextOffset, lastTerm: batch.term)))
        self.step(.timer)
      case .success, .failure:
        // It was cut off or removed meanwhile, or the disk fails: the next step of the core asks again, unless more is known then.
        // A step from here would read again at once, for as long as the disk fails.
        self.logger.warning("cannot read the last committed batch", metadata: ["index": "\(index)"])
        self.state.views.notLocated()
      }
    }
  }

  func recordExtent() { metrics.extent(state.views.logExtent, queuedBytes: state.proposals.pendingBytes) }

  /// Finds out whether this node falls behind, and answers the readers that would wait in vain. Call it once a second.
  func reviewReaders() {
    let state = state
    if state.isLeader { state.readers.forgetLeadersEnd() }
    reviewLease()
    let cause = state.disk.cause
    if state.readers.checkForStall(cause: state.disk.isStalled ? Self.stall : cause) { reportHealth() }
    if !state.isLeader, state.cluster.role.leader != nil, state.readers.watchesLag { confirmCopy { _ in } }
    state.readers.checkForLag(isLeader: state.isLeader, cause: cause)
    state.readers.timeOutConfirmedReads(cause: cause)
    state.readers.sendWaitersAwayIfStalled(leaderlessSince: state.cluster.leaderlessSince, cause: cause)
    state.deliveries.run()
  }
}

// No reader may see what is flushed but not yet committed.

extension Log {
  fileprivate func spans(of wanted: PartitionRead, before end: Offset) throws(LogError) -> [StoredSpan] {
    guard wanted.partition != .log else {
      return try read(from: wanted.offset, maximumBytes: wanted.maximumBytes).readable(before: end).map(
        StoredSpan.batch)
    }
    return [StoredSpan](
      try readJoined(wanted.partition, from: wanted.offset, maximumBytes: wanted.maximumBytes), before: end)
  }
}

extension [RecordBatch] {
  /// Without the entries that hold no records of `log`.
  fileprivate func readable(before end: Offset) -> [StoredRecords] {
    var readable: [StoredRecords] = []
    readable.reserveCapacity(count)
    for batch in prefix(while: { $0.nextOffset <= end }) where batch.count > 0 { readable.append(.log(batch)) }
    return readable
  }
}

extension [TopicBatch] {
  fileprivate func readable(before end: Offset) -> [StoredRecords] {
    prefix { $0.nextOffset <= end }.map { .topic($0) }
  }
}

#if PLANTED_BUGS
import FoundationEssentials

/// A bug that a debug build can be given by its environment, to show that the check of linearizability finds it;
/// release builds lack it, as those of the core (PlantedRaftFault.swift).
enum PlantedStaleReads {
  /// The end of the log is answered without asking the leader.
  static let isPlanted = ProcessInfo.processInfo.environment["PROGLOG_PLANTED_BUG"] == "staleReads"
}
#endif
