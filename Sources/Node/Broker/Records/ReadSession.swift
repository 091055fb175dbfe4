import Authorization
import Basics
package import LogFormat
package import NIOCore
package import ReplicaInterface
import ReplicatedState
package import Telemetry
import Tracing

/// Gets batches for one consumer of gRPC or HTTP: carries out what a ``ReadCursor`` says, within the consumer's rights
/// and limits.
///
/// Batches that the log has in memory are returned at once, if the consumer has memory left in ``ClientMemory``. They
/// count against it until the next poll. Use the session on the event loop.
///
/// Only afterwards is it known how large the batches, a window and an answer are. If one of them does not fit, the
/// consumer drops what it has and polls again, and that read waits until there is memory for all of it.
package final class ReadSession {
  package enum Outcome {
    /// At least one, from the one that holds the offset.
    case batches([StoredRecords])
    /// No record came in time.
    case timedOut
    case failed(BrokerError)
  }

  package let partition: Partition
  package let meter: ReadMeter
  /// Whether a read, a wait or a question to the leader is under way.
  package private(set) var isPending = false
  /// Begins the span of a read; nil when tracing is off.
  package var traceRead: (() -> RecordedSpan?)?
  private var cursor: ReadCursor
  /// The outcome of the operation that was pending, kept until the next poll.
  private var outcome: Outcome?
  /// After a wait, the caller's right may be gone, and there may be records that were written since.
  private var hasWaited = false
  /// The leader has confirmed this node's tables since the last poll.
  private var isConfirmed = false
  private var waiter: ReadWaiter?
  private var timer: LoopTimer?
  private let hold: MemoryHold
  /// The size of the last batches, as they are stored.
  private var batchBytes = 0
  /// The size of the window that is open in them, or is going to be.
  private var windowBytes = 0
  /// The memory that the last read has lacked, which the next one reserves.
  private var missingBytes = 0
  /// The part of that which the present read has.
  private var promisedBytes = 0
  private let onEnd: @Sendable () -> Void
  /// The session's place among the jobs that decompress.
  private let ticket: Int
  /// Whether the session has waited for the memory of its next read, and has it.
  private var hasMemory = false
  private var isWaitingForMemory = false

  /// Throws if the caller is too far over a limit to be served. It has to be permitted to consume the topic.
  ///
  /// - Parameter onEnd: has to end the consumer, whose memory is needed. It runs on any thread, and must not keep the session alive.
  package init(
    _ partition: Partition, of topic: String, atEnd: ReadCursor.AtEnd, for caller: Caller, gate: Gate,
    onEnd: @escaping @Sendable () -> Void
  ) throws(BrokerError) {
    try gate.checkUsage(.consume, on: topic, by: caller)
    self.partition = partition
    meter = ReadMeter(gate: gate, topic: topic, caller: caller, counters: partition.counters)
    cursor = ReadCursor(atEnd: atEnd)
    self.onEnd = onEnd
    let ticket = gate.decompressions.makeTicket()
    self.ticket = ticket
    hold = gate.memory.makeHold { [decompressions = gate.decompressions] in
      onEnd()
      // A job that waits would keep the batches.
      decompressions.withdraw(ticket)
    }
  }

  /// - Parameters:
  ///   - maximumRecords: no more is read than it takes to have so many; nil: the consumer will take all.
  ///   - wake: runs once if the result is nil. Poll again then, with the same offset.
  package func poll(
    from offset: Offset, maximumBytes: Int, maximumRecords: Int? = nil, wake: @escaping () -> Void
  ) -> Outcome? {
    precondition(!isPending, "a consumer at \(offset) polls before it was woken")
    let step = cursor.step(at: offset, in: partition.extent)
    // A deletion that this node has applied is committed, so no retriable error may take its place.
    if step == .ended { outcome = .failed(.partitionDeleted) }
    if case .failed? = outcome { return outcome.take() }
    let checksRight = cursor.atEnd == .tail || hasWaited
    let isAllowed = !checksRight || meter.gate.allows(.readTopic, on: meter.topic, to: meter.caller)
    let wouldServe = isAllowed && (outcome != nil || !dependsOnTables(step))
    guard confirmation.isNeedless(ifServed: exchange(&isConfirmed, with: false) || wouldServe) else {
      confirm(wake)
      return nil
    }
    if !isAllowed || checksRight && meter.caller.loginEnd != nil {
      do throws(BrokerError) { try meter.gate.permitAgain(.readTopic, on: meter.topic, to: meter.caller) } catch {
        return .failed(error)
      }
    }
    if let outcome = outcome.take() { return outcome }
    if step != .read || !hasMemory { releaseBatches() }
    switch step {
    case .read:
      cursor.hasFollowed = true
      let allowance = meter.gate.readAllowance(on: meter.topic, to: meter.caller)
      return read(ReadPlan(from: offset, bytes: min(maximumBytes, allowance), records: maximumRecords), wake)
    case .wait(let timeout):
      cursor.hasFollowed = true
      wait(for: offset, timeout: timeout, wake)
    case .confirmEnd: confirm(wake)
    case .outOfRange(let extent): return .failed(.outOfRange(offset, extent))
    case .deleted, .ended: return .failed(confirmation.refusal(ofDeleted: meter.topic))
    }
    return nil
  }

  /// Whether the consumer has passed all checks, and waits only for a record or for memory.
  package var isIdle: Bool { waiter != nil || isWaitingForMemory }

  private var confirmation: Confirmation { Confirmation(log: partition.log) }

  /// Whether newer tables might not refuse: a topic may be restored, or created again with the offsets that this one has lost.
  private func dependsOnTables(_ step: ReadCursor.Step) -> Bool {
    if case .outOfRange = step { partition.number != .log } else { step == .deleted }
  }

  /// Ends a wait for records without waking.
  ///
  /// - Returns: whether there was one.
  @discardableResult
  package func stopWaiting() -> Bool {
    timer.take()?.cancel()
    guard let waiter = waiter.take() else { return false }
    partition.cancel(waiter)
    isPending = false
    return true
  }

  // MARK: Memory

  /// Runs work on the last batches off the event loop, within a job of ``Decompressions``.
  ///
  /// - Parameter resultBytes: the memory of a result.
  package func process<Value: Sendable>(
    resultBytes: @escaping @Sendable (Value) -> Int, _ work: @escaping @Sendable () throws -> Value
  ) -> EventLoopFuture<Value> {
    // The session counts the batches, and withdraws the job when it is ended.
    meter.gate.decompressions
      .runOpeningWindows(for: meter.caller.user, holding: 0, as: ticket, resultBytes: resultBytes, work)
      .hop(to: partition.log.environment.eventLoop)
  }

  /// Decompresses one of the last batches. nil: the window does not fit, so drop the batches and poll again.
  package func window(of batch: StoredRecords, from offset: Offset) -> EventLoopFuture<RecordWindow?> {
    let decompressions = meter.gate.decompressions
    let opened: EventLoopFuture<RecordWindow> = process(
      resultBytes: { $0.byteCount }, { try decompressions.window(of: batch, from: offset) })
    return opened.assumeIsolated().map { [self] window -> RecordWindow? in
      windowBytes = max(window.byteCount, RecordWindow.maximumBytes)
      return grow(to: heldBytes) ? window : nil
    }.nonisolated()
  }

  /// Counts an answer that was made of the last batches, until its connection does.
  ///
  /// - Returns: nil if it does not fit. Drop the answer and the batches then, and poll again.
  package func admitAnswer(bytes: Int) -> MemoryHold? {
    guard grow(to: batchBytes + windowBytes + bytes) else { return nil }
    promisedBytes = 0
    let answer = meter.gate.memory.makeHold(onEnd: onEnd)
    answer.note(bytes, for: meter.caller.user, from: hold, leaving: heldBytes)
    return answer
  }

  /// The consumer has taken some of the last batches, so others are ended before it.
  package func noteProgress() {
    if !isPending, batchBytes > 0 { hold.note(heldBytes, for: meter.caller.user, madeProgress: true) }
  }

  /// The consumer no longer has the batches that it was given.
  package func releaseBatches() {
    guard !isPending, outcome == nil else { return }
    batchBytes = 0
    hasMemory = false
    hold.release()
  }

  /// The consumer is gone: ends its waits, for memory too.
  package func close() {
    stopWaiting()
    // A read of the disk stays counted until it has ended, or cancelled calls could queue any number of them.
    if isWaitingForMemory { hold.release() }
  }

  private var heldBytes: Int { max(batchBytes + windowBytes, promisedBytes) }

  /// The disk gives a whole batch however little is asked for, and its size is not known before. To reserve the topic's
  /// limit for every read would let a few readers of small records fill the budget. But a small server cannot risk a surprise.
  private var largestReadBytes: Int {
    if meter.gate.memoryShare.isAmple, let seen = partition.counters?.largestBatchBytes {
      return max(ConsumeLimits.maximumBytes, seen)
    }
    let setting = partition.log.topics?.topic(of: partition.number)?.settings.maximumBatchBytes
    return max(ConsumeLimits.maximumBytes, partition.log.batchLimits.raised(to: setting).maximumBatchBytes)
  }

  private func grow(to bytes: Int) -> Bool {
    if hold.grow(to: bytes, for: meter.caller.user) { return true }
    missingBytes = bytes
    return false
  }

  private func count(_ batches: [StoredRecords]) {
    batchBytes = batches.reduce(0) { $0 + $1.byteCount }
    if let largest = batches.lazy.map(\.byteCount).max() { partition.counters?.noteBatch(bytes: largest) }
    windowBytes = batches.contains(where: \.isCompressed) ? RecordWindow.maximumBytes : 0
  }

  private func waitForMemory(_ bytes: Int, _ wake: @escaping () -> Void) {
    isPending = true
    isWaitingForMemory = true
    batchBytes = 0
    hold.release()
    hold.wait(for: bytes, of: meter.caller.user, on: partition.log.environment.eventLoop) { [self] isGranted in
      isWaitingForMemory = false
      hasMemory = isGranted
      resume(with: isGranted ? nil : .failed(.memory(MemoryShortage())), wake)
    }
  }

  // MARK: Reading and waiting

  private func resume(with outcome: Outcome?, _ wake: () -> Void) {
    stopWaiting()
    (self.outcome, isPending) = (outcome, false)
    hasWaited = true
    wake()
  }

  private func read(_ wanted: ReadPlan, _ wake: @escaping () -> Void) -> Outcome? {
    var plan = wanted
    var isCached = false
    while let step = nextStep(of: plan), let cached = partition.readCached(from: step.offset, maximumBytes: step.bytes)
    {
      plan.add(cached)
      isCached = true
    }
    count(plan.batches)
    let bytes = max(isCached ? batchBytes + windowBytes : largestReadBytes, missingBytes)
    let user = meter.caller.user
    guard exchange(&hasMemory, with: false) ? hold.grow(to: bytes, for: user) : hold.reserve(bytes, for: user) else {
      waitForMemory(bytes, wake)
      return nil
    }
    promisedBytes = exchange(&missingBytes, with: 0)
    let span = traceRead?()
    if isCached {
      span?.end(reading: plan.batches, fromMemory: true)
      return .batches(plan.batches)
    }
    isPending = true
    readDisk(plan) { [self] result in
      span?.end(reading: (try? result.get()) ?? [], fromMemory: false)
      let offset = wanted.start
      switch result {
      case .success(let batches) where !batches.isEmpty:
        count(batches)
        resume(with: grow(to: heldBytes) ? .batches(batches) : nil, wake)
      // It was removed meanwhile. The next poll looks at the extent again, which has to be another one.
      case .success:
        resume(with: partition.extent?.contains(offset) == true ? .failed(.unreadable(offset, nil)) : nil, wake)
      case .failure(let error): resume(with: .failed(.unreadable(offset, error)), wake)
      }
    }
    return nil
  }

  private func nextStep(of plan: ReadPlan) -> ReadPlan.Step? {
    guard let step = plan.next else { return nil }
    return plan.batches.isEmpty || partition.extent?.contains(step.offset) == true ? step : nil
  }

  private func readDisk(_ plan: ReadPlan, _ completion: @escaping (Result<[StoredRecords], any Error>) -> Void) {
    guard let step = nextStep(of: plan) else { return completion(.success(plan.batches)) }
    partition.read(from: step.offset, maximumBytes: step.bytes).assumeIsolated().whenComplete { [self] result in
      // After some batches, it is the consumer's next read that reports a failure.
      if case .failure = result, plan.batches.isEmpty { return completion(result) }
      var plan = plan
      plan.add((try? result.get()) ?? [])
      readDisk(plan, completion)
    }
  }

  private func wait(for offset: Offset, timeout: TimeAmount?, _ wake: @escaping () -> Void) {
    isPending = true
    var giveUp: ((EndUnconfirmed) -> Void)?
    if let timeout {
      timer = partition.log.environment.eventLoop.startTimer(in: timeout) {
        self.resume(with: .timedOut, wake)
      }
    } else {
      // A node that no longer receives entries sends the client elsewhere.
      giveUp = { self.resume(with: .failed(.unconfirmed($0)), wake) }
    }
    waiter = partition.whenReadable(offset, orElse: giveUp) { self.resume(with: nil, wake) }
  }

  private func confirm(_ wake: @escaping () -> Void) {
    isPending = true
    confirmation.confirm(for: meter.caller) { [self] unconfirmed in
      if let unconfirmed { return resume(with: .failed(unconfirmed), wake) }
      // An answer that took longer than the lease lasts must not lead to another question, and so on for ever.
      guard confirmation.freshness == .fresh else { return resume(with: .failed(.unconfirmed(.outdated)), wake) }
      cursor.hasConfirmedEnd = true
      isConfirmed = true
      resume(with: outcome, wake)
    }
  }
}

extension RecordedSpan {
  fileprivate func end(reading batches: [StoredRecords], fromMemory: Bool) {
    updateAttributes { attributes in
      if case .log(let first)? = batches.first { attributes["proglog.offset"] = Int64(first.baseOffset.rawValue) }
      attributes["proglog.batches"] = Int64(batches.count)
      attributes["proglog.bytes"] = Int64(batches.reduce(0) { $0 + $1.byteCount })
      attributes["proglog.from_memory"] = fromMemory
    }
    end()
  }
}
