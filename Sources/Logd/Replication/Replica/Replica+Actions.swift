import CommitLog
import CoreMetrics
import DequeModule
import Logging
import NIOCore
import Raft
import Synchronization

/// Carries out the core's actions.
extension Replica {
  func carryOut(_ action: Action) {
    switch action {
    case .append(let batches, let id): append(batches, id)
    case .truncate(let index, let id): truncate(from: index, id)
    case .reset(let snapshot, let id): reset(to: snapshot, id)
    case .save(let hardState, let id):
      submit { (writer) throws(LogWriterError) in
        try writer.submitVote(hardState.encoded(), ticket: WriteTicket(id))
      }
    case .send(let message, let receiver):
      state.peers.hasSent = true
      followMessage(message, to: receiver)
      state.peers.transport?.send(message, to: receiver)
    case .fetch(let id, let index, let bytes): fetch(id, from: index, maximumBytes: bytes)
    case .fetchSnapshot(let id): fetchSnapshot(id)
    case .commit(let index): commit(through: index)
    case .accepted(let request, let index, let offset, let term): accepted(request, index, offset, term)
    case .refusedProposal(let request, let refusal): refused(request, refusal)
    case .changed(let request, let result): answerChange(request, result)
    case .readIndex(let request, let result): readAnswered(request, result)
    case .roleChanged(let summary): roleChanged(to: summary)
    case .configurationChanged(let entry, let isCommitted): configurationChanged(to: entry, isCommitted: isCommitted)
    case .probeStorage:
      submit { (writer) throws(LogWriterError) in try writer.submitRoomProbe(bytes: Self.roomProbeBytes) }
    case .entriesLost(let last, let lost):
      metrics.losses.increment()
      logger.error(
        "the disk has lost entries that this node had acknowledged",
        metadata: ["last_index": "\(last)", "had_index": "\(lost)", "what_to_do": "\(Self.lossRemedy)"])
    case .lossEnded:
      logger.notice("the node has caught up with the entries that its disk had lost")
      // The next start removes it if this fails.
      _ = environment.runBlocking { [log] in try log.removeDamagedTail() }
    }
  }

  static let lossRemedy =
    "check the disk. The node gets them back from a leader and cannot lead until then; if no other member has them, "
    + "stop it and accept the loss with 'logctl log repair --discard-from-damage'"

  /// What a full disk must have free again before this node takes part: a batch of the default size, and the file system's own.
  private static let roomProbeBytes = 2 << 20

  // MARK: Log

  private func append(_ batches: [RecordBatch], _ id: WriteID) {
    state.readable.appended(batches)
    state.ledger.appended(batches)
    state.topics.readable.appended(batches)
    submit { (writer) throws(LogWriterError) in try writer.submit(batches, ticket: WriteTicket(id)) }
  }

  private func truncate(from index: LogIndex, _ id: WriteID) {
    fail(state.proposals.pending.takeTruncated(from: index), .leadershipLost)
    state.readable.truncated(from: index)
    state.ledger.truncating(from: index, WriteTicket(id))
    state.topics.readable.truncated(from: index)
    metrics.truncations.increment()
    logger.notice("truncating entries that the leader does not have", metadata: ["from_index": "\(index)"])
    submit { (writer) throws(LogWriterError) in try writer.submitTruncation(from: index, ticket: WriteTicket(id)) }
  }

  private func reset(to snapshot: Snapshot, _ id: WriteID) {
    guard let derived = DerivedState(decodingForReplica: snapshot.state) else {
      // Another version's, perhaps. Going on without it would lose what producers sent.
      preconditionFailure("the state of the snapshot at \(snapshot.start) cannot be read; it was checked when it came")
    }
    fail(state.proposals.pending.takeAll(), .leadershipLost)
    state.readable.reset(to: snapshot.start)
    let known = PlantedNodeFault.startWithoutState.isPlanted ? DerivedState() : derived
    state.ledger.reset(to: known)
    state.topics.readable.reset(to: known, start: snapshot.start)
    publishExtent()
    metrics.snapshotsInstalled.increment()
    logger.notice(
      "replacing the log with the leader's snapshot",
      metadata: ["next_index": "\(snapshot.start.nextIndex)", "start_offset": "\(snapshot.start.nextOffset)"])
    submit { (writer) throws(LogWriterError) in
      try writer.submitReset(to: snapshot.start, state: derived, ticket: WriteTicket(id))
    }
  }

