package import GroupProtocols
package import LogFormat
package import NIOCore
import PlantedFaults
import ReplicaInterface
import ReplicatedState

/// The records that a worker of gRPC or HTTP has received.
package struct ReceivedRecords: Sendable {
  package struct Item: Sendable {
    package var receipt: QueueReceipt
    package var partition: PartitionName
    package var offset: Offset
    /// The first delivery has 1.
    package var deliveries: Int
    package var record: TopicRecord
  }

  package var items: [Item]
  package var lockDuration: TimeAmount
  /// It counts the records against their worker's share until the connection does.
  package var memory: MemoryHold?
}

package struct ReceiptVerdict: Hashable, Sendable {
  package var receipt: QueueReceipt
  package var kind: AcknowledgementKind

  /// The worker's words for the dead letter, if this verdict leads to one.
  package var reason: String?

  package init(_ receipt: QueueReceipt, _ kind: AcknowledgementKind, reason: String? = nil) {
    self.receipt = receipt
    self.kind = kind
    self.reason = reason
  }
}

/// The requests of workers that are no members, and hold receipts.
extension QueueHandle {
  /// The most records in a receive, and receipts in an acknowledgement.
  package static let maximumReceipts = 1000
  /// Proxies end idle requests after a minute.
  package static let longestWait = TimeAmount.seconds(50)

  private typealias Parts = [(partition: QueuePartition, transitions: [SharePartition.Transition])]

  /// Locks records of the topics that the caller may read, about 1 MiB at most. Larger arguments than the limits above count as the limits.
  ///
  /// - Parameter completion: runs in a later step, unless this throws or the request is cancelled.
  package func receive(
    maximumRecords: Int, wait: TimeAmount, before ends: Starts = [:],
    completion: @escaping (Result<ReceivedRecords, BrokerError>) -> Void
  ) throws(BrokerError) -> QueueReceive {
    try requireQueue()
    let topics = try readableTopics()
    guard !topics.isEmpty else { throw .queue(.noTopics(name)) }
    let worker = queues.makeWorker()
    var request = AcquireRequest(
      .init(worker: worker, maximumRecords: min(max(1, maximumRecords), Self.maximumReceipts)),
      partitions: topics.flatMap(\.partitions), maximumBytes: RecordWindow.maximumBytes,
      wait: min(wait, Self.longestWait))
    request.asRecords = true
    request.ends = ends
    return acquire(request) { delivery in
      if delivery.parts.isEmpty, let error = delivery.errors.min(by: { $0.key < $1.key })?.value {
        return completion(.failure(error))
      }
      let items = delivery.parts.flatMap { part in
        zip(part.items, part.ranges.flatMap { repeatElement(Int($0.state.deliveries), count: $0.offsets.length) }).map {
          ReceivedRecords.Item(
            receipt: QueueReceipt(worker: worker, partition: part.partition, offset: $0.offset), partition: part.name,
            offset: $0.offset, deliveries: $1, record: $0.record)
        }
      }
      completion(.success(ReceivedRecords(items: items, lockDuration: delivery.lockDuration)))
    }
  }

  /// Acknowledges each record whose lock has not ended.
  ///
  /// - Parameter completion: gets the positions of the other verdicts, once the rest is committed.
  package func acknowledge(_ verdicts: [ReceiptVerdict], completion: @escaping (Result<[Int], BrokerError>) -> Void) {
    do throws(BrokerError) {
      try check(verdicts)
      try noteWorked {
        verdicts.filter { $0.kind.finishesRecord && isHeld($0) }.map {
          ($0.receipt.partition, Range(only: $0.receipt.offset))
        }
      }
    } catch { return completion(.failure(error)) }
    acknowledgeUnchecked(verdicts, completion: completion)
  }

  /// A redrive calls this for the letters that it has received and judged itself.
  func acknowledgeUnchecked(_ verdicts: [ReceiptVerdict], completion: @escaping (Result<[Int], BrokerError>) -> Void) {
    let isHeld = verdicts.map(isHeld)
    let parts = apply(verdicts.indices.filter { isHeld[$0] }.map { verdicts[$0] })
    var (result, remaining) = (Result<[Int], BrokerError>.success(verdicts.indices.filter { !isHeld[$0] }), parts.count)
    if parts.isEmpty { return confirmLeadership { completion($0.map { .failure($0) } ?? result) } }
    for (partition, transitions) in parts {
      partition.write(transitions) { error in
        if let error { result = .failure(gate.tailor(error, to: caller)) }
        remaining -= 1
        if remaining == 0 { completion(result) }
      }
    }
  }

