import Basics
import DequeModule
import GroupProtocols
import LogFormat
import NIOCore
import ReplicaInterface
import ReplicatedState

/// The shell of a ``SharePartition``: its waiting workers, its timer, and its reads and writes. It runs on the log's event loop.
///
/// Events only ask the coordinator for a ``serve()`` at the end of the turn, so nothing here is entered twice.
final class QueuePartition {
  /// After a refused write, the partition does nothing for this long, so that a full disk does not keep the loop busy.
  private static let writeRetryInterval = TimeAmount.milliseconds(100)

  /// A reason that waits for its dead letter is charged as so many records.
  private static let recordsForReason = FailureReasons.maximumBytes / QueueQuota.recordBytes
  /// A new leader knows a quorum's clocks after its first heartbeats.
  private static let clockCheckInterval = TimeAmount.milliseconds(50)

  let queue: ActiveQueue
  /// A topic can be undeleted under another name.
  private(set) var name: PartitionName
  let reader: QueueReader
  let coordinator: QueueCoordinator
  var core: SharePartition
  var deadLetters = DeadLetterProgress()
  /// The writes that wait for the next entry. ``QueueWriter`` takes them.
  var unwritten: [QueueWriter.Write] = []
  /// The writes whose outcome is not known, with those above.
  var openWrites = 0
  var isScheduled = false
  /// The partition that has waited longest is served first.
  private(set) var lastDelivery = NIODeadline.distantPast
  /// The end of the records that could be delivered, as it was last seen by a worker.
  private var deliverableEnd = Offset(0)
  /// The error for all further requests; nil until the partition is closed.
  private(set) var closure: BrokerError?
  /// The unfinished records that the queue's team is charged for.
  private(set) var chargedRecords: Int

  /// Workers are served in turn. Those that have left stay here until they are half of all.
  private var waiters: Deque<QueueReceive> = []
  private(set) var waiterCount = 0
  private var watch: ReadWaiter?
  private var timer: (deadline: NIODeadline, task: LoopTimer)?
  private var writeFailure: (error: BrokerError, retry: NIODeadline)?
  private var limitReached: BrokerError?
  private var isHeldUpByKeys = false

  init(
    _ progress: QueueProgress, of queue: ActiveQueue, name: PartitionName, reader: QueueReader,
    coordinator: QueueCoordinator
  ) {
    (self.queue, self.name, self.reader, self.coordinator) = (queue, name, reader, coordinator)
    core = SharePartition(progress, settings: queue.settings, clock: coordinator.log.queueClock)
    chargedRecords = core.unfinishedCount
    reader.wake = { [self] deadline in wake(at: deadline) }
  }

  var number: PartitionNumber { reader.partition.number }
  var now: NIODeadline { coordinator.log.environment.now }
  var isBusy: Bool { isScheduled || reader.isBusy }
  /// Whether the table has all that this object knows.
  var isIdle: Bool { core.unfinishedCount == 0 && waiterCount == 0 && openWrites == 0 && !isBusy }
  /// The reason why workers get no records though there may be some.
  var obstacle: BrokerError? { writeFailure?.error ?? reader.failure ?? limitReached }
  var problem: String? { obstacle?.description ?? deadLetters.problem ?? keyProblem }

  private var keyProblem: String? {
    if let offset = core.jobHoldingUpAllKeys {
      return
        "all keys in partition \(name.index) of topic \"\(name.topic)\" wait for the running job at offset \(offset), "
        + "whose key is unknown or locked twice: let its worker finish or release it"
    }
    guard isHeldUpByKeys else { return nil }
    return
      "\(core.blockedCount) records wait behind their keys, so later records of other keys wait too: finish or reject the "
      + "jobs that 'logctl queues jobs' lists, or use more keys or partitions"
  }

  /// An estimate of the records that workers could get now.
  var availableCount: Int {
    let end = core.settings.delayMilliseconds > 0 ? deliverableEnd : reader.partition.extent?.end ?? core.next
    return core.ready.recordCount + (core.next..<max(core.next, end)).length
  }

  // MARK: Events

  func add(_ waiter: QueueReceive) {
    write(core.withdrawInterrupted(from: waiter.request.demand.worker))
    waiters.append(waiter)
    waiterCount += 1
    wake()
  }

  func waiterLeft() {
    waiterCount -= 1
    if waiters.count > 2 * waiterCount { waiters.removeAll { !$0.isWaiting } }
  }