  /// A writer that has just refused something says so by an event, which makes void what is submitted until then.
  func submit(_ work: (LogWriter) throws(LogWriterError) -> Void) {
    do throws(LogWriterError) {
      guard let writer = writer.withLock({ $0 }) else { return }
      try work(writer)
    } catch {
      switch error {
      case .refusing, .failed, .stopped: break
      case .queueFull(let queued, let limit):
        preconditionFailure("\(queued) bytes wait for the disk, more than \(limit): the core bounds them below that")
      }
    }
  }

  // MARK: Reading for followers

  private func fetch(_ id: FetchID, from index: LogIndex, maximumBytes: Int) {
    if let batches = log.readCached(from: index, maximumBytes: maximumBytes) {
      return step(.fetched(id, batches))
    }
    environment.runBlocking { [log] in
      try log.read(from: index, maximumBytes: maximumBytes)
    }.assumeIsolated().whenComplete { result in
      if case .failure(let error) = result {
        self.logger.warning("cannot read entries for a follower", metadata: ["index": "\(index)", "error": "\(error)"])
      }
      self.step(.fetched(id, (try? result.get()) ?? []))
    }
  }

  private func fetchSnapshot(_ id: FetchID) {
    environment.runBlocking { [log] in
      let (start, derived) = try log.startState()
      return Snapshot(start: start, derived)
    }.assumeIsolated().whenComplete { result in
      if case .failure(let error) = result {
        self.logger.warning("cannot read the log's start for a follower", metadata: ["error": "\(error)"])
      }
      self.step(.snapshotFetched(id, (try? result.get()) ?? nil))
    }
  }

  // MARK: Commit

  private func commit(through index: LogIndex) {
    let committed = state.proposals.pending.takeCommitted(through: index)
    if !committed.isEmpty {
      let now = environment.now
      withTraceOfCommit(through: index) {
        for proposal in committed { metrics.committed(proposal.records, after: now - proposal.proposedAt) }
      }
      updateTraces { $0.committed(through: index, at: $1) }
      deliver {
        self.acknowledge(committed)
        self.updateTraces { $0.answered(at: $1) }
      }
    }
    if !state.proposals.retriesOfEarlierTerms.isEmpty, state.core.hasCommittedInTerm {
      endRetriesOfEarlierTerms(.success(()))
    }
    if let start = state.ledger.committed(through: index) {
      publishExtent()
      guard !start.hasTopics else { return }
      submit { (writer) throws(LogWriterError) in try writer.submitRemoval(before: start.offset, committed: index) }
    }
  }

  private func acknowledge(_ committed: [PendingProposals<ReplicaState.Completion>.Proposal]) {
    for proposal in committed {
      var place = ProducedRecord(offset: proposal.baseOffset, term: proposal.term)
      for completion in proposal.completions {
        completion(.success(place))
        place.offset = Offset(place.offset.rawValue + 1)
      }
      place = ProducedRecord(offset: proposal.baseOffset, term: proposal.term, isDuplicate: true)
      for completion in proposal.retries { completion(.success(place)) }
    }
    finishDrainIfIdle()
  }

  func endRetriesOfEarlierTerms(_ result: Result<Void, ProduceError>) {
    let retries = state.proposals.retriesOfEarlierTerms
    state.proposals.retriesOfEarlierTerms = []
    deliver { for retry in retries { retry(result) } }
  }
}

