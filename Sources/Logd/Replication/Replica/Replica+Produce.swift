import CommitLog
import CoreMetrics
package import NIOCore
import Raft
package import Telemetry

/// From records to proposals.
extension Replica {
  package func produce(
    _ value: ByteBuffer, trace: TraceContext?,
    completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) {
    let state = state
    if let error = refusal(of: value) {
      metrics.rejected.increment()
      return completion(.failure(error))
    }
    if state.proposals.open.count == 0 {
      state.proposals.openTime = environment.time
    } else if state.proposals.open.byteCount(appending: value.readableBytes) > batchLimits.maximumBatchBytes {
      state.proposals.closeOpenBatch()
    }
    state.proposals.open.append(value, timestamp: state.proposals.openTime)
    state.proposals.openCompletions.append(.init(body: completion))
    follow(trace)
    if state.proposals.open.byteCount >= configuration.maximumBatchBytes { state.proposals.closeOpenBatch() }
    proposeLater()
  }

  private func refusal(of value: ByteBuffer) -> ProduceError? {
    if let refusal = refusalToProduce { return refusal }
    guard value.readableBytes <= configuration.maximumRecordBytes else {
      return .recordTooLarge(bytes: value.readableBytes, maximum: configuration.maximumRecordBytes)
    }
    return overload(adding: value.readableBytes)
  }

  /// Why this node takes nothing.
  package var refusalToProduce: ProduceError? {
    let state = state
    guard state.shutdown.isAccepting else { return .shuttingDown }
    if !state.isLeader, let leader = state.leaderHint { return .notLeader(leader) }
    if let refusal = state.disk.refusal { return .refused(refusal) }
    return state.isLeader ? nil : .notLeader(nil)
  }

  /// What is not proposed yet counts with what is: the core bounds the rest.
  func overload(adding bytes: Int) -> ProduceError? {
    let state = state
    if state.files.shortage != nil { return .refused(.noSpace(file: log.path)) }
    let notProposed =
      state.proposals.open.byteCount + state.topics.open.byteCount + state.proposals.turn.bytes
      + state.proposals.admittingBytes
    let queued = state.proposals.pending.bytes + notProposed
    guard queued + bytes > configuration.maximumUncommittedBytes else { return nil }
    state.reports.refusals.overload.refused()
    return .overloaded(queuedBytes: queued)
  }

  package func admit(_ encoded: ByteBuffer, completion: @escaping (Result<ProducerBatch, ProduceError>) -> Void) {
    let limits = batchLimits
    let batch: RecordBatch
    do throws(ProduceError) {
      if let refusal = refusalToProduce { throw refusal }
      batch = try ProducerBatch.decode(encoded, limits: limits).detached()
      if batch.codec == .none { return completion(.success(try ProducerBatch(batch, limits: limits))) }
      if let error = overload(adding: batch.byteCount) { throw error }
    } catch {
      metrics.rejected.increment()
      return completion(.failure(error))
    }
    state.proposals.admittingBytes += batch.byteCount
    environment.runBlocking {
      Result { () throws(ProduceError) in try ProducerBatch(batch, limits: limits) }
    }.assumeIsolated().whenComplete { result in
      self.state.proposals.admittingBytes -= batch.byteCount
      // The pool fails what it is given once it has shut down.
      let checked = (try? result.get()) ?? .failure(.shuttingDown)
      if case .failure = checked { self.metrics.rejected.increment(by: Int64(batch.count)) }
      completion(checked)
    }
  }

  package func produce(
    _ batch: ProducerBatch, trace: TraceContext?, completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) {
    if let refusal = refusalToProduce ?? overload(adding: batch.batch.byteCount) {
      metrics.rejected.increment(by: Int64(batch.count))
      return completion(.failure(refusal))
    }
    let completion = ReplicaState.Completion(body: completion)
    // Earlier records must stay in front of it.
    state.proposals.closeOpenBatch()
    guard batch.batch.producer.id != 0 else {
      state.proposals.turn.append(batch.batch, [completion])
      follow(trace)
      return proposeLater()
    }
    // Whether it is a retry is told by all that was proposed before it.
    proposeTurn()
    produceOnce(batch.batch, trace, completion)
  }

