import DequeModule
import LogFormat
import Logging
import NIOCore
import PlantedFaults
import Raft
import ReplicaInterface
import ReplicatedState

/// Readers that wait for a record or for the leader to confirm the end of the log (ReadIndex), and whether this node receives the
/// entries that they wait for. Confined to the replica's event loop.
///
/// Where a method takes a `cause`, that is why this node's disk accepts nothing; nil if it does.
final class Readers {
  typealias EndCompletion = (Result<Void, EndUnconfirmed>) -> Void

  private enum Condition {
    case record(Offset, Isolation)
    case change(from: PartitionBounds?)
    case cancelled

    func isMet(by offsets: PartitionBounds) -> Bool {
      switch self {
      case .record(let offset, let isolation): offset < offsets.end(for: isolation)
      case .change(let earlier): offsets != earlier
      case .cancelled: false
      }
    }
  }

  private struct Waiter {
    var number: UInt64
    var condition: Condition
    var action: () -> Void
    var giveUp: ((EndUnconfirmed) -> Void)?
  }

  private struct ConfirmedRead {
    var index: LogIndex
    var since: NIODeadline
    var completion: EndCompletion
  }

  /// How long a read waits for entries that the leader has: many times what a follower is behind, and less than callers wait.
  private static let readTimeout = TimeAmount.seconds(5)
  /// A follower that is further behind sends consumers away. A burst of writes leaves a sound one a second or two behind.
  private static let maximumLag = TimeAmount.seconds(3)

  private let views: StateViews
  private let deliveries: Deliveries
  private let environment: any NodeEnvironment
  private let logger: Logger

  /// Each partition's, oldest first. An empty queue stays until topics change, which saves an allocation for each wait.
  private var waiters: [PartitionNumber: Deque<Waiter>] = [:]
  private var waiterCount = 0
  /// Cancelled waiters that are still in their queues. ``waiterCount`` leaves them out.
  private var cancelledCount = 0
  private var lastWaiter: UInt64 = 0
  /// Reads that the core has not answered.
  private var asked: [RequestID: (time: NIODeadline, completion: EndCompletion)] = [:]
  /// Reads that wait until this node has what the leader had, in the order of the indexes.
  private var confirmed: Deque<ConfirmedRead> = []
  private var catchUp = CatchUp()
  /// When the first read was asked after the last one that a quorum confirmed; nil: none was.
  private(set) var unconfirmedSince: NIODeadline?
  /// Entries that the leader has committed and this node does not get.
  private(set) var missing: UInt64?
  /// The error for readers that would wait for a disk that has stalled.
  private var stall: EndUnconfirmed?
  /// The error for readers that would wait for entries that come too slowly.
  private var lag: EndUnconfirmed?
  private var isSendingAway = false
  var lease = ReadLease()
  var confirmations = ConfirmationQueue<(EndUnconfirmed?) -> Void>(capacity: Raft.Settings().maximumPendingReads)
  var reportedFreshness = Freshness.starting
  /// A copy of the core's answer after each step.
  var hasDiverged = false
  /// Whether this node has been ready with all merged files since it started, or since a snapshot replaced its log.
  var hasHadFiles = false
  /// Whether this process has seen its node among the members.
  var wasMember = false
  /// The question to the leader that will renew the lease; its value is nil if it has.
  var leaseRenewal: EventLoopFuture<EndUnconfirmed?>?

  init(views: StateViews, deliveries: Deliveries, environment: any NodeEnvironment, logger: Logger) {
    self.views = views
    self.deliveries = deliveries
    self.environment = environment
    self.logger = logger
  }

  // MARK: Waiting for records

  var hasWaiters: Bool { waiterCount > 0 }

  func wait(
    for offset: Offset, in partition: PartitionNumber, _ isolation: Isolation,
    orElse giveUp: ((EndUnconfirmed) -> Void)?, _ action: @escaping () -> Void
  ) -> ReadWaiter {
    lastWaiter += 1
    let number = lastWaiter
    if views.extent(of: partition, isolation).map({ offset < $0.end }) ?? (views.committed.topics != nil) {
      action()
    } else {
      add(Waiter(number: number, condition: .record(offset, isolation), action: action, giveUp: giveUp), to: partition)
    }
    return ReadWaiter(number: number)
  }

  func waitForChange(of partition: PartitionNumber, _ action: @escaping (EndUnconfirmed?) -> Void) -> ReadWaiter {
    lastWaiter += 1
    let condition = Condition.change(from: views.offsets(of: partition))
    add(Waiter(number: lastWaiter, condition: condition, action: { action(nil) }, giveUp: action), to: partition)
    return ReadWaiter(number: lastWaiter)
  }

  private func add(_ waiter: Waiter, to partition: PartitionNumber) {
    waiters[partition, default: []].append(waiter)
    waiterCount += 1
    if stall != nil || lag != nil, waiter.giveUp != nil { sendWaitersAwayLater() }
  }