/// What the storage thread tells, on the event loop.
extension Replica {
  func handle(_ event: LogWriterEvent) {
    guard !state.shutdown.isClosed else { return }
    switch event {
    case .flushed(let flushed, let ticket, let statistics):
      metrics.flushed(statistics)
      updateTraces { $0.written(before: flushed.end.nextIndex, statistics, at: $1) }
      written(ticket)
    case .truncated(let end, let derived, let ticket):
      state.ledger.truncated(derived, end: end, ticket)
      state.topics.readable.found(derived, end: end)
      written(ticket)
    case .reset(_, let ticket), .voteSaved(let ticket): written(ticket)
    case .removed(let start): step(.startMoved(start))
    case .removalRefused(let error):
      logger.warning(
        "retention could not delete all expired segments: the next check will try again",
        metadata: ["error": "\(error)"])
    case .clusterIDRefused(let error):
      state.affiliation.notedID = nil
      logger.warning("cannot save the cluster's ID beside the log", metadata: ["error": "\(error)"])
    case .clusterBeginning: newClusterNoted()
    case .clusterBeginningRefused(let error):
      logger.error("cannot save the start of a new cluster: nothing was changed", metadata: ["error": "\(error)"])
      newClusterRefused()
    case .clusterBegunRefused(let error):
      logger.warning("cannot save that the new cluster has started", metadata: ["error": "\(error)"])
      state.affiliation.owesBeginning = true
    case .probed(true): roomReturned()
    case .probed(false):
      // This node cannot catch up until it has room, so its readers should try another node.
      endReads { _ in true }
      runDeliveries()
    case .refused(let end, let error): storageRefused(end, error)
    case .failed(let error):
      // The kernel has marked the pages clean: nobody knows what is on the disk, and a second fsync would say yes.
      // What was acknowledged is safe; recovery at the next start finds the rest.
      logger.critical("the log has failed: ending the process", metadata: ["error": "\(error)"])
      fatalError("the log has failed: \(error)")
    }
    metrics.extent(extent, queuedBytes: state.proposals.pending.bytes)
  }

  private func written(_ ticket: WriteTicket?) {
    guard let ticket else { return }
    step(.written(WriteID(number: ticket.rawValue)))
  }

  /// No records are written any more until there is room: a leader steps down, a follower takes none. What the cluster needs besides
  /// them is written from what the log keeps in reserve.
  private func storageRefused(_ end: LogEnd, _ error: LogError) {
    logger.error("the log refuses writes", metadata: ["error": "\(error)", "end": "\(end)"])
    metrics.refusals.increment()
    state.disk.refusal = error
    // Of all that is pending, nothing from there on was written here. Others may have it.
    let isAlone = state.cluster.members?.voters == [peer]
    fail(state.proposals.pending.takeTruncated(from: end.nextIndex), isAlone ? .refused(error) : .leadershipLost)
    state.ledger.refused()
    // What waited behind the refused write was dropped, this note too.
    newClusterRefused()
    writer.withLock { $0?.resume() }
    step(.refused(end: end))
    noteCommitted()
  }

  /// Saves the commit index: after a restart with a full disk, there may be no leader to say what can be deleted.
  func noteCommitted() {
    let committed = state.readable.end.lastIndex
    guard state.disk.refusal != nil, committed > state.disk.notedCommit else { return }
    state.disk.notedCommit = committed
    submit { (writer) throws(LogWriterError) in try writer.submitCommitNote(committed) }
  }

  private func roomReturned() {
    logger.notice("the log has room again")
    state.disk.refusal = nil
    step(.roomReturned)
  }
}

extension WriteTicket {
  init(_ id: WriteID) {
    self.init(id.number)
  }
}

extension Snapshot {
  /// nil when the log has no configuration before its start, so that nobody can be told of it.
  init?(start: LogEnd, _ derived: DerivedState) {
    guard let noted = derived.configuration, let configuration = Raft.Configuration(decoding: noted.payload) else {
      return nil
    }
    self.init(
      start: start, configuration: .init(index: noted.index, configuration: configuration),
      state: derived.encodedForReplica())
  }
}