  /// Acknowledges and appends in one entry. If a lock has ended, or the append is refused, neither happens.
  package func acknowledge(
    _ verdicts: [ReceiptVerdict], appending parts: [ConditionalAppend.Part],
    completion: @escaping ConditionalAppender.Completion
  ) {
    do throws(BrokerError) { try checkFinal(verdicts) } catch { return completion(.failure(error)) }
    queues.appender.append(ConditionalAppend(parts: parts), by: caller, completion: completion) { write, done in
      acknowledge(verdicts, with: write, completion: done) { () throws(BrokerError) in
        try checkRedrive(write)
        return []
      }
    }
  }

  /// Acknowledges in one entry with a write and with the changes that `decide` returns, or does nothing.
  func acknowledge(
    _ verdicts: [ReceiptVerdict], with write: ConditionalWrite,
    completion: @escaping (Result<Command.Answer, BrokerError>) -> Void,
    _ decide: () throws(BrokerError) -> [QueueChange]
  ) {
    // The proposal may answer callers, and what they do then must come before the locks are checked.
    log.proposeTurn()
    if coordinator.writer.mustNotBeOvertaken, coordinator.checkLeadership() { coordinator.writer.flushNow() }
    guard coordinator.checkLeadership() else { return completion(.failure(coordinator.notLeader)) }
    guard verdicts.allSatisfy(isHeld) || PlantedQueueFault.resultWithoutLock.isPlanted else {
      return confirmLeadership { completion(.failure($0 ?? .queue(.lockEnded))) }
    }
    let changes: [QueueChange]
    do throws(BrokerError) { changes = try decide() } catch { return completion(.failure(error)) }
    let applied = apply(verdicts)
    let reserved = applied.map { ($0.partition, $0.transitions.count) }
    for (partition, count) in reserved { partition.core.reservedLocks += count }
    coordinator.writer.append(write, after: changes, with: applied) { result in
      for (partition, count) in reserved { partition.core.reservedLocks -= count }
      completion(result.mapError { BrokerError($0) })
    }
  }

  /// A deposed leader must not say that a lock has ended, because its successor may have granted or renewed it.
  private func confirmLeadership(_ completion: @escaping Completion) {
    queues.groups.confirm(for: caller) { refusal in
      completion(refusal ?? (coordinator.checkLeadership() ? nil : gate.tailor(coordinator.notLeader, to: caller)))
    }
  }

  /// Checks verdicts that come with a write.
  func checkFinal(_ verdicts: [ReceiptVerdict]) throws(BrokerError) {
    try check(verdicts)
    guard !verdicts.contains(where: { $0.kind == .renew }) else {
      throw .invalid("a renewal cannot come with an append or a requeue, because a retry would repeat it")
    }
  }

  private func check(_ verdicts: [ReceiptVerdict]) throws(BrokerError) {
    try requireQueue()
    guard 1...Self.maximumReceipts ~= verdicts.count else {
      throw .invalid("there are \(verdicts.count) receipts; send 1 to \(Self.maximumReceipts)")
    }
    guard Set(verdicts.map(\.receipt)).count == verdicts.count else {
      throw .invalid("a receipt is repeated; name each once")
    }
    for verdict in verdicts { try check(verdict.kind) }
    for number in Set(verdicts.map(\.receipt.partition)).sorted() where partition(number) != nil {
      guard let topic = coordinator.name(of: number)?.topic else { continue }
      try gate.permit(.readTopic, on: topic, to: caller)
    }
  }

  private func isHeld(_ verdict: ReceiptVerdict) -> Bool {
    let receipt = verdict.receipt
    // An error for a deleted topic would keep the worker's other records from being acknowledged.
    guard coordinator.name(of: receipt.partition) != nil, !receipt.worker.isMember else { return false }
    return partition(receipt.partition)?.core
      .isHeld(Range(only: receipt.offset), by: receipt.worker, at: log.environment.now) == true
  }

  private func apply(_ verdicts: [ReceiptVerdict]) -> Parts {
    let (queue, now) = (coordinator.queue(name), log.environment.now)
    return Dictionary(grouping: verdicts, by: \.receipt.partition).sorted { $0.key < $1.key }.compactMap {
      number, verdicts in
      guard let partition = queue?.partitions[number] else { return nil }
      let transitions = verdicts.flatMap {
        verdict in
        let made = partition.acknowledge(
          Range(only: verdict.receipt.offset), verdict.kind, by: verdict.receipt.worker, at: now)
        if let reason = verdict.reason, let transition = made.first { partition.explain(transition, by: reason) }
        return made
      }
      return (partition, transitions)
    }
  }
}