  func cancel(_ waiter: ReadWaiter, in partition: PartitionNumber) {
    guard let row = waiters.index(forKey: partition), let index = Self.index(of: waiter, in: waiters.values[row]) else {
      return
    }
    if case .cancelled = waiters.values[row][index].condition { return }
    waiterCount -= 1
    guard index > 0, index < waiters.values[row].count - 1 else {
      waiters.values[row].remove(at: index)
      return
    }
    // Removing from the middle moves the others, and one Fetch may cancel thousands. So they are removed together.
    waiters.values[row][index] = Waiter(number: waiter.number, condition: .cancelled, action: {})
    cancelledCount += 1
    guard cancelledCount > waiterCount + waiters.count else { return }
    for row in Array(waiters.indices) { removeWaiters(at: row) { _ in false } }
  }

  /// A binary search, because thousands of consumers may wait for one partition.
  private static func index(of waiter: ReadWaiter, in queue: Deque<Waiter>) -> Int? {
    let index = queue.sortedIndex { $0.number < waiter.number }
    return index < queue.count && queue[index].number == waiter.number ? index : nil
  }

  /// More entries can be read.
  func logAdvanced() {
    if waiterCount > 0 { wakeWaiters(of: .log) }
    let last = views.end.lastIndex
    while let first = confirmed.first, first.index <= last {
      confirmed.removeFirst()
      deliveries.add { first.completion(.success(())) }
    }
    if confirmed.isEmpty { lag = nil }
  }

  func topicsAdvanced(_ visibleChange: ReadableTopics.VisibleChange) {
    if case .topics = visibleChange { waiters = waiters.filter { !$0.value.isEmpty } }
    guard waiterCount > 0 else { return }
    switch visibleChange {
    case .none: break
    case .records(let partitions): for partition in partitions { wakeWaiters(of: partition) }
    case .topics: for partition in waiters.keys.sorted() { wakeWaiters(of: partition) }
    }
  }

  /// A snapshot has replaced the log, so any partition may have changed without an entry.
  func logReplaced() {
    for partition in waiters.keys.sorted() {
      guard let row = waiters.index(forKey: partition) else { continue }
      removeWaiters(at: row) { waiter in
        guard case .change = waiter.condition else { return false }
        deliveries.add(waiter.action)
        return true
      }
    }
  }

  /// Wakes those whose condition is met, or whose partition is gone.
  private func wakeWaiters(of partition: PartitionNumber) {
    guard let row = waiters.index(forKey: partition), !waiters.values[row].isEmpty else { return }
    let offsets = views.offsets(of: partition)
    removeWaiters(at: row) { waiter in
      if let offsets, !waiter.condition.isMet(by: offsets) { return false }
      deliveries.add(waiter.action)
      return true
    }
  }

  /// - Parameter isAnswered: is called once for each waiter, oldest first.
  private func removeWaiters(
    at row: [PartitionNumber: Deque<Waiter>].Index, where isAnswered: (Waiter) -> Bool
  ) {
    var queue: Deque<Waiter> = []
    swap(&queue, &waiters.values[row])
    for _ in 0..<queue.count {
      let waiter = queue.removeFirst()
      if case .cancelled = waiter.condition {
        cancelledCount -= 1
      } else if isAnswered(waiter) {
        waiterCount -= 1
      } else {
        queue.append(waiter)
      }
    }
    waiters.values[row] = queue
  }

  // MARK: Confirming the end

  /// The core is about to be asked for the leader's commit index.
  func willAsk(_ request: RequestID, _ completion: @escaping EndCompletion) {
    asked[request] = (environment.now, completion)
    if unconfirmedSince == nil { unconfirmedSince = environment.now }
  }

  func answered(_ request: RequestID, _ result: Result<LogIndex, ReadRefusal>, cause: String?) {
    if case .success(let index) = result {
      catchUp.leaderHad(index)
      unconfirmedSince = nil
    }
    // The node is in touch with its leader, and can send clients there.
    if result == .failure(.diskStalled) { unconfirmedSince = nil }
    guard let (time, completion) = asked.removeValue(forKey: request) else { return }
    switch result {
    case .success(let index) where index <= views.end.lastIndex: deliveries.add { completion(.success(())) }
    case .success(let index):
      lease.leaderHad(index, asked: time)
      if let failure = wait(forEntry: index, cause: cause, completion) {
        deliveries.add { completion(.failure(failure)) }
      }
    case .failure(.notLeader): deliveries.add { completion(.failure(.noLeader)) }
    case .failure(.diskStalled): deliveries.add { [stall] in completion(.failure(stall ?? .noLeader)) }
    case .failure(.overloaded): deliveries.add { completion(.failure(.overloaded)) }
    }
  }

