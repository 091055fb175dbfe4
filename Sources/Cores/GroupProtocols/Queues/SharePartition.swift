package import LogFormat
package import NIOCore
import PlantedFaults
package import ReplicatedState

/// The leader's state of one queue in one partition: a value without clock or I/O.
///
/// Each unfinished record is in exactly one of these: ready, locked, in backoff, retired, behind its key, not examined, or in a
/// ``Transition``. The shell writes every transition to the log, and reports back whether it was committed. Workers are answered
/// only then, so a leader that was deposed without knowing it delivers nothing.
package struct SharePartition: Sendable {
  /// A step that is on its way to the log.
  package struct Transition: Sendable {
    enum Origin {
      /// The step counts a delivery, and the records are locked already.
      case delivery(RecordLocks.Lock)
      case lock(RecordLocks.Lock)
      case waiting(UnfinishedRange.State)
      /// The lock has begun anew already, which does no harm if the step is refused.
      case renewal
    }

    package let step: QueueStep
    let origin: Origin

    /// Whether it renews a lock that the table may lack. Unlike other renewals, it could undo a later verdict.
    package var restatesLock: Bool {
      if case (.renewal, .unfinished) = (origin, step.outcome) { true } else { false }
    }
  }

  /// Key order and isolation cannot change: the shell loads the partition anew for that.
  package var settings: GroupSettings
  /// The first offset that this value knows nothing of.
  package internal(set) var next: Offset
  /// The unfinished records before ``next``.
  package internal(set) var unfinishedCount: Int
  package internal(set) var ready = UnfinishedRanges()
  /// The records that wait for their dead letters.
  package private(set) var retired = UnfinishedRanges()
  package internal(set) var reasons = FailureReasons()
  /// The records whose verdicts wait for an append. They count as locked, because its refusal gives the locks back.
  package var reservedLocks = 0
  /// With key order, the records from the table whose keys have not been read yet.
  var unexamined = UnfinishedRanges()
  var locks = RecordLocks()
  var order = KeyOrder()
  var unknownKeys = UnknownKeys()
  /// The failing records that were last found together. All their parts are sized by the whole.
  var suspects = Offset(0)..<Offset(0)
  /// The inherited locks as the table had them, until the clocks tell how much of them is left.
  var undatedLocks: [(range: UnfinishedRange, deadline: NIODeadline)] = []
  private var backoffs = Backoffs()
  /// The latest reading, and the one at which all deadlines were last computed.
  private(set) var clock: QueueClock
  private var scheduledBy: QueueClock
  private let loadedAt: NIODeadline

  package init(_ progress: QueueProgress, settings: GroupSettings, clock: QueueClock) {
    self.settings = settings
    self.clock = clock
    scheduledBy = clock
    loadedAt = clock.now
    (next, unfinishedCount) = (progress.next, progress.unfinished.recordCount)
    if PlantedQueueFault.startOffsetOnly.isPlanted {
      (next, unfinishedCount) = (progress.start, 0)
      return
    }
    for range in progress.unfinished {
      if let worker = range.state.holder {
        if PlantedQueueFault.locksForgotten.isPlanted {
          enqueue(range)
        } else {
          inherit(range, from: worker)
        }
      } else if settings.hasKeyOrder, !PlantedQueueFault.keysForgotten.isPlanted {
        unexamined.insert(range)
      } else {
        restore(range)
      }
    }
  }

  package var lockedCount: Int { locks.recordCount + reservedLocks }
  package var backoffCount: Int { backoffs.recordCount }

  /// The time at which ``expire(at:start:)`` has something to do, at the earliest.
  package var deadline: NIODeadline { min(locks.earliestDeadline, backoffs.earliestDeadline) }

  // MARK: Time and retention

  /// Call it before ``expire(at:start:)``. A step of the wall clock moves backoffs. It ends no lock, because a worker
  /// may have slept with the server.
  package mutating func setClock(_ reading: QueueClock) {
    clock = reading
    guard reading.hasStepped(since: scheduledBy) else { return }
    let mayHaveSlept = reading.mayHaveSlept(since: scheduledBy)
    scheduledBy = reading
    backoffs.reschedule(at: reading.now, mayHaveSlept: mayHaveSlept) { [settings] in
      reading.rest(ofBackoff: $0, settings)
    }
    dateInheritedLocks()
  }

  /// Ends the locks and backoffs that are over, and finishes the records that retention has removed. A worker keeps such a record
  /// until its lock ends.
  ///
  /// - Parameter start: the partition's first offset.
  package mutating func expire(at now: NIODeadline, start: Offset) -> [Transition] {
    var transitions = locks.removeExpired(at: now).map {
      $0.isInterrupted ? postpone($0, milliseconds: 0) : release($0, backoffMilliseconds: nil)
    }
    while let range = backoffs.popDue(at: now) { enqueue(range) }
    // A removed record would otherwise hold up its key, and count against the limits, for up to two weeks.
    for range in backoffs.remove(before: start) { enqueue(range) }
    let removed = Offset(0)..<start
    unknownKeys.unread.remove(removed)
    var expired = retired.remove(removed) + unexamined.remove(removed)
    if !PlantedQueueFault.expiredStaysOnOffer.isPlanted { expired += ready.remove(removed) }
    if next < start { expired.append(takeNew(next..<start)) }
    for range in expired { transitions.append(finish(range, as: .expired)) }
    if settings.deadLetterTopic == nil { transitions += finishRetired(Offset(0)..<next, as: .dropped) }
    return transitions
  }

  /// The shell writes a ``QueueStep/Ending/deadLetter`` in one entry with the dead letters.
  package mutating func finishRetired(_ offsets: Range<Offset>, as ending: QueueStep.Ending) -> [Transition] {
    retired.remove(offsets).map { finish($0, as: ending) }
  }

  // MARK: Outcomes of writes

  package mutating func committed(_ transitions: [Transition], at now: NIODeadline) {
    for transition in transitions {
      let offsets = transition.step.offsets
      switch (transition.origin, transition.step.outcome) {
      case (.delivery(let lock), _): restartLocks(offsets, of: lock.worker, at: now)
      case (.renewal, _), (_, .renewed): break
      case (_, .finished):
        reasons.remove(offsets)
        unknownKeys.unread.remove(offsets)
        stopWaiting(forKeysOf: offsets)
        for range in order.finish(offsets) { restore(range) }
      case (_, .unfinished(var state)):
        stopWaiting(forKeysOf: offsets)
        // A wait that follows no delivery is for the record's own time, which only the wall clock can tell.
        let isRetry = if case .lock = transition.origin { true } else { false }
        let start = clock.appendTime.advanced(by: Duration(now - clock.now))
        // If the clock has jumped ahead during the write, the wait is too long. The next offer reads the time again.
        let isOutdated = !isRetry && state.backoffStart.believable < start
        let backoff = isOutdated ? .zero : TimeAmount.milliseconds(Int64(state.backoffMilliseconds))
        state.backoffStart = start
        enqueue(UnfinishedRange(offsets, state), until: backoff > .zero ? now + backoff : nil, isTimedHere: isRetry)
      }
    }
  }

  /// Offers finished records again, once the log has committed that. With key order, they wait behind the known records of their keys.
  package mutating func requeued(_ offsets: [Offset]) {
    unfinishedCount += offsets.count
    for offset in offsets {
      let range = UnfinishedRange(Range(only: offset))
      if settings.hasKeyOrder { unexamined.insert(range) } else { enqueue(range) }
    }
  }

  /// Undoes transitions that are not in the log, and never will be.
  package mutating func refused(_ transitions: [Transition]) {
    for transition in transitions {
      let offsets = transition.step.offsets
      if case .finished = transition.step.outcome { unfinishedCount += offsets.length }
      switch transition.origin {
      case .renewal: break
      case .lock(let lock):
        reasons.remove(offsets)
        locks.insert(lock)
      case .waiting(let state): enqueue(UnfinishedRange(offsets, state))
      case .delivery(let delivery):
        for lock in locks.remove(offsets, of: delivery.worker) {
          enqueue(UnfinishedRange(lock.offsets, .init(deliveries: lock.deliveries - 1)))
        }
      }
    }
  }

  // MARK: Moving records

  mutating func takeNew(_ offsets: Range<Offset>) -> UnfinishedRange {
    precondition(offsets.lowerBound == next, "new records \(offsets) do not follow \(next)")
    next = offsets.upperBound
    unfinishedCount += offsets.length
    return UnfinishedRange(offsets)
  }

  mutating func finish(_ range: UnfinishedRange, as ending: QueueStep.Ending) -> Transition {
    transition(range.offsets, to: .finished(ending), from: .waiting(range.state))
  }

  mutating func transition(
    _ offsets: Range<Offset>, to outcome: QueueStep.Outcome, from origin: Transition.Origin
  ) -> Transition {
    if case .finished = outcome { unfinishedCount -= offsets.length }
    return Transition(step: QueueStep(offsets, outcome), origin: origin)
  }

  /// Enqueues records with the state that the table had for them, and the rest of their backoff.
  mutating func restore(_ range: UnfinishedRange) {
    let rest = clock.rest(ofBackoff: range.state, settings)
    let latest = loadedAt + .milliseconds(Int64(range.state.backoffMilliseconds))
    enqueue(range, until: rest > .zero ? min(clock.now + rest, latest) : nil, atLatest: latest)
  }

  private mutating func enqueue(
    _ range: UnfinishedRange, until deadline: NIODeadline? = nil, atLatest latest: NIODeadline? = nil,
    isTimedHere: Bool = false
  ) {
    let deliveries = range.state.deliveries
    let retirement = range.state.retirement ?? (deliveries >= settings.deliveryLimit ? .deliveryLimit : nil)
    let undated = UnfinishedRange(range.offsets, .init(deliveries: deliveries, retirement: retirement))
    if retirement != nil { return retired.insert(undated) }
    guard let deadline else { return ready.insert(undated) }
    backoffs.insert(
      .init(range: range, deadline: deadline, latestDeadline: latest ?? deadline, isTimedHere: isTimedHere))
  }
}