  func acknowledge(
    _ offsets: Range<Offset>, _ kind: AcknowledgementKind, by worker: WorkerID, at now: NIODeadline
  ) -> [SharePartition.Transition] {
    core.acknowledge(offsets, kind, by: worker, at: now)
  }

  /// An acknowledgement is never refused for space, but its reason may be left out.
  func explain(_ transition: SharePartition.Transition, by reason: String) {
    if chargeRecords() >= Self.recordsForReason { core.explain(transition, by: reason) }
  }

  func withdraw(_ ranges: [UnfinishedRange], from worker: WorkerID) {
    write(ranges.flatMap { core.withdraw($0.offsets, from: worker) })
  }

  /// - Parameter completion: runs in a later step, even if there are no transitions.
  func write(_ transitions: [SharePartition.Transition], completion: ((BrokerError?) -> Void)? = nil) {
    guard !transitions.isEmpty || completion != nil else { return }
    coordinator.writer.add(QueueWriter.Write(transitions: transitions, completion: completion), of: self)
    wake()
  }

  /// - Parameter error: nil: the transitions are committed.
  func written(_ transitions: [SharePartition.Transition], error: BrokerError?) {
    openWrites -= 1
    guard closure == nil else { return }
    if error == nil { core.committed(transitions, at: now) } else { core.refused(transitions) }
    wake()
  }

  func noteWrite(failure: BrokerError?) { writeFailure = failure.map { ($0, now + Self.writeRetryInterval) } }

  /// - Parameter deadline: nil: in this turn.
  func wake(at deadline: NIODeadline? = nil) {
    guard let deadline else { return coordinator.schedule(self) }
    guard closure == nil, deadline < timer?.deadline ?? .distantFuture else { return }
    timer?.task.cancel()
    let task = coordinator.log.environment.eventLoop.startTimer(in: max(.zero, deadline - now)) {
      [self] in
      timer = nil
      wake()
    }
    timer = (deadline, task)
  }

  /// Ends the locks that are not in the log, and answers the waiting workers at the end of the turn.
  ///
  /// - Parameter error: nil: the workers may ask again here.
  func close(_ error: BrokerError?) {
    closure = error ?? .queue(.lockEnded)
    timer.take()?.task.cancel()
    if let watch = watch.take() { reader.partition.cancel(watch) }
    reader.close()
    dismissWaiters(error)
  }

  private func dismissWaiters(_ error: BrokerError?) {
    while let waiter = waiters.popFirst() {
      guard waiter.isWaiting else { continue }
      waiter.delivery.errors[number] = error
      waiter.request.demand.maximumRecords = 0
      coordinator.endTurnLater(of: waiter)
    }
  }

  // MARK: Serving

  func serve() {
    guard closure == nil else { return }
    // A deleted topic may come back, and its records with the state that they have here.
    guard let extent = reader.partition.extent else { return dismissWaiters(.partitionDeleted) }
    name = coordinator.name(of: number) ?? name
    let clock = coordinator.log.queueClock
    core.setClock(clock)
    reader.note(end: extent.end, delay: core.settings.delayMilliseconds, at: clock)
    if let retry = writeFailure?.retry {
      guard now >= retry else { return wake(at: retry) }
      // An empty write finds out whether the failure is over.
      if openWrites == 0 { write([]) { _ in } }
      return
    }
    write(core.expire(at: now, start: extent.start))
    if !core.retired.isEmpty { sendDeadLetters() } else if !deadLetters.isWriting { deadLetters = DeadLetterProgress() }
    while examineKeys(before: extent.end) || serveFirstWaiter(before: extent.end) {}
    noteLimit(hasNewRecords: core.next < extent.end)
    wake(at: core.deadline)
    guard watch == nil, firstWaiter != nil else { return }
    watch = reader.partition.whenChanged { [self] unconfirmed in
      watch = nil
      if let unconfirmed { dismissWaiters(.unconfirmed(unconfirmed)) } else { wake() }
    }
  }

  private var firstWaiter: QueueReceive? {
    while waiters.first?.wantsRecords == false { waiters.removeFirst() }
    return waiters.first
  }

  /// Charges the team for the unfinished records, and returns how many more it has space for.
  private func chargeRecords() -> Int {
    let records = core.unfinishedCount + core.reasons.count * Self.recordsForReason
    coordinator.quota.charge(records: records - chargedRecords, to: queue)
    chargedRecords = records
    return coordinator.quota.freeRecords(for: queue)
  }

