package import LogFormat

/// The transactional producers, their open transactions, and recent aborts.
///
/// It follows from the entries of the log alone, so a new leader carries on with transactions that are open. The markers of all partitions share
/// one entry: a transaction is open or it has ended, and there is no prepared state in between.
package struct TransactionTable: Hashable, Sendable {
  package typealias Offsets = [PartitionNumber: CommittedOffset]

  package enum Phase: UInt8, Sendable, CaseIterable {
    /// This epoch has had no transaction.
    case empty
    case open
    case committed
    case aborted
  }

  /// The state of one transactional ID.
  package struct Session: Hashable, Sendable {
    package var name: String
    package var producer: ProducerEpoch
    /// The instance that may still claim ``producer``, because it asked for it and the answer may be lost.
    var previous: ProducerEpoch?
    package var timeoutMilliseconds: Int32
    package var phase = Phase.empty
    /// When the phase began, by the leaders' clocks.
    package var since: Timestamp
    /// Where the open transaction may write.
    package var partitions: Set<PartitionNumber> = []
    /// The offsets that the open transaction commits for consumer groups, by group name.
    package var offsets: [String: Offsets] = [:]
  }

  /// Aborts that are remembered, in all partitions: 384 KiB. Readers find older ones by their markers (``AbortSearch``).
  static let maximumAborts = 16_384

  /// Its keys are equal if Unicode says so, as in every release that applies the same entries. Requests use ``session(named:)``.
  package private(set) var sessions = PagedDictionary<String, Session>()
  private var names = PagedDictionary<Int64, String>()
  /// The names of those with an open transaction. They are few, so frequent questions need not look at all.
  private var openNames: Set<String> = []
  /// The names of the others, by ``Session/since``.
  private var idleNames = Ranking<Timestamp, String>()
  /// The names of those whose open transaction has offsets of a group, by the group's name.
  private var namesByGroup: [String: Set<String>] = [:]
  /// The encoded size of the sessions.
  package private(set) var byteCount = 0
  /// For ``byteCount``: see ``StateLimits``.
  package internal(set) var limit = StateLimits.version2.transactionBytes
  /// The first offset of each open transaction that has written to a partition, by producer.
  var firstOffsets: [PartitionNumber: [Int64: Offset]] = [:]
  var aborts: [PartitionNumber: Aborts] = [:]
  var abortCount = 0

  package init() {}

  // MARK: Reading

  /// Compares the name by its bytes, as rights do.
  package func session(named name: String) -> Session? {
    sessions[name].flatMap { ExactText($0.name) == ExactText(name) ? $0 : nil }
  }

  /// How an open transaction that has offsets of the group spells its name.
  package func pendingSpelling(ofGroup name: String) -> String? {
    namesByGroup[name]?.first.flatMap { sessions[$0] }?.offsets.keys.first { $0 == name }
  }

  /// Kafka's last stable offset: every transaction with records before it has ended.
  package func stableEnd(of partition: TopicPartition) -> Offset {
    max(partition.startOffset, firstOffsets[partition.number]?.values.min() ?? partition.nextOffset)
  }

  package func aborts(in partition: PartitionNumber) -> Aborts { aborts[partition] ?? Aborts() }

  /// nil: the producer has no open transaction that wrote there.
  package func firstOffset(of producer: Int64, in partition: PartitionNumber) -> Offset? {
    firstOffsets[partition]?[producer]
  }

  /// The partitions in which an open transaction is about to move the group's offset.
  package func pendingOffsets(of group: String) -> Set<PartitionNumber> {
    Set(pendingCommits(of: group).flatMap(\.keys))
  }

  package var groupsWithPendingOffsets: some Sequence<String> { namesByGroup.keys }

  /// Returns the group's offsets in each open transaction that has some.
  func pendingCommits(of group: String) -> [Offsets] {
    namesByGroup[group]?.compactMap { sessions[$0]?.offsets[group] } ?? []
  }

  var openSessions: [Session] { openNames.compactMap { sessions[$0] } }

  /// Returns the names without an open transaction whose ``Session/age(at:)`` exceeds `age`, the earliest first.
  func idle(longerThan age: Duration, at now: Timestamp) -> some Sequence<Ranking<Timestamp, String>.Entry> {
    idleNames.entries(outside: now.advanced(by: .zero - age)...now.advanced(by: age))
  }

  package func session(of producer: Int64) -> Session? { names[producer].flatMap { sessions[$0] } }

  // MARK: Entries

  /// - Returns: what becomes of consumer groups, if this commits a transaction.
  mutating func apply(_ change: TransactionChange, at time: Timestamp) -> GroupChanges? {
    switch change {
    case .none: break
    case .start(let name, let producer, let previous, let timeout):
      store(Session(name: name, producer: producer, previous: previous, timeoutMilliseconds: timeout, since: time))
    case .add(let name, let partitions, let offsets):
      if let session = sessions[name] { store(session.adding(partitions, offsets, at: time)) }
    case .end(let marker): return end(marker, at: time)
    case .forget(let name): remove(name)
    case .advance(let name, let producer, let previous, let committed):
      guard var session = sessions[name], session.phase != .open else { break }
      (session.producer, session.previous) = (producer, previous)
      (session.phase, session.since) = (committed ? .committed : .aborted, time)
      store(session)
    }
    return nil
  }

  /// A transactional batch or a marker is in the log.
  ///
  /// - Returns: what becomes of consumer groups, if this commits a transaction.
  mutating func apply(_ batch: TopicBatch, to partition: PartitionNumber, at time: Timestamp) -> GroupChanges? {
    guard let marker = batch.marker else {
      if let id = batch.producer?.id, firstOffset(of: id, in: partition) == nil,
        session(of: id)?.partitions.contains(partition) == true
      {
        firstOffsets[partition, default: [:]][id] = batch.baseOffset
      }
      return nil
    }
    if let first = firstOffsets[partition]?.removeValue(forKey: marker.producer.id) {
      if firstOffsets[partition]?.isEmpty == true { firstOffsets[partition] = nil }
      if !marker.commits { remember(first..<batch.nextOffset, of: marker.producer.id, in: partition) }
    }
    return end(marker, at: time)
  }

  /// The first marker of an entry ends the transaction; the others find it ended.
  private mutating func end(_ marker: TransactionMarker, at time: Timestamp) -> GroupChanges? {
    guard var session = session(of: marker.producer.id), session.phase == .open else { return nil }
    let changes = marker.commits ? session.groupChanges : nil
    if marker.producer != session.producer {
      (session.previous, session.producer) = (session.producer, marker.producer)
    }
    (session.phase, session.since) = (marker.commits ? .committed : .aborted, time)
    (session.partitions, session.offsets) = ([], [:])
    store(session)
    return changes
  }

  private mutating func remember(_ aborted: Range<Offset>, of producer: Int64, in partition: PartitionNumber) {
    if abortCount == Self.maximumAborts {
      aborts = aborts.mapValues(\.forgotten)
      abortCount = 0
    }
    aborts[partition, default: Aborts()].ranges[producer, default: []].append(aborted)
    abortCount += 1
  }

  /// Forgets partitions that `table` no longer has. Call it after the deletion of a topic.
  mutating func removeDeleted(from table: TopicTable) {
    firstOffsets = firstOffsets.filter { table.contains($0.key) }
    aborts = aborts.filter { table.contains($0.key) }
    abortCount = aborts.values.reduce(0) { $0 + $1.count }
    for var session in openSessions {
      session.partitions = session.partitions.filter(table.contains)
      session.offsets = session.offsets.mapValues { $0.filter { table.contains($0.key) } }
      store(session)
    }
  }

  mutating func store(_ session: Session) {
    remove(session.name)
    sessions[session.name] = session
    names[session.producer.id] = session.name
    byteCount += session.encodedBytes
    guard session.phase == .open else { return idleNames.insert(session.name, at: session.since) }
    openNames.insert(session.name)
    for group in session.offsets.keys { namesByGroup[group, default: []].insert(session.name) }
  }

  private mutating func remove(_ name: String) {
    guard let session = sessions.removeValue(forKey: name) else { return }
    names[session.producer.id] = nil
    byteCount -= session.encodedBytes
    guard session.phase == .open else { return idleNames.remove(name, at: session.since) }
    openNames.remove(name)
    for group in session.offsets.keys {
      namesByGroup[group]?.remove(name)
      if namesByGroup[group]?.isEmpty == true { namesByGroup[group] = nil }
    }
  }
}

