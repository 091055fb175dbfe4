import GroupProtocols
package import LogFormat
import ReplicaInterface
import ReplicatedState

/// Finished records of one partition that a queue is to deliver again.
package struct Requeue: Sendable {
  let queue: String
  let partition: PartitionName
  let offsets: [Offset]

  package init(queue: String, partition: PartitionName, offsets: [Offset]) {
    self.queue = queue
    self.partition = partition
    self.offsets = offsets
  }
}

/// Sends jobs back. The caller is a worker of a second queue, on the dead-letter topic.
extension QueueHandle {
  /// Acknowledges, and requeues records of another queue, in one entry. If either is refused, neither happens.
  package func acknowledge(_ verdicts: [ReceiptVerdict], requeuing requeue: Requeue, completion: @escaping Completion) {
    do throws(BrokerError) { try checkFinal(verdicts) } catch { return completion(error) }
    let target = QueueHandle(queues: queues, coordinator: coordinator, name: requeue.queue, caller: caller)
    var planned: (partition: QueuePartition, offsets: [Offset])?
    let finish: (Result<Command.Answer, BrokerError>) -> Void = { result in
      planned?.partition.queue.changesInFlight -= 1
      if case .failure(let error) = result { return completion(gate.tailor(error, to: caller)) }
      // If the partition was closed meanwhile, its successor has the records from the table.
      if let (partition, offsets) = planned, partition.closure == nil {
        partition.core.requeued(offsets)
        partition.wake()
      }
      completion(nil)
    }
    acknowledge(verdicts, with: ConditionalWrite(writes: [], expectedEnds: [:]), completion: finish) {
      () throws(BrokerError) in
      let partition = try target.partition(for: requeue)
      let (offsets, operations) = try target.plan(requeuing: requeue.offsets, in: partition)
      planned = (partition, offsets)
      partition.queue.changesInFlight += 1
      partition.queue.reviewer.hasMissedRequeue = true
      return operations.map { QueueChange(requeue.queue, $0) }
    }
  }

  private func partition(for requeue: Requeue) throws(BrokerError) -> QueuePartition {
    if let problem = QueueTable.problem(ofName: name) { throw .queue(.invalidName(problem)) }
    guard 1...Self.maximumReceipts ~= requeue.offsets.count else {
      throw .invalid("there are \(requeue.offsets.count) offsets; send 1 to \(Self.maximumReceipts)")
    }
    try queues.groups.permit(name, to: caller)
    var lookup = PartitionLookup(in: queues.catalog, to: .readTopic, for: caller)
    let number = try lookup.number(of: requeue.partition)
    // Only those who may produce a job may have one run again.
    try gate.permit(.writeTopic, on: requeue.partition.topic, to: caller)
    try requireQueue()
    guard let partition = partition(number),
      let extent = log.extent(of: number, .readUncommitted)
    else {
      throw .invalid(
        "queue \(name.debugDescription) has not started in partition \(requeue.partition.index) of topic "
          + "\"\(requeue.partition.topic)\"")
    }
    // Retention may have proposed a later start.
    let start = log.latestTopics?.partition(number)?.startOffset ?? extent.start
    if let offset = requeue.offsets.first(where: { !extent.contains($0) || $0 < start }) {
      throw .outOfRange(offset, extent)
    }
    return partition
  }

  private func plan(
    requeuing wanted: [Offset], in partition: QueuePartition
  ) throws(BrokerError) -> (offsets: [Offset], operations: [QueueChange.Operation]) {
    let number = partition.number
    guard let progress = coordinator.stored(name)?.partitions[number] else { throw coordinator.notLeader }
    let offsets = Set(wanted).filter(progress.isFinished).sorted()
    guard !offsets.isEmpty else { return ([], []) }
    if let refusal = coordinator.quota.refuse(records: offsets.count, of: partition.queue) { throw refusal }
    guard progress.unfinished.recordCount + offsets.count <= SharePartition.maximumUnfinished else {
      throw .queue(
        .full(
          "queue \(name.debugDescription) has \(progress.unfinished.recordCount) jobs to retry in partition "
            + "\(partition.name.index) of topic \"\(partition.name.topic)\": it takes more when workers have finished some"
        ))
    }
    return (offsets, [.mark(number, .requeued, OffsetSet(offsets.map(Range.init(only:))))])
  }

  /// An old job that is appended to a compacted topic would undo later writes and deletions.
  func checkRedrive(_ write: ConditionalWrite) throws(BrokerError) {
    guard settings[.owner] == GroupSettings.redriveOwner else { return }
    for part in write.writes {
      guard let topic = log.topics?.topic(of: part.partition), topic.settings.needsKeys else { continue }
      throw .queue(
        .topicRefused(
          "topic \"\(topic.name)\" is compacted, so an old job would replace the newer value of its key: "
            + "do not append"))
    }
  }
}