  private func intake(before end: Offset) -> SharePartition.Intake {
    let delay = core.settings.delayMilliseconds
    var intake = SharePartition.Intake(end: core.next, records: chargeRecords())
    if let waiter = firstWaiter {
      deliverableEnd = reader.end(afterDelay: delay, next: core.next, end: end)
      intake.end = min(deliverableEnd, waiter.request.ends[number] ?? end)
    }
    if core.settings.hasKeyOrder { intake.hasAmpleSpace = coordinator.quota.hasAmpleSpace(for: queue) }
    return intake
  }

  /// - Returns: whether it made progress.
  private func examineKeys(before end: Offset) -> Bool {
    guard core.settings.hasKeyOrder else { return false }
    let intake = intake(before: end)
    guard let range = core.nextToExamine(intake, wanted: firstWaiter?.request.demand.maximumRecords ?? 0),
      let window = reader.window(at: range.offsets.lowerBound, isOpen: true, isRetry: false)
    else { return false }
    write(
      core.examine(range, in: window.layout, intake) {
        window.items(in: Range(only: $0)).first?.record.key.map(KeyHash.init)
      })
    return true
  }

  /// - Returns: whether it made progress.
  private func serveFirstWaiter(before end: Offset) -> Bool {
    guard let waiter = firstWaiter else { return false }
    var intake = intake(before: end)
    guard let start = core.nextToOffer(intake)?.offsets.lowerBound else { return false }
    waiter.settleAllowance(in: self, waiting: min(waiters.count, waiterCount))
    let request = waiter.request
    guard let window = window(at: start, for: request) else { return false }
    let layout = window.layout(
      from: start, maximumBytes: request.maximumBytes, asRecords: request.asRecords, takesFirst: !waiter.hasRecords)
    if !layout.times.isEmpty {
      guard let time = coordinator.log.quorumTime else {
        wake(at: now + Self.clockCheckInterval)
        return false
      }
      intake.time = time.timestamp
    }
    if !layout.offsets.isEmpty, waiter.mayRead(self), waiter.hasMemory(for: window.byteCount, from: self) {
      let (acquired, transitions) = core.acquire(&waiter.request.demand, from: layout, intake)
      if acquired.isEmpty {
        write(transitions)
        // A suspect record waits for a worker that has no others.
        guard transitions.isEmpty, waiter.hasRecords else { return !transitions.isEmpty }
      } else {
        var part = QueueDelivery.Part(partition: number, name: name, ranges: acquired)
        if request.asRecords {
          part.items = acquired.flatMap { window.items(in: $0.offsets) }
        } else {
          part.batches = window.batches(holding: acquired)
        }
        lastDelivery = now
        write(transitions, completion: waiter.take(part, from: self))
      }
    }
    coordinator.endTurnLater(of: waiters.removeFirst())
    return true
  }

  private func window(at start: Offset, for request: AcquireRequest) -> QueueWindow? {
    let isRetry = start < core.next
    let needsRecords = request.asRecords || core.settings.hasKeyOrder || core.settings.timeHeader != nil
    let window = reader.window(at: start, isOpen: needsRecords, isRetry: isRetry)
    let demand = request.demand
    let wanted = isRetry ? core.ready.recordCount : demand.completesBatch ? .max : demand.maximumRecords
    guard window?.isWorthOpening(at: start, for: min(wanted, demand.allowance)) == true else { return window }
    return reader.window(at: start, isOpen: true, isRetry: isRetry)
  }

  private func noteLimit(hasNewRecords: Bool) {
    let free = chargeRecords()
    limitReached = nil
    isHeldUpByKeys =
      hasNewRecords && core.settings.hasKeyOrder && core.ready.isEmpty
      && core.isHeldUpByKeys(hasAmpleSpace: coordinator.quota.hasAmpleSpace(for: queue))
    guard hasNewRecords else { return }
    if core.unfinishedCount >= SharePartition.maximumUnfinished {
      limitReached = .queue(
        .full(
          "partition \(name.index) of topic \"\(name.topic)\" has reached the limit of \(SharePartition.maximumUnfinished) "
            + "unfinished records in this queue: new records wait until workers have accepted or rejected some"))
    } else if free <= 0 {
      limitReached = coordinator.quota.refuse(records: 1, of: queue)
    }
  }
}