extension TransactionTable.Session {
  /// With a transaction that is open and includes these, too.
  func adding(
    _ partitions: Set<PartitionNumber>, _ offsets: [String: TransactionTable.Offsets], at time: Timestamp
  ) -> Self {
    var session = self
    if phase != .open { (session.phase, session.since, session.previous) = (.open, time, nil) }
    session.partitions.formUnion(partitions)
    session.offsets.merge(offsets) { $0.merging($1) { $1 } }
    return session
  }

  var groupChanges: GroupChanges { GroupChanges(offsets.sorted { $0.key < $1.key }.map { ($0, .offsets($1)) }) }
}

/// A change of a transactional ID, as an entry of the log has it.
package enum TransactionChange: Hashable, Sendable {
  /// Changes nothing. Once it is committed, so is everything that a leader based an answer on.
  case none
  case start(name: String, ProducerEpoch, previous: ProducerEpoch?, timeoutMilliseconds: Int32)
  /// Opens a transaction if none is open.
  case add(name: String, partitions: Set<PartitionNumber>, offsets: [String: TransactionTable.Offsets])
  /// Ends a transaction that has no partition to write a marker to.
  case end(TransactionMarker)
  case forget(name: String)
  /// Gives a producer without an open transaction its next epoch or ID, and notes how its last one ended. Cluster version 3.
  case advance(name: String, ProducerEpoch, previous: ProducerEpoch, committed: Bool)
}
