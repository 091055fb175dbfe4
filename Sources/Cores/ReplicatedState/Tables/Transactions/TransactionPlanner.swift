package import LogFormat

/// A request that a producer makes under its transactional ID.
package enum TransactionRequest: Hashable, Sendable {
  /// Begins an epoch, which aborts what is open and fences earlier instances.
  ///
  /// - Parameters:
  ///   - current: nil for a new instance.
  ///   - unusedID: for a name that needs one.
  case start(current: ProducerEpoch?, timeoutMilliseconds: Int32, unusedID: Int64)
  /// Opens a transaction if none is open, and lets it write to these partitions.
  case add(ProducerEpoch, Set<PartitionNumber>)
  /// Moves a group's offsets when the open transaction commits.
  case move(ProducerEpoch, group: String, TransactionTable.Offsets)
  case end(ProducerEpoch, commits: Bool)
  /// As `move`, and opens a transaction if none is open. This and `endAndAdvance` are version 2 of Kafka's transactions (KIP-890).
  case openAndMove(ProducerEpoch, group: String, TransactionTable.Offsets)
  /// As `end`, and begins the next epoch. So a delayed request of one transaction cannot act on the next.
  ///
  /// - Parameter unusedID: for a producer that has run out of epochs.
  case endAndAdvance(ProducerEpoch, commits: Bool, unusedID: Int64)
  /// The leader's own request, for a name in ``TransactionTable/overdue(at:)``.
  case expire
  /// An administrator's request: ends the transaction as its timeout would, if it includes the partition.
  case abort(ProducerEpoch, in: PartitionNumber)
}

package enum TransactionRefusal: Error, Hashable, Sendable, CustomStringConvertible {
  case unknownProducer
  case fenced
  case notOpen
  /// The producer can go on once it has aborted, too.
  case timedOut
  case timeout(Int32)
  case tooLarge
  case full
  /// The table has an ID that Unicode takes for the same text, and cannot hold both.
  case spelledOtherwise

  package var description: String {
    switch self {
    case .unknownProducer:
      "the transactional ID has expired or belongs to another producer; initialize transactions again"
    case .fenced: "another producer has taken over this transactional ID, or the transaction timed out"
    case .notOpen: "the producer has no open transaction that includes this"
    case .timedOut: "the transaction was aborted, most likely for its timeout: abort it, and begin the next one"
    case .timeout(let milliseconds):
      "transaction.timeout.ms is \(milliseconds); use 1 to \(TransactionPlanner.timeouts.upperBound)"
    case .tooLarge: "the transaction has more partitions or offsets than one entry of the log can hold; split it"
    case .full:
      "the limit on transactional IDs or group offsets is reached; use fewer, delete unused groups, end a hold, or see "
        + "'logctl cluster limits'"
    case .spelledOtherwise:
      "another transactional ID differs from this one only in its Unicode normalization: use that spelling, or another ID"
    }
  }
}