  /// A batch of a producer that numbers its records.
  private func produceOnce(
    _ batch: RecordBatch, _ trace: TraceContext?, _ completion: ReplicaState.Completion
  ) {
    let producer = batch.producer
    func refuse(_ error: ProduceError) {
      metrics.rejected.increment(by: Int64(batch.count))
      completion(.failure(error))
    }
    func refuseAsLeader(_ error: ProduceError) { confirmLeadership { refuse($0 ?? error) } }
    guard let producers = state.ledger.producers else { return refuse(.notReady) }
    switch producers.verdict(on: producer, count: batch.count) {
    case .next:
      state.proposals.turn.append(batch, [completion])
      follow(trace)
      proposeTurn()
    case .duplicate(let offset):
      metrics.duplicates.increment()
      acknowledgeRetry(at: offset, completion)
    case .fenced(let epoch): refuseAsLeader(.producerFenced(epoch: epoch))
    case .tooOld(let next): refuseAsLeader(.sequenceTooOld(sequence: producer.sequence, next: next))
    case .gap(let expected): refuseAsLeader(.sequenceGap(sequence: producer.sequence, expected: expected))
    }
  }

  /// The retried batch is in the log. If it is from this term and no longer pending, it is committed. An older one is committed
  /// with this leader's first entry.
  private func acknowledgeRetry(at offset: Offset, _ completion: ReplicaState.Completion) {
    let state = state
    if state.proposals.pending.join(completion, at: offset) { return }
    let retry = ProducedRecord(offset: offset, term: state.cluster.role.term, isDuplicate: true)
    if state.core.hasCommittedInTerm { return completion(.success(retry)) }
    state.proposals.retriesOfEarlierTerms.append { completion($0.map { retry }) }
  }

  // MARK: Proposing

  /// At the end of this turn of the loop: all calls that it reads from its sockets share a proposal.
  func proposeLater() {
    let state = state
    guard !state.proposals.isScheduled else { return }
    state.proposals.isScheduled = true
    eventLoop.assumeIsolated().execute {
      state.proposals.isScheduled = false
      self.proposeTurn()
    }
  }

  package func proposeTurn() {
    let state = state
    state.proposals.closeOpenBatch()
    closeOpenTopics()
    guard !state.proposals.turn.batches.isEmpty else { return }
    precondition(
      !state.steps.isStepping, "a proposal while the core's actions are carried out: it would come out of order")
    var turn = ReplicaState.Turn()
    swap(&turn, &state.proposals.turn)
    let request = state.steps.makeRequest()
    let batches = turn.takeBatches()
    state.proposals.current = (request, turn)
    step(.propose(consume batches, request))
    precondition(state.proposals.current == nil, "the core neither accepted nor refused proposal \(request.number)")
  }

  func accepted(_ request: RequestID, _ index: LogIndex, _ baseOffset: Offset, _ term: Term) {
    guard let turn = state.proposals.takeCurrent(request) else { return }
    var next = index
    var offset = baseOffset
    var last = index
    let now = environment.now
    for batch in turn.summaries {
      state.proposals.pending.append(
        .init(
          index: next, term: term, baseOffset: offset, bytes: batch.bytes, records: batch.records,
          proposedAt: now, completions: batch.completions))
      last = next
      next = next.advanced(by: 1)
      offset = offset.advanced(by: batch.offsets)
    }
    metrics.queuedBytes.record(state.proposals.pending.bytes)
    updateTraces { $0.proposed(through: last, term, at: $1) }
  }

  func refused(_ request: RequestID, _ refusal: ProposalRefusal) {
    guard let turn = state.proposals.takeCurrent(request) else { return }
    state.proposals.traces.refused()
    let error: ProduceError =
      switch refusal {
      case .notLeader(let leader): .notLeader(leader.map(state.hint))
      case .transferring(let target): .transferring(to: state.hint(target))
      case .overloaded(let bytes): .overloaded(queuedBytes: bytes)
      case .noRoom: .refused(state.disk.refusal ?? .noSpace(file: log.path))
      }
    if case .overloaded = error { state.reports.refusals.overload.refused() }
    metrics.rejected.increment(by: turn.summaries.reduce(0) { $0 + Int64($1.records) })
    deliver {
      for completion in turn.summaries.flatMap(\.completions) { completion(.failure(error)) }
    }
  }

  func fail(_ proposals: [PendingProposals<ReplicaState.Completion>.Proposal], _ error: ProduceError) {
    guard let first = proposals.first else { return }
    updateTraces { $0.abandoned(from: first.index, why: "\(error)", at: $1) }
    metrics.rejected.increment(by: proposals.reduce(0) { $0 + Int64($1.records) })
    deliver {
      for proposal in proposals {
        for completion in proposal.completions + proposal.retries { completion(.failure(error)) }
      }
      self.finishDrainIfIdle()
    }
  }
}
