import Authorization
package import LogFormat
package import NIOCore
package import ReplicaInterface
package import Telemetry
import Tracing

/// Gets batches for one consumer of gRPC or HTTP: carries out what a ``ReadCursor`` says, within the consumer's rights
/// and limits.
///
/// Batches that the log has in memory are returned at once, if the consumer has memory left in ``ClientMemory``. They
/// count against it until the next poll. Use the session on the event loop.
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
  private var timer: Scheduled<Void>?
  private let hold: MemoryHold
  /// The size of the last batches, as they are stored.
  private var batchBytes = 0
  /// The size of the window that is open in them, or is going to be.
  private var windowBytes = 0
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
    hold = gate.memory.makeHold(onEnd: onEnd)
  }

  /// - Parameter wake: runs once if the result is nil. Poll again then, with the same offset.
  package func poll(from offset: Offset, maximumBytes: Int, wake: @escaping () -> Void) -> Outcome? {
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
      return read(from: offset, maximumBytes: min(maximumBytes, allowance), wake)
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

  /// Decompresses one of the last batches off the event loop.
  package func window(of batch: StoredRecords, from offset: Offset) -> EventLoopFuture<RecordWindow> {
    let decompressions = meter.gate.decompressions
    return decompressions.runOpeningWindows(for: meter.caller.user, holding: batch.byteCount) {
      try decompressions.window(of: batch, from: offset)
    }
    .hop(to: partition.log.environment.eventLoop).assumeIsolated().map { [self] window in
      windowBytes = max(window.byteCount, RecordWindow.maximumBytes)
      noteProgress()
      return window
    }.nonisolated()
  }

  /// The consumer has taken some of the last batches, so others are ended before it.
  package func noteProgress() {
    if !isPending, batchBytes > 0 { hold.note(batchBytes + windowBytes, for: meter.caller.user, madeProgress: true) }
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

  private func count(_ batches: [StoredRecords]) {
    batchBytes = batches.reduce(0) { $0 + $1.byteCount }
    windowBytes = batches.contains(where: \.isCompressed) ? RecordWindow.maximumBytes : 0
  }

  private func waitForMemory(_ bytes: Int, _ wake: @escaping () -> Void) {
    isPending = true
    isWaitingForMemory = true
    batchBytes = 0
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

  private func read(from offset: Offset, maximumBytes: Int, _ wake: @escaping () -> Void) -> Outcome? {
    let cached = partition.readCached(from: offset, maximumBytes: maximumBytes)
    if let cached { count(cached) }
    // The disk gives a whole batch however little is asked for.
    let bytes = cached == nil ? ConsumeLimits.maximumBytes : batchBytes + windowBytes
    if exchange(&hasMemory, with: false) {
      hold.note(bytes, for: meter.caller.user, madeProgress: true)
    } else if !hold.reserve(bytes, for: meter.caller.user) {
      waitForMemory(bytes, wake)
      return nil
    }
    let span = traceRead?()
    if let cached {
      span?.end(reading: cached, fromMemory: true)
      return .batches(cached)
    }
    isPending = true
    partition.read(from: offset, maximumBytes: maximumBytes).assumeIsolated().whenComplete { [self] result in
      span?.end(reading: (try? result.get()) ?? [], fromMemory: false)
      switch result {
      case .success(let batches) where !batches.isEmpty:
        count(batches)
        hold.note(batchBytes + windowBytes, for: meter.caller.user, madeProgress: true)
        resume(with: .batches(batches), wake)
      // It was removed meanwhile. The next poll looks at the extent again, which has to be another one.
      case .success:
        resume(with: partition.extent?.contains(offset) == true ? .failed(.unreadable(offset, nil)) : nil, wake)
      case .failure(let error): resume(with: .failed(.unreadable(offset, error)), wake)
      }
    }
    return nil
  }

  private func wait(for offset: Offset, timeout: TimeAmount?, _ wake: @escaping () -> Void) {
    isPending = true
    var giveUp: ((EndUnconfirmed) -> Void)?
    if let timeout {
      timer = partition.log.environment.eventLoop.assumeIsolated().scheduleTask(in: timeout) {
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
