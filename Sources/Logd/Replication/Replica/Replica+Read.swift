package import CommitLog
import CoreMetrics
import DequeModule
import Logging
package import NIOCore
import Raft
import Synchronization

/// Reading what is committed.
extension Replica: RecordLog {
  /// The end is read first: who sees that of a log that was replaced sees its start, too.
  package var extent: LogExtent {
    let end = readableEnd.load(ordering: .acquiring)
    let start = readableStart.load(ordering: .acquiring)
    return LogExtent(start: Offset(min(start, end)), end: Offset(end))
  }

  func publishExtent() {
    readableStart.store(state.ledger.start.rawValue, ordering: .releasing)
    readableEnd.store(state.readable.end.nextOffset.rawValue, ordering: .releasing)
    // Not only with what the disk tells: a follower learns last of all that its newest records are committed.
    metrics.extent(extent, queuedBytes: state.proposals.pending.bytes)
  }

  package func read(from offset: Offset, maximumBytes: Int) -> EventLoopFuture<[RecordBatch]> {
    let extent = extent
    guard extent.contains(offset) else {
      return eventLoop.makeFailedFuture(
        LogError.outOfRange(requested: offset, start: extent.start, end: extent.end))
    }
    // The disk may make a read wait: never on the loop.
    return environment.runBlocking { [log] in
      // What is flushed but not yet committed is nobody's to see.
      try log.read(from: offset, maximumBytes: maximumBytes).prefix { $0.nextOffset <= extent.end }.map(\.self)
    }.flatMapErrorThrowing { error in
      guard case LogError.outOfRange = error else { throw self.readError(error) }
      let extent = self.extent
      throw extent.contains(offset)
        ? LogError.notFetchedYet : .outOfRange(requested: offset, start: extent.start, end: extent.end)
    }
  }

  package func readCached(from offset: Offset, maximumBytes: Int) -> [RecordBatch]? {
    let end = extent.end
    guard let batches = log.readCached(from: offset, maximumBytes: maximumBytes) else {
      metrics.tailCacheMisses.increment()
      return nil
    }
    metrics.tailCacheHits.increment()
    return batches.prefix { $0.nextOffset <= end }.map(\.self)
  }

  package func records(of batch: RecordBatch) -> EventLoopFuture<Records> {
    environment.runBlocking { try batch.records }
  }

  package func offset(at time: Timestamp) -> EventLoopFuture<Offset> {
    let extent = extent
    return environment.runBlocking { [log] in
      min(max(try log.offset(at: time, now: self.environment.time), extent.start), extent.end)
    }.flatMapErrorThrowing { throw self.readError($0) }
  }

  package func whenReadable(
    _ offset: Offset, orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    let waiter = state.readers.makeWaiter()
    if offset < extent.end {
      action()
    } else {
      state.readers.waiters[waiter.number] = (offset, action, giveUp)
    }
    return waiter
  }

  package func cancel(_ waiter: ReadWaiter) {
    state.readers.waiters[waiter.number] = nil
  }

  package func confirmEnd(completion: @escaping (Result<Void, EndUnconfirmed>) -> Void) {
    guard !state.shutdown.isClosed else { return completion(.failure(.shuttingDown)) }
    #if PLANTED_BUGS
    if PlantedStaleReads.isOn { return completion(.success(())) }
    #endif
    let request = state.steps.makeRequest()
    state.readers.asked[request] = completion
    if state.readers.unconfirmedSince == nil { state.readers.unconfirmedSince = environment.now }
    step(.read(request))
  }

  // MARK: What becomes readable

  /// After each step of the core.
  func settleReaders() {
    let (committed, flushed) = state.ask { ($0.commitIndex, $0.flushedIndex) }
    follow(state.readable.moved(committed: committed, flushed: flushed))
    settleTopics()
  }

  private func follow(_ step: ReadableLog.Step) {
    switch step {
    case .none: break
    case .advanced:
      publishExtent()
      wakeWaiters()
      endConfirmedReads()
    case .locate(let index): locate(index)
    }
  }

  /// Of a batch that was found in the log when it was opened, where it ends is not known here.
  private func locate(_ index: LogIndex) {
    environment.runBlocking { [log] in
      try log.read(from: index, maximumBytes: 1).first
    }.assumeIsolated().whenComplete { result in
      switch result {
      case .success(let batch?) where batch.index == index:
        self.follow(
          self.state.readable.located(
            LogEnd(nextIndex: index.advanced(by: 1), nextOffset: batch.nextOffset, lastTerm: batch.term)))
      case .success, .failure:
        // It was cut off or removed meanwhile, or the disk fails: the next step of the core asks again, unless more is known then.
        self.logger.warning("cannot read the last committed batch", metadata: ["index": "\(index)"])
        self.state.readable.notLocated()
      }
      self.step(.timer)
    }
  }

  private func wakeWaiters() {
    let end = state.readable.end.nextOffset
    for (number, waiter) in state.readers.waiters.sorted(by: { $0.key < $1.key }) where waiter.offset < end {
      state.readers.waiters[number] = nil
      deliver(waiter.action)
    }
  }

