import CommitLog
import CoreMetrics
import LogFormat
import PlantedFaults
package import ReplicaInterface
import ReplicatedState
package import Telemetry

/// Accepts or refuses records of topics.
extension Replica {
  package func produce(
    _ writes: [TopicWrite], trace: TraceContext?,
    completion: @escaping (Result<[AppendResult], ProduceError>) -> Void
  ) {
    let bytes: Int
    do throws(ProduceError) {
      bytes = try admit(writes)
    } catch {
      metrics.rejected.increment(by: writes.reduce(0) { $0 + Int64($1.count) })
      return completion(.failure(error))
    }
    // All of a call's records are in one entry.
    if state.proposals.hasOpenTopics, state.proposals.openTopicBytes + bytes > configuration.maximumBatchBytes {
      proposeTurn()
    }
    guard let write = writes.first, let producer = write.producer else {
      return append(writes, trace, completion)
    }
    precondition(writes.count == 1, "records of a producer for \(writes.count) partitions at once")
    // Whether it is a retry is told by all that was proposed before it.
    if state.proposals.holds(producer, in: write.partition) { proposeTurn() }
    produceOnce(write, producer, trace, completion)
  }

  /// - Returns: about how many bytes the records take in an entry.
  func admit(
    _ writes: [TopicWrite], extraBytes: Int = 0, as priority: SpacePriority = .producer
  ) throws(ProduceError) -> Int {
    if let refusal = refusalToProduce { throw refusal }
    guard let proposedTopics = state.views.proposed.topics else { throw .notReady }
    if !writes.isEmpty, let refusal = refusalForMemory(as: priority) { throw refusal }
    var bytes = 0
    for write in writes {
      guard write.partition != .log,
        proposedTopics.isLive(write.partition)
          || PlantedNodeFault.writesToDeletedTopics.isPlanted && topics?.isLive(write.partition) == true
      else { throw .partitionDeleted }
      if let refusal = state.views.proposed.mirrors?.refusal(toWrite: write.partition, in: proposedTopics) {
        throw .mirrored(refusal)
      }
      bytes += RecordBatch.topicOverheadBytes
      switch write.contents {
      case .batch(let batch): bytes += batch.byteCount
      case .records(let records):
        for record in records {
          let size = record.byteCount
          if size > batchLimits.maximumRecordBytes {
            let maximum = limits(for: [write]).maximumRecordBytes
            guard size <= maximum else { throw .recordTooLarge(bytes: size, maximum: maximum) }
          }
          bytes += size + TopicRecord.overheadBytes
        }
      }
    }
    if bytes > batchLimits.maximumBatchBytes {
      let maximum = limits(for: writes).maximumBatchBytes
      guard bytes <= maximum + extraBytes else { throw .batchTooLarge(bytes: bytes, maximum: maximum) }
    }
    if let overload = overload(adding: bytes, as: priority) { throw overload }
    return bytes
  }

  /// The limits of the topic that allows most. Small writes need not look their topics up.
  func limits(for writes: [TopicWrite]) -> ProducerBatch.Limits {
    let topics = state.views.proposed.topics
    return batchLimits.raised(
      to: writes.compactMap { topics?.topic(of: $0.partition)?.settings.maximumBatchBytes }.max())
  }

  private func append(_ writes: [TopicWrite], _ trace: TraceContext?, _ completion: @escaping Proposals.TopicCompletion)
  {
    state.proposals.append(writes, completion)
    state.proposals.trace(trace)
    proposeLater()
  }

  /// Records of a producer that numbers them.
  private func produceOnce(
    _ write: TopicWrite, _ producer: TopicProducer, _ trace: TraceContext?,
    _ completion: @escaping Proposals.TopicCompletion
  ) {
    let count = write.count
    func refuse(_ error: ProduceError) {
      metrics.rejected.increment(by: Int64(count))
      completion(.failure(error))
    }
    if let name = write.transactionalID,
      let refusal = state.views.proposed.transactions?.refusal(of: producer, named: name, in: write.partition)
    {
      // Only a leader that can still commit knows that this is final.
      return propose([.transactionChange(.none, timestamp: environment.time)]) { refuse($0 ?? .transaction(refusal)) }
    }
    func refuseAsLeader(_ error: ProduceError) { confirmLeadership { refuse($0 ?? error) } }
    guard let verdict = judge(write, of: producer) else { return refuse(.notReady) }
    if plantedFaultAccepts(verdict) { return append([write], trace, completion) }
    switch verdict {
    case .next:
      if let refusal = state.quota.reservePair(of: producer, for: write, termAsLeader: termAsLeader) {
        state.reports.refusals.fullTable.refused()
        return refuse(refusal)
      }
      append([write], trace, completion)
    case .duplicate(let offset):
      state.proposals.retry(
        of: AppendResult(partition: write.partition, offset: offset, count: count, isDuplicate: true), completion)
    case .fenced(let epoch): refuseAsLeader(.producerFenced(epoch: UInt16(epoch)))
    case .tooOld(let next): refuseAsLeader(.sequenceTooOld(sequence: UInt64(producer.sequence), next: UInt64(next)))
    case .gap(let expected):
      refuseAsLeader(.sequenceGap(sequence: UInt64(producer.sequence), expected: UInt64(expected)))
    case .full:
      state.reports.refusals.fullTable.refused()
      refuse(.tooManyProducers("\(verdict)"))
    }
  }

  /// Divides the table of idempotent producers among these teams. Call on `eventLoop`.
  package func setTeams(_ lookup: @escaping TeamLookup) { state.quota.teams = lookup }

  /// Call it once a second.
  func reviewProducerShares() {
    guard state.quota.tick() else { return }
    proposeTurn()
    state.quota.review(termAsLeader: termAsLeader, areAllProposed: !state.proposals.hasOpenTopics)
  }
}

// The steps of `produceOnce` in which a fault can be planted.
extension Replica {
  /// Returns nil while the tables are unknown. No copy of one may outlive this call: the next entry would copy it all.
  private func judge(_ write: TopicWrite, of producer: TopicProducer) -> TopicProducers.Verdict? {
    let isTransactional = write.transactionalID != nil && !PlantedNodeFault.retryOfAbortedBatch.isPlanted
    let table =
      PlantedNodeFault.retriesOfCommittedBatchesOnly.isPlanted ? producers : state.views.proposed.topicProducers
    return table?.verdict(
      on: producer, to: write.partition, count: write.count, at: environment.time,
      within: isTransactional ? state.views.proposed.transactions : nil)
  }

  private func plantedFaultAccepts(_ verdict: TopicProducers.Verdict) -> Bool {
    switch verdict {
    case .next, .full: PlantedNodeFault.producerNotRemembered.isPlanted
    default: false
    }
  }
}