/// The transaction coordinator, as a value: turns a request into the entries that a leader appends. The answer is due when they are committed.
package struct TransactionPlanner {
  package typealias Plan = (entries: [RecordBatch], answer: Result<ProducerEpoch, TransactionRefusal>)
  private typealias Session = TransactionTable.Session
  private typealias Steps = (entries: [RecordBatch], producer: ProducerEpoch)

  /// In milliseconds. Flink's default is one hour, which Kafka allows only when it is reconfigured.
  package static let timeouts: ClosedRange<Int32> = 1...3_600_000
  /// Kafka's `transactional.id.expiration.ms`.
  fileprivate static let retention = Duration.seconds(7 * 24 * 3600)
  /// The size of a marker in an entry, in bytes: its one record has 17.
  private static let markerBytes = RecordBatch.topicOverheadBytes + 17
  /// Open transactions may exceed the table's limit by this share of it, so that new IDs cannot take their space.
  private static let reserveShare = 16

  private let state: DerivedState
  private let now: Timestamp
  private let maximumEntryBytes: Int
  /// During a hold, no idle ID makes room for another.
  package var isHeld: () -> Bool = { false }

  /// - Parameter state: of all that the leader's log has, committed or not.
  package init(_ state: DerivedState, now: Timestamp, maximumEntryBytes: Int) {
    self.state = state
    self.now = now
    self.maximumEntryBytes = maximumEntryBytes
  }

  /// There is always an entry. Producers take refusals as final, so none may come from a leader that was deposed without knowing it.
  package func plan(_ request: TransactionRequest, of name: String) -> Plan {
    do throws(TransactionRefusal) {
      let (entries, producer) = try steps(request, name)
      return (entries.isEmpty ? [entry(.none)] : entries, .success(producer))
    } catch { return ([entry(.none)], .failure(error)) }
  }

  private func steps(_ request: TransactionRequest, _ name: String) throws(TransactionRefusal) -> Steps {
    let table = state.transactions
    switch request {
    case .start(let current, let timeout, let unusedID): return try start(name, current, timeout, unusedID)
    case .add(let producer, let partitions):
      return (try add(partitions.filter(state.topics.isLive), [:], to: table.session(name, of: producer)), producer)
    case .move(let producer, let group, let offsets):
      let session = try table.session(name, of: producer)
      guard session.phase == .open else { throw .notOpen }
      return (try add([], [group: offsets.filter { state.topics.contains($0.key) }], to: session), producer)
    case .end(let producer, let commits):
      let session = try table.session(name, of: producer)
      if session.phase == (commits ? .committed : .aborted) { return ([], producer) }
      guard session.phase == .open else { throw .notOpen }
      guard !commits || state.groups.hasSpace(for: session.groupChanges) else { throw .full }
      return ([end(session, TransactionMarker(producer: producer, commits: commits))], producer)
    case .openAndMove(let producer, let group, let offsets):
      if table.session(named: name)?.outcome(for: producer) == .aborted { throw .timedOut }
      let session = try table.session(name, of: producer)
      return (try add([], [group: offsets.filter { state.topics.contains($0.key) }], to: session), producer)
    case .endAndAdvance(let producer, let commits, let unusedID):
      let (entries, next) = try endAndAdvance(name, producer, commits)
      guard next.epoch == .max else { return (entries, next) }
      let renumbered = ProducerEpoch(id: unusedID, epoch: 0)
      return (entries + [entry(.advance(name: name, renumbered, previous: producer, committed: commits))], renumbered)
    case .expire:
      guard let session = table.sessions[name], session.isOverdue(at: now) else { throw .notOpen }
      return ([session.phase == .open ? fence(session) : entry(.forget(name: name))], session.producer)
    case .abort(let producer, let partition):
      // A retry, or the next partition of the same request.
      if table.sessions[name]?.outcome(for: producer) == .aborted { return ([], producer) }
      let session = try table.session(name, of: producer)
      guard session.partitions.contains(partition) else { throw .notOpen }
      return ([fence(session)], producer)
    }
  }

  private func endAndAdvance(
    _ name: String, _ producer: ProducerEpoch, _ commits: Bool
  ) throws(TransactionRefusal) -> Steps {
    // A retry, or the abort by which a producer recovers from a timeout.
    if let session = state.transactions.session(named: name), let outcome = session.outcome(for: producer) {
      guard commits == (outcome == .committed) else { throw commits ? .timedOut : .notOpen }
      return ([], session.producer)
    }
    let session = try state.transactions.session(name, of: producer)
    let next = ProducerEpoch(id: producer.id, epoch: producer.epoch + 1)
    guard session.phase == .open else {
      // A producer does not know whether its requests have opened a transaction, and they may still be on their way.
      guard !commits else { throw .notOpen }
      return ([entry(.advance(name: name, next, previous: producer, committed: false))], next)
    }
    guard !commits || state.groups.hasSpace(for: session.groupChanges) else { throw .full }
    return ([end(session, TransactionMarker(producer: next, commits: commits))], next)
  }

  private func start(
    _ name: String, _ current: ProducerEpoch?, _ timeout: Int32, _ unusedID: Int64
  ) throws(TransactionRefusal) -> Steps {
    guard Self.timeouts ~= timeout else { throw .timeout(timeout) }
    var producer = ProducerEpoch(id: unusedID, epoch: 0)
    var entries: [RecordBatch] = []
    if let session = state.transactions.sessions[name] {
      guard ExactText(session.name) == ExactText(name) else { throw .spelledOtherwise }
      guard current == nil || current == session.producer || current == session.previous else { throw .fenced }
      if let current, current == session.previous, session.phase == .empty { return ([], session.producer) }
      if session.phase == .open { entries.append(fence(session)) }
      // The last epoch is kept for fencing the one before it.
      if session.producer.epoch < .max - 1 {
        producer = ProducerEpoch(id: session.producer.id, epoch: session.producer.epoch + 1)
      }
    } else {
      let session = Session(name: name, producer: producer, timeoutMilliseconds: timeout, since: now)
      entries = try freeCapacity(for: session.encodedBytes, within: capacity.forNewIDs, sparing: name)
    }
    return (entries + [entry(.start(name: name, producer, previous: current, timeoutMilliseconds: timeout))], producer)
  }

  private func add(
    _ partitions: Set<PartitionNumber>, _ offsets: [String: TransactionTable.Offsets], to session: Session
  ) throws(TransactionRefusal) -> [RecordBatch] {
    let grown = session.adding(partitions, offsets, at: now)
    let change = entry(.add(name: session.name, partitions: partitions, offsets: offsets))
    let endBytes = BatchLayout.topicsPayload + grown.partitions.count * Self.markerBytes
    guard max(change.byteCount, endBytes) <= maximumEntryBytes else { throw .tooLarge }
    let growth = grown.encodedBytes - session.encodedBytes
    return try freeCapacity(for: growth, within: capacity.forTransactions, sparing: session.name) + [change]
  }

  /// In bytes. No member reads a table that is larger than the largest limit.
  private var capacity: (forNewIDs: Int, forTransactions: Int) {
    let reserve = state.transactions.limit / Self.reserveShare
    let whole = min(state.transactions.limit + reserve, StateLimits.largest.transactionBytes)
    return (whole - reserve, whole)
  }

  /// Some programs use a new name for each transaction. The longest idle ones go early, but none whose producer may still be retrying.
  /// A request evicts no more than it adds, also if the limit was lowered.
  private func freeCapacity(
    for bytes: Int, within limit: Int, sparing name: String
  ) throws(TransactionRefusal) -> [RecordBatch] {
    var missing = min(bytes, state.transactions.byteCount + bytes - limit)
    guard missing > 0 else { return [] }
    guard !isHeld() else { throw .full }
    var entries: [RecordBatch] = []
    for idle in state.transactions.idle(longerThan: TopicProducers.protection, at: now) where idle.key != name {
      guard let session = state.transactions.sessions[idle.key] else { continue }
      entries.append(entry(.forget(name: session.name)))
      missing -= session.encodedBytes
      if missing <= 0 { return entries }
    }
    throw .full
  }

  /// Aborts and raises the epoch in one entry. Otherwise the producer could go on unaware, and commit the second half of its transaction.
  private func fence(_ session: Session) -> RecordBatch {
    let next = ProducerEpoch(id: session.producer.id, epoch: session.producer.epoch + 1)
    return end(session, TransactionMarker(producer: next, commits: false))
  }

  private func end(_ session: Session, _ marker: TransactionMarker) -> RecordBatch {
    let partitions = session.partitions.sorted().compactMap(state.topics.partition)
    guard !partitions.isEmpty else { return entry(.end(marker)) }
    let batch = TopicBatch(marker, timestamp: now)
    return RecordBatch(topics: partitions.map { ($0.number, batch) }, baseOffsets: partitions.map(\.nextOffset))
  }

  private func entry(_ change: TransactionChange) -> RecordBatch { .transactionChange(change, timestamp: now) }
}

