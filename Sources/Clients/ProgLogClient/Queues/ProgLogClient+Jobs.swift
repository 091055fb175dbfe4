import GRPCCore
import ProgLogAPI

/// The calls of a queue's workers.
extension ProgLogClient {
  /// Servers do not hold a call for longer.
  private static let longestWait = Duration.seconds(50)

  /// Locks jobs for this worker, and returns as soon as there is one.
  ///
  /// If an answer is lost, or the task is cancelled while one is on its way, its jobs are delivered again when their locks
  /// end, and that delivery counts, unless the leader has changed.
  ///
  /// - Parameters:
  ///   - queue: its name.
  ///   - maximumJobs: from 1 to 1000. All locks begin at once, so ask for no more than you can finish in time.
  ///   - wait: how long to wait for a first job, at most 50 seconds. It adds to the client's timeout.
  /// - Returns: no jobs if none became available in that time.
  /// - Throws: ``ProgLogError/server(_:)`` with the reason `QUEUE_NOT_FOUND`, and the errors of every call.
  public func receive(
    from queue: String, maximumJobs: Int = 1, wait: Duration = .seconds(20)
  ) async throws -> [QueueJob] {
    guard maximumJobs > 0 else { return [] }
    let wait = min(max(wait, .zero), Self.longestWait)
    let end = ContinuousClock.now + wait
    let answer = try await self.callQueues(wait: wait) { node, options in
      var request = Log_V2_ReceiveRequest()
      request.queue = queue
      request.maxRecords = UInt32(clamping: maximumJobs)
      request.waitMilliseconds = UInt32(clamping: ContinuousClock.now.duration(to: end).wholeMilliseconds)
      return try await node.queues.receive(request, options: options)
    }
    return answer.deliveries.map { delivery in
      let record = ConsumedRecord(
        topic: delivery.topic, partition: Int(delivery.partition), offset: delivery.record.offset,
        record: TopicRecord(delivery.record))
      return QueueJob(
        queue: queue, receipt: delivery.receipt, record: record, deliveryCount: Int(delivery.deliveryCount),
        lockDuration: .milliseconds(answer.lockMilliseconds))
    }
  }

  /// Finishes a job. Once this returns, the job is never delivered again.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  public func accept(_ job: QueueJob) async throws { try await self.acknowledge([.accept(job)], in: job.queue) }

