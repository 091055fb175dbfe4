import CommitLog
import CoreMetrics
import LogFormat
package import NIOCore
import Raft
package import ReplicaInterface
import ReplicatedState
package import Telemetry

/// Accepts or refuses records of `log`, and proposes the writes of a turn.
extension Replica {
  package func produce(
    _ value: ByteBuffer, trace: TraceContext?,
    completion: @escaping (Result<ProducedRecord, ProduceError>) -> Void
  ) {
    if let error = refusal(of: value) {
      metrics.rejected.increment()
      return completion(.failure(error))
    }
    let proposals = state.proposals
    proposals.append(
      value, targetBytes: configuration.maximumBatchBytes, maximumBytes: batchLimits.maximumBatchBytes,
      .init(body: completion))
    proposals.trace(trace)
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
    if state.isLeader, proposedVersion < .oldestServed { return .oldVersion(proposedVersion) }
    if let refusal = state.disk.refusal { return .refused(refusal) }
    return state.isLeader ? nil : .notLeader(nil)
  }

  /// The error for a write that finds too little disk or queue space, or nil. Bytes not yet proposed count together
  /// with proposed ones: the core bounds the rest.
  func overload(adding bytes: Int, as priority: SpacePriority = .producer) -> ProduceError? {
    let state = state
    if state.files.space.shortage?.admits(priority) == false { return .refused(.noSpace(file: log.path)) }
    let queued = state.proposals.queuedBytes + state.admittingBytes
    // A node with little memory still takes any write by itself.
    let limit = queued == 0 ? configuration.raft.maximumUncommittedBytes : configuration.maximumUncommittedBytes
    guard queued + bytes > limit else { return nil }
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
    state.admittingBytes += batch.byteCount
    environment.runComputing {
      Result { () throws(ProduceError) in try ProducerBatch(batch, limits: limits) }
    }.assumeIsolated().whenComplete { result in
      self.state.admittingBytes -= batch.byteCount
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
    let completion = Proposals.Completion(body: completion)
    // Earlier records must stay in front of it.
    state.proposals.closeOpenBatch()
    guard batch.batch.producer.id != 0 else {
      state.proposals.append(entry: batch.batch, completion)
      state.proposals.trace(trace)
      return proposeLater()
    }
    // Whether it is a retry is told by all that was proposed before it.
    proposeTurn()
    produceOnce(batch.batch, trace, completion)
  }

  /// A batch of a producer that numbers its records.
  private func produceOnce(
    _ batch: RecordBatch, _ trace: TraceContext?, _ completion: Proposals.Completion
  ) {
    let producer = batch.producer
    func refuse(_ error: ProduceError) {
      metrics.rejected.increment(by: Int64(batch.count))
      completion(.failure(error))
    }
    func refuseAsLeader(_ error: ProduceError) { confirmLeadership { refuse($0 ?? error) } }
    // No copy of a table may outlive this statement: the next entry would have to copy all of it.
    guard let verdict = state.views.proposed.producers?.verdict(on: producer, count: batch.count) else {
      return refuse(.notReady)
    }
    switch verdict {
    case .next:
      state.proposals.append(entry: batch, completion)
      state.proposals.trace(trace)
      proposeTurn()
    case .duplicate(let offset):
      state.proposals.retry(
        at: offset, term: state.cluster.role.term, hasCommittedInTerm: state.ask { $0.hasCommittedInTerm }, completion)
    case .fenced(let epoch): refuseAsLeader(.producerFenced(epoch: epoch))
    case .tooOld(let next): refuseAsLeader(.sequenceTooOld(sequence: producer.sequence, next: next))
    case .gap(let expected): refuseAsLeader(.sequenceGap(sequence: producer.sequence, expected: expected))
    }
  }

  /// Call it before a producer is refused for its epoch or sequence. Producers respond to that by numbering their batches anew, so
  /// the verdict of a leader that was deposed without knowing it would duplicate records.
  ///
  /// - Parameter completion: gets nil once a quorum has confirmed that this node still leads in the present term.
  func confirmLeadership(_ completion: @escaping (ProduceError?) -> Void) {
    let term = termAsLeader
    confirmCopy { result in
      if case .success = result, term != nil, self.termAsLeader == term { return completion(nil) }
      completion(self.refusalToProduce ?? .notReady)
    }
  }

  // MARK: Proposing

  /// At the end of this turn of the loop: all calls that it reads from its sockets share a proposal.
  func proposeLater() {
    let state = state
    guard !state.steps.isProposalScheduled else { return }
    state.steps.isProposalScheduled = true
    eventLoop.assumeIsolated().execute {
      state.steps.isProposalScheduled = false
      // The first records after a machine has slept must not get the time from before.
      if self.clock.hasStepped { self.reviewClock() }
      self.proposeTurn()
    }
  }

  package func proposeTurn() {
    let state = state
    guard state.proposals.closeTurn() else { return }
    precondition(
      !state.steps.isStepping, "a proposal while the core's actions are carried out: it would come out of order")
    let request = state.steps.makeRequest()
    let entries = state.proposals.takeTurn(as: request)
    state.files.space.proposed(bytes: entries.reduce(0) { $0 + $1.byteCount })
    step(.propose(consume entries, request))
    precondition(!state.proposals.awaitsCore, "the core neither accepted nor refused proposal \(request.number)")
  }

  /// Proposes entries at once, so that the next decision knows of them.
  ///
  /// - Parameter completion: gets nil when all are committed.
  func propose(_ entries: [RecordBatch], _ completion: @escaping (ProduceError?) -> Void) {
    append(entries, completion)
    proposeTurn()
  }

  /// Adds entries to the open turn.
  ///
  /// - Parameter records: of topics, in the last entry.
  func append(_ entries: [RecordBatch], records: Int = 0, _ completion: @escaping (ProduceError?) -> Void) {
    let finish = Proposals.Completion { result in
      if case .failure(let error) = result { completion(error) } else { completion(nil) }
    }
    for (index, entry) in entries.enumerated() {
      let isLast = index == entries.count - 1
      state.proposals.append(entry: entry, records: isLast ? records : 0, isLast ? finish : nil)
    }
  }

  func refused(_ request: RequestID, _ refusal: ProposalRefusal) {
    let error: ProduceError =
      switch refusal {
      case .notLeader(let leader): .notLeader(leader.map(state.hint))
      case .transferring(let target): .transferring(to: state.hint(target))
      case .overloaded(let bytes): .overloaded(queuedBytes: bytes)
      case .noSpace: .refused(state.disk.refusal ?? .noSpace(file: log.path))
      }
    guard state.proposals.refused(request, error) else { return }
    if case .overloaded = error { state.reports.refusals.overload.refused() }
  }
}