extension TransactionTable {
  /// Why a batch may not be appended under that transactional ID; nil if it may.
  package func refusal(
    of producer: TopicProducer, named name: String, in partition: PartitionNumber
  ) -> TransactionRefusal? {
    do throws(TransactionRefusal) {
      let session = try session(name, of: ProducerEpoch(id: producer.id, epoch: producer.epoch))
      return session.partitions.contains(partition) ? nil : .notOpen
    } catch { return error }
  }

  /// Names whose transaction has timed out.
  package func overdue(at now: Timestamp) -> [String] { openSessions.filter { $0.isOverdue(at: now) }.map(\.name) }

  /// Returns the expiries of the transactional IDs that nobody has used for their retention, the earliest first.
  package func expiries(by ages: Ages, atMost count: Int = .max) -> [Deletion] {
    let limit = TransactionPlanner.retention
    var expiries: [Deletion] = []
    for idle in idle(longerThan: limit, at: ages.now) {
      guard expiries.count < count else { break }
      let unused = ages.runningAge(of: idle.rank)
      if unused > limit { expiries.append(Deletion(.transactionalID(idle.key), by: .disuse(unused, limit: limit))) }
    }
    return expiries
  }

  fileprivate func session(_ name: String, of producer: ProducerEpoch) throws(TransactionRefusal) -> Session {
    guard let session = session(named: name), session.producer.id == producer.id else { throw .unknownProducer }
    guard session.producer.epoch == producer.epoch, producer.epoch < .max else { throw .fenced }
    return session
  }
}

extension TransactionTable.Session {
  /// How the transaction ended whose end replaced that epoch; nil: it is not the one that was replaced last.
  fileprivate func outcome(for producer: ProducerEpoch) -> TransactionTable.Phase? {
    producer == previous && (phase == .committed || phase == .aborted) ? phase : nil
  }

  /// In either direction: a leader whose clock was a year ahead must not block consumers for a year.
  package func age(at now: Timestamp) -> Duration {
    Duration.microseconds(max(now, since).microseconds) - .microseconds(min(now, since).microseconds)
  }

  fileprivate func isOverdue(at now: Timestamp) -> Bool {
    age(at: now) > (phase == .open ? .milliseconds(timeoutMilliseconds) : TransactionPlanner.retention)
  }
}