  /// Keeps `completion` until an entry that is committed can be read here.
  ///
  /// - Returns: why waiting is known to come to nothing. `completion` is then not kept.
  func wait(forEntry index: LogIndex, cause: String?, _ completion: @escaping EndCompletion) -> EndUnconfirmed? {
    if let stall { return stall }
    if let missing { return .behind(missing: missing, why: cause) }
    // Later answers are seldom for lower indexes.
    let position = confirmed.lastIndex { $0.index <= index }.map { $0 + 1 } ?? 0
    confirmed.insert(ConfirmedRead(index: index, since: environment.now, completion: completion), at: position)
    return nil
  }

  /// Fails every read that waits for entries of the leader.
  func failConfirmedReads(cause: String?) { failConfirmedReads(cause: cause) { _ in true } }

  func timeOutConfirmedReads(cause: String?) {
    let now = environment.now
    failConfirmedReads(cause: cause) { now - $0.since >= Self.readTimeout }
  }

  private func failConfirmedReads(cause: String?, where hasFailed: (ConfirmedRead) -> Bool) {
    let last = views.end.lastIndex.rawValue
    for read in confirmed where hasFailed(read) {
      let missing = max(read.index.rawValue, last) - last
      deliveries.add { read.completion(.failure(.behind(missing: missing, why: cause))) }
    }
    confirmed.removeAll(where: hasFailed)
  }

  /// Takes out all reads that wait for a confirmation or for its entries.
  func takeReads() -> [EndCompletion] {
    defer { (asked, confirmed) = ([:], []) }
    return asked.sorted { $0.key.number < $1.key.number }.map(\.value.completion) + confirmed.map(\.completion)
  }

  // MARK: Catching up

  /// For a leader: what it lacks of another leader's entries was never committed, or belongs to a cluster that was given up.
  func forgetLeadersEnd() { catchUp = CatchUp() }

  /// Notes whether the leader's entries have stopped coming, and logs when that changes.
  ///
  /// - Returns: whether ``missing`` has changed.
  func checkForStall(cause: String?) -> Bool {
    let before = missing
    missing = catchUp.stalledEntries(readable: views.end.lastIndex, at: environment.now)
    if let missing, before == nil {
      logger.warning(
        "this node does not receive the leader's entries: it is not ready",
        metadata: ["missing": "\(missing)", "why": "\(cause ?? "unknown; see the leader's log")"])
    } else if missing == nil, before != nil {
      logger.notice("this node receives the leader's entries again")
    }
    return missing != before
  }

  /// Whether ``checkForLag(isLeader:cause:)`` needs to know how far the leader is now.
  var watchesLag: Bool { hasWaiters || !confirmed.isEmpty }

  /// Sends consumers to another node while this one still lacks entries that the leader had ``maximumLag`` ago. Only those that wait
  /// for records go: one that reads a backlog loses nothing here.
  func checkForLag(isLeader: Bool, cause: String?) {
    let now = environment.now
    guard !isLeader, let newest = confirmed.last, confirmed.contains(where: { now - $0.since >= Self.maximumLag }),
      !PlantedNodeFault.laggingFollowerKeepsConsumers.isPlanted
    else { return lag = nil }
    let missing = newest.index.rawValue - min(newest.index, views.end.lastIndex).rawValue
    if lag == nil, hasWaiters {
      logger.notice(
        "this node is seconds behind the leader, and sends its consumers to other members",
        metadata: ["missing": "\(missing)", "why": "\(cause ?? "unknown; check its network link and its disk")"])
    }
    let reason = EndUnconfirmed.behind(missing: missing, why: cause)
    lag = reason
    sendWaitersAway(because: reason)
  }

  /// Sends consumers to another node when nothing has come to this one for longer than such a pause takes to end by itself.
  func sendWaitersAwayIfStalled(leaderlessSince: NIODeadline?, cause: String?) {
    let isLeaderless = leaderlessSince.map { environment.now - $0 >= CatchUp.timeout } ?? false
    guard let reason = isLeaderless ? EndUnconfirmed.noLeader : missing.map({ .behind(missing: $0, why: cause) }) else {
      return
    }
    sendWaitersAway(because: reason)
  }

  /// - Parameter cause: nil: readers may wait again.
  func setStall(_ cause: String?) {
    // The write that has stalled is all that is known to be missing.
    stall = cause.map { .behind(missing: missing ?? 1, why: $0) }
    guard let stall else { return }
    failConfirmedReads(cause: cause)
    sendWaitersAway(because: stall)
  }

  /// The caller has to get its ``ReadWaiter`` first.
  private func sendWaitersAwayLater() {
    guard !exchange(&isSendingAway, with: true) else { return }
    environment.eventLoop.assumeIsolated().execute { [self] in
      isSendingAway = false
      if let reason = stall ?? lag { sendWaitersAway(because: reason) }
      deliveries.run()
    }
  }

  func sendWaitersAway(because reason: EndUnconfirmed) {
    for partition in waiters.keys.sorted() {
      guard let row = waiters.index(forKey: partition) else { continue }
      removeWaiters(at: row) { waiter in
        guard let giveUp = waiter.giveUp else { return false }
        deliveries.add { giveUp(reason) }
        return true
      }
    }
  }
}
