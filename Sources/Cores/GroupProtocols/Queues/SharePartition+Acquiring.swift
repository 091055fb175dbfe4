package import LogFormat
import NIOCore
import PlantedFaults
package import ReplicatedState

extension SharePartition {
  /// One partition can take a fifth of the standard table, so that a queue whose jobs all fail does not stop its team's others.
  package static let maximumUnfinished = 200_000
  /// With key order, the leader reads past so many records that wait behind their keys. Each takes about 100 bytes.
  private static let maximumBlocked = 100_000
  /// A backlog of few keys must not use up its team's share of the table.
  private static let maximumBlockedWhenScarce = 10_000
  /// The keys of so many records are examined in one step, which takes well under a millisecond.
  private static let examinedAtOnce = 512
  /// A record that is due by the leader's clock but not by a quorum's is checked this often. Each check is a write.
  private static let disputedTimeMilliseconds: Int64 = 60_000

  /// The bounds on records that were never delivered. Retries have none, because they must be able to free space.
  package struct Intake: Sendable {
    /// Later records are not committed, or are still delayed.
    package var end: Offset
    /// The number of records for which the team's share of the table has space.
    package var records: Int
    /// Whether most of the team's share is free.
    package var hasAmpleSpace = true
    /// The time that a quorum's clocks have reached, for ``RecordLayout/times``.
    package var time = Timestamp.distantPast

    package init(end: Offset, records: Int) { (self.end, self.records) = (end, records) }
  }

  /// A worker's request for records.
  package struct Demand: Sendable {
    package var worker: WorkerID
    package var maximumRecords: Int
    /// Whether the rest of the last batch may exceed `maximumRecords`: Kafka's `batch_optimized`.
    package var completesBatch: Bool
    /// The server's bound on the answer, which holds also within a batch.
    package var allowance = Int.max
    /// Whether the answer has records already, of any partition.
    var hasRecords = false

    package var isMet: Bool { maximumRecords <= 0 || allowance <= 0 }

    /// Bounds the answer by the queue's setting, and so that a burst is shared.
    package mutating func share(_ available: Int, among workers: Int, _ settings: GroupSettings) {
      allowance = min(settings.maximumRecords, workers > 1 ? max(1, (available + workers - 1) / workers) : .max)
    }

    package init(worker: WorkerID, maximumRecords: Int, completesBatch: Bool = false) {
      (self.worker, self.maximumRecords, self.completesBatch) = (worker, maximumRecords, completesBatch)
    }
  }

  private func newRecords(_ intake: Intake) -> UnfinishedRange? {
    guard next < intake.end, space(in: intake) > 0 else { return nil }
    return UnfinishedRange(next..<intake.end)
  }

  private func space(in intake: Intake) -> Int { min(intake.records, Self.maximumUnfinished - unfinishedCount) }

  /// Returns the records that the next worker gets, if they exist. The shell has to read from their first offset.
  package func nextToOffer(_ intake: Intake) -> UnfinishedRange? {
    guard lockedCount < settings.maximumLocks, !unknownKeys.holdsUpAllKeys, !settings.isPaused else { return nil }
    return ready.first ?? (settings.hasKeyOrder ? nil : newRecords(intake))
  }

  /// Locks records for a worker, the lowest offsets first, and finishes the holes between them.
  ///
  /// - Returns: the records in ascending order, with this delivery counted.
  package mutating func acquire(
    _ demand: inout Demand, from layout: RecordLayout, _ intake: Intake
  ) -> (acquired: [UnfinishedRange], transitions: [Transition]) {
    var (acquired, transitions) = ([UnfinishedRange](), [Transition]())
    var intake = intake
    // The count of deliveries of the suspects in the answer, if it has any.
    var suspected: UInt16?
    defer { if suspected != nil { demand.allowance = 0 } }
    while !demand.isMet, let offered = nextToOffer(intake), let (found, hasRecords) = layout.prefix(of: offered.offsets)
    {
      let isNew = found.lowerBound == next
      if !hasRecords, (isNew ? PlantedQueueFault.holeStopsQueue : .compactedStaysOnOffer).isPlanted { break }
      guard hasRecords else {
        transitions.append(finish(take(found, of: offered), as: .skipped))
        continue
      }
      let early = firstEarly(
        in: found.limited(to: demand.completesBatch ? demand.allowance : demand.maximumRecords), of: layout,
        at: intake.time)
      if let early, early.offset == found.lowerBound {
        if isNew { intake.records -= 1 }
        transitions.append(holdBack(take(Range(only: early.offset), of: offered), until: early.time, now: intake.time))
        continue
      }
      if let suspected {
        guard offered.state.deliveries == suspected else { break }
      } else if let size = sizeOfSuspectBatch(offered, in: layout) {
        guard !demand.hasRecords else { break }
        suspected = offered.state.deliveries
        demand.allowance = min(demand.allowance, size)
      }
      let wanted = demand.completesBatch && isNew ? Int.max : demand.maximumRecords
      let limit = min(wanted, demand.allowance, settings.maximumLocks - lockedCount, isNew ? space(in: intake) : .max)
      let offsets = take((found.lowerBound..<(early?.offset ?? found.upperBound)).limited(to: limit), of: offered)
        .offsets
      if isNew { intake.records -= offsets.length }
      demand.maximumRecords -= offsets.length
      demand.allowance -= offsets.length
      demand.hasRecords = true
      let state = UnfinishedRange.State(deliveries: offered.state.deliveries + 1)
      if let last = acquired.last, last.offsets.upperBound == offsets.lowerBound, last.state == state {
        acquired[acquired.count - 1].offsets = last.offsets.lowerBound..<offsets.upperBound
      } else {
        acquired.append(UnfinishedRange(offsets, state))
      }
      transitions += lock(UnfinishedRange(offsets, state), for: demand.worker)
    }
    return (acquired, transitions)
  }