  func readAnswered(_ request: RequestID, _ result: Result<LogIndex, ReadRefusal>) {
    if case .success(let index) = result {
      state.readers.catchUp.leaderHad(index)
      state.readers.unconfirmedSince = nil
    }
    guard let completion = state.readers.asked.removeValue(forKey: request) else { return }
    switch result {
    case .success(let index) where index <= state.readable.end.lastIndex: deliver { completion(.success(())) }
    // Known to come to nothing.
    case .success where state.readers.missing != nil:
      deliver { completion(.failure(self.behind(self.state.readers.missing ?? 0))) }
    case .success(let index):
      // Later answers are seldom for lower indexes.
      let place = state.readers.confirmed.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0
      state.readers.confirmed.insert((index, environment.now, completion), at: place)
    case .failure(.notLeader): deliver { completion(.failure(.noLeader)) }
    case .failure(.overloaded): deliver { completion(.failure(.overloaded)) }
    }
  }

  private func endConfirmedReads() {
    let last = state.readable.end.lastIndex
    while let first = state.readers.confirmed.first, first.index <= last {
      state.readers.confirmed.removeFirst()
      deliver { first.completion(.success(())) }
    }
  }

  // MARK: What does not become readable

  /// How long a read waits for entries that the leader has: many times what a follower is behind, and less than callers wait.
  private static let readPatience = TimeAmount.seconds(5)

  /// Learns how far the leader is, also at a node that nobody reads from.
  func askLeaderForItsEnd() {
    if state.isLeader {
      // What it lacks of another leader's entries was never committed, or belongs to a cluster that was given up.
      state.readers.catchUp = CatchUp()
    } else if state.cluster.role.leader != nil, state.readers.catchUp.isQuestionDue(at: environment.now) {
      confirmEnd { _ in }
    }
  }

  /// Notes whether entries of the leader do not come here, and says so when that has changed.
  func checkForStandstill() {
    let missing = state.readers.catchUp.stalledEntries(readable: state.readable.end.lastIndex, at: environment.now)
    guard missing != state.readers.missing else { return }
    let isNews = (missing == nil) != (state.readers.missing == nil)
    state.readers.missing = missing
    reportHealth()
    guard isNews else { return }
    if let missing {
      logger.warning(
        "this node does not receive the leader's entries: it is not ready",
        metadata: ["missing": "\(missing)", "why": "\(refusalCause ?? "unknown; see the leader's log")"])
    } else {
      logger.notice("this node receives the leader's entries again")
    }
  }

  /// Why its disk takes nothing.
  var refusalCause: String? { state.disk.refusal.map { "its log refuses writes: \($0)" } }

  /// Tells readers that what they wait for does not come.
  func endReads(where isOver: (ReplicaState.ConfirmedRead) -> Bool) {
    let last = state.readable.end.lastIndex.rawValue
    for read in state.readers.confirmed where isOver(read) {
      let missing = max(read.index.rawValue, last) - last
      deliver { read.completion(.failure(self.behind(missing))) }
    }
    state.readers.confirmed.removeAll(where: isOver)
  }

  /// Whoever has waited for too long is told.
  func endOverdueReads() {
    let now = environment.now
    endReads { now - $0.since >= Self.readPatience }
  }

  /// Sends consumers elsewhere that wait at a node to which nothing comes, for longer than it takes to pass by itself.
  func sendWaitersAway() {
    guard let reason = standstill else { return }
    sendTopicReadersAway(reason)
    for (number, waiter) in state.readers.waiters.sorted(by: { $0.key < $1.key }) {
      guard let giveUp = waiter.giveUp else { continue }
      state.readers.waiters[number] = nil
      deliver { giveUp(reason) }
    }
  }

  private var standstill: EndUnconfirmed? {
    if let since = state.cluster.leaderlessSince, environment.now - since >= CatchUp.patience { return .noLeader }
    return state.readers.missing.map(behind)
  }

  private func behind(_ missing: UInt64) -> EndUnconfirmed { .behind(missing: missing, why: refusalCause) }
}

#if PLANTED_BUGS
import FoundationEssentials

/// A bug that a debug build can be given by its environment, to show that the check of linearizability finds it;
/// release builds lack it, as those of the core (PlantedBug.swift).
enum PlantedStaleReads {
  /// The end of the log is answered without asking the leader.
  static let isOn = ProcessInfo.processInfo.environment["PROGLOG_PLANTED_BUG"] == "staleReads"
}
#endif

/// Whether a node gets what its leader commits. How far the leader was it learns from the answers to reads; that the rest does not come
/// shows with time.
struct CatchUp: Hashable, Sendable {
  /// Without any progress: longer than an election, a slow disk's sync and a leader's pause before it tries again.
  static let patience = TimeAmount.seconds(15)
  /// Between questions to the leader, of a node that nobody reads from.
  static let interval = TimeAmount.seconds(5)

  /// What the leader had committed.
  private var wanted = LogIndex(0)
  private var readable = LogIndex(0)
  private var movedAt: NIODeadline?
  private var askedAt: NIODeadline?

  mutating func leaderHad(_ index: LogIndex) { wanted = max(wanted, index) }

  /// - Returns: how many entries are missing, when none has come for too long.
  mutating func stalledEntries(readable now: LogIndex, at time: NIODeadline) -> UInt64? {
    if now != readable || now >= wanted || movedAt == nil {
      readable = now
      movedAt = time
    }
    guard now < wanted, let movedAt, time - movedAt >= Self.patience else { return nil }
    return wanted.rawValue - now.rawValue
  }

  /// Whether to ask the leader again.
  mutating func isQuestionDue(at time: NIODeadline) -> Bool {
    if let askedAt, time - askedAt < Self.interval { return false }
    askedAt = time
    return true
  }
}