  /// Gives a job back for a retry after `delay`, at most 14 days, or else after the queue's backoff. At the delivery limit,
  /// this rejects it.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  public func release(_ job: QueueJob, after delay: Duration? = nil) async throws {
    try await self.acknowledge([.release(job, after: delay)], in: job.queue)
  }

  /// Makes a job a dead letter, or drops it if the queue has no dead-letter topic.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  public func reject(_ job: QueueJob) async throws { try await self.acknowledge([.reject(job)], in: job.queue) }

  /// Rejects a job, and puts the first 512 bytes of the reason into its dead letter.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  public func reject(_ job: QueueJob, reason: String) async throws {
    try await self.acknowledge([.reject(job).because(reason)], in: job.queue)
  }

  /// As ``release(_:after:)``, but this delivery does not count.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  public func postpone(_ job: QueueJob, by delay: Duration? = nil) async throws {
    try await self.acknowledge([.postpone(job, by: delay)], in: job.queue)
  }

  /// Begins a job's lock anew, and returns its duration.
  ///
  /// - Throws: ``QueueLockError``, and the errors of every call.
  @discardableResult
  public func renew(_ job: QueueJob) async throws -> Duration {
    var request = Log_V2_AcknowledgeRequest()
    (request.queue, request.acknowledgements) = (job.queue, [QueueVerdict(job, .renew).message])
    let answer = try await self.callQueues { [request] in try await $0.queues.acknowledge(request, options: $1) }
    guard answer.endedReceipts.isEmpty else { throw QueueLockError(receipts: [job.receipt], isOutcomeUnknown: false) }
    return .milliseconds(answer.lockMilliseconds)
  }

  /// Acknowledges up to 1000 jobs of a queue, and returns once that is durable.
  ///
  /// - Throws: ``QueueLockError``, in which case the jobs that it does not name are acknowledged; the errors of every call.
  public func acknowledge(_ verdicts: [QueueVerdict], in queue: String) async throws {
    if verdicts.isEmpty { return }
    var request = Log_V2_AcknowledgeRequest()
    (request.queue, request.acknowledgements) = (queue, verdicts.map(\.message))
    let (answer, isRepeated) = try await self.settle(verdicts) { [request] in
      try await $0.queues.acknowledge(request, options: $1)
    }
    guard answer.endedReceipts.isEmpty else {
      throw QueueLockError(receipts: answer.endedReceipts, isOutcomeUnknown: isRepeated)
    }
  }

  /// Accepts a job and appends its result, both or neither, so that the job has exactly one result.
  ///
  /// - Returns: the result's position. Its key chooses the partition, as in ``produce(_:to:partition:)``.
  /// - Throws: as ``acknowledge(_:in:appending:)``.
  @discardableResult
  public func accept(
    _ job: QueueJob, producing result: TopicRecord, to topic: String
  ) async throws -> (partition: Int, offset: UInt64) {
    let part = PartitionAppend(
      topic: topic, partition: try await self.partition(for: result, in: topic), records: [result])
    let ranges = try await self.acknowledge([.accept(job)], in: job.queue, appending: [part])
    return (part.partition, ranges[0].lowerBound)
  }

  /// Acknowledges 1 to 1000 jobs of a queue and appends records as ``append(_:)`` does, all or nothing.
  ///
  /// Repeating the call never appends twice. Do not append the records in another way after an error: if the call had no
  /// effect, the jobs are delivered again.
  ///
  /// - Returns: the offsets of each partition's records, in the order of the call.
  /// - Throws: ``QueueLockError`` if any lock has ended or an answer was lost. After ``UnexpectedEndError`` and
  ///   ``ProgLogError``, nothing has happened.
  @discardableResult
  public func acknowledge(
    _ verdicts: [QueueVerdict], in queue: String, appending partitions: [PartitionAppend]
  ) async throws -> [Range<UInt64>] {
    var request = Log_V2_AcknowledgeAndAppendRequest()
    (request.queue, request.acknowledgements) = (queue, verdicts.map(\.message))
    request.partitions = partitions.map(\.message)
    do {
      let (ranges, _) = try await self.settle(verdicts) { [request] node, options in
        try Self.ranges(at: await node.queues.acknowledgeAndAppend(request, options: options).offsets, of: partitions)
      }
      return ranges
    } catch ProgLogError.server(let refusal) where refusal.reason == LogReason.unexpectedEnd.rawValue {
      throw UnexpectedEndError(refusal, of: partitions) ?? ProgLogError.server(refusal)
    }
  }

  /// An attempt whose answer was lost may itself have ended the locks, so no later refusal proves that nothing has happened.
  private func settle<Answer: Sendable>(
    _ verdicts: [QueueVerdict], _ call: @escaping @Sendable (Node, CallOptions) async throws -> Answer
  ) async throws -> (answer: Answer, isRepeated: Bool) {
    var hasLostAnswer = false
    do {
      let answer = try await self.callQueues(onLostAnswer: { hasLostAnswer = true }, call)
      return (answer, hasLostAnswer)
    } catch is ProgLogError where hasLostAnswer {
      throw QueueLockError(receipts: verdicts.map(\.message.receipt), isOutcomeUnknown: true)
    } catch ProgLogError.server(let refusal) where refusal.reason == LogReason.lockEnded.rawValue {
      throw QueueLockError(receipts: verdicts.map(\.message.receipt), isOutcomeUnknown: false)
    }
  }
}