  private mutating func take(_ offsets: Range<Offset>, of offered: UnfinishedRange) -> UnfinishedRange {
    if offsets.lowerBound == next { return takeNew(offsets) }
    ready.remove(offsets)
    return UnfinishedRange(offsets, offered.state)
  }

  private mutating func lock(_ range: UnfinishedRange, for worker: WorkerID) -> [Transition] {
    let lock = RecordLocks.Lock(
      worker: worker, offsets: range.offsets, deliveries: range.state.deliveries, deadline: .distantFuture)
    locks.insert(lock)
    return storing(lock, from: .delivery(lock))
  }

  /// A record that kills its workers must not take its neighbors to the dead letters. So as in Kafka, each failure from half the
  /// limit on halves a batch, and a last attempt goes alone.
  ///
  /// - Returns: nil if the records are not suspect yet.
  private mutating func sizeOfSuspectBatch(_ offered: UnfinishedRange, in layout: RecordLayout) -> Int? {
    let deliveries = Int(offered.state.deliveries)
    let threshold = max(2, (settings.deliveryLimit + 1) / 2)
    guard deliveries >= threshold else { return nil }
    guard deliveries < settings.deliveryLimit - 1 else { return 1 }
    if !suspects.contains(offered.offsets.lowerBound) { suspects = offered.offsets }
    let batch = max(suspects.length, layout.lengthOfRun(at: offered.offsets.lowerBound))
    return max(1, batch >> (deliveries - threshold + 1))
  }

  // MARK: Times of single records

  /// Without a dead-letter topic, a record with a malformed time is delivered, because it would otherwise be lost.
  private func firstEarly(
    in offsets: Range<Offset>, of layout: RecordLayout, at now: Timestamp
  ) -> (offset: Offset, time: DeliveryTime)? {
    guard !layout.times.isEmpty else { return nil }
    let rest = layout.times[layout.times.sortedIndex { $0.offset < offsets.lowerBound }...]
    return rest[..<rest.sortedIndex { $0.offset < offsets.upperBound }].first {
      if case .at(let time) = $0.time { time > now } else { settings.deadLetterTopic != nil }
    }
  }

  /// The time is checked again at each offer, so it may be further away than the longest backoff.
  private mutating func holdBack(_ range: UnfinishedRange, until due: DeliveryTime, now: Timestamp) -> Transition {
    var state = range.state
    switch due {
    case .at(let time):
      // The backoff counts from its entry's time, which may be ahead of `now`.
      let fromEntry = max(time.milliseconds - clock.appendTime.milliseconds + 1, Self.disputedTimeMilliseconds)
      state.backoffMilliseconds = UInt32(
        min(time.milliseconds - now.milliseconds + 1, fromEntry, GroupSetting.longestBackoffMilliseconds))
      state.backoffStart = clock.appendTime
    case .malformed: state.retirement = .rejected
    }
    return transition(range.offsets, to: .unfinished(state), from: .waiting(range.state))
  }

  // MARK: Key order

  /// The number of records that wait behind their keys.
  package var blockedCount: Int { order.blockedCount + unknownKeys.waitingCount }

  /// Whether so many records wait behind their keys that no later ones are read.
  package func isHeldUpByKeys(hasAmpleSpace: Bool) -> Bool {
    blockedCount >= (hasAmpleSpace ? Self.maximumBlocked : Self.maximumBlockedWhenScarce)
  }

  /// Returns the records whose keys are needed next, if any.
  ///
  /// - Parameter wanted: the number of records that should be ready.
  package func nextToExamine(_ intake: Intake, wanted: Int) -> UnfinishedRange? {
    if let loaded = unknownKeys.unread.first ?? unexamined.first { return loaded }
    guard settings.hasKeyOrder, ready.recordCount < min(wanted, settings.maximumLocks),
      !isHeldUpByKeys(hasAmpleSpace: intake.hasAmpleSpace)
    else { return nil }
    return newRecords(intake)
  }

  /// Makes records ready, or puts them behind the earlier ones of their keys. A record without a key waits for no other.
  ///
  /// - Parameter range: from ``nextToExamine(_:wanted:)``.
  package mutating func examine(
    _ range: UnfinishedRange, in layout: RecordLayout, _ intake: Intake, keyAt: (Offset) -> KeyHash?
  ) -> [Transition] {
    guard let (found, hasRecords) = layout.prefix(of: range.offsets) else {
      preconditionFailure("\(range.offsets) does not begin in \(layout.offsets)")
    }
    let isNew = found.lowerBound == next
    let offsets = hasRecords ? found.limited(to: min(Self.examinedAtOnce, isNew ? space(in: intake) : .max)) : found
    if range.state.holder != nil {
      examineInherited(offsets, hasRecords: hasRecords, keyAt: keyAt)
      return []
    }
    if isNew { _ = takeNew(offsets) } else { unexamined.remove(offsets) }
    guard hasRecords else { return [finish(UnfinishedRange(offsets, range.state), as: .skipped)] }
    for distance in 0..<offsets.length {
      let offset = offsets.lowerBound.advanced(by: distance)
      let record = UnfinishedRange(Range(only: offset), range.state)
      if let key = keyAt(offset), !order.append(offset, range.state, key: key) || unknownKeys.holdUp(record, key: key) {
        continue
      }
      restore(record)
    }
    return []
  }
}
