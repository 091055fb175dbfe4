import CommitLog
import CoreMetrics
import LogFormat
import Logging
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

/// Carries out the core's actions.
extension Replica {
  func carryOut(_ action: Action) {
    switch action {
    case .append(let batches, let id): append(batches, id)
    case .truncate(let index, let id): truncate(from: index, id)
    case .reset(let snapshot, let id): reset(to: snapshot, id)
    case .save(let hardState, let id):
      storage.submit { (writer) throws(LogWriterError) in
        try writer.submitVote(hardState.encoded(), ticket: WriteTicket(id))
      }
    case .send(let message, let receiver):
      state.peers.hasSent = true
      tellHistory(before: message)
      state.proposals.tracer?.traceSent(message, to: receiver)
      state.peers.transport?.send(message, to: receiver)
    case .fetch(let id, let index, let bytes): fetch(id, from: index, maximumBytes: bytes)
    case .fetchSnapshot(let id): fetchSnapshot(id)
    case .commit(let index): committed(through: index)
    case .accepted(let request, let index, let offset, let term): state.proposals.accepted(request, index, offset, term)
    case .refusedProposal(let request, let refusal): refused(request, refusal)
    case .changed(let request, let result): answerChange(request, result)
    case .readIndex(let request, let result): state.readers.answered(request, result, cause: state.disk.cause)
    case .roleChanged(let summary): roleChanged(to: summary)
    case .configurationChanged(let entry, let isCommitted): configurationChanged(to: entry, isCommitted: isCommitted)
    case .probeStorage:
      storage.submit { (writer) throws(LogWriterError) in try writer.submitSpaceProbe(bytes: Self.spaceProbeBytes) }
    case .entriesLost(let last, let lost):
      metrics.losses.increment()
      logger.error(
        "the disk has lost entries that this node had acknowledged",
        metadata: ["last_index": "\(last)", "had_index": "\(lost)", "what_to_do": "\(Self.lossRemedy)"])
    case .lossEnded:
      logger.notice("the node has caught up with the entries that its disk had lost")
      // The next start removes it if this fails.
      _ = environment.runBlocking { [log] in try log.removeDamagedTail() }
    case .diskStalled: diskStalled()
    case .diskResumed: diskResumed()
    case .handingOver(let target, let reason): reportHandover(to: target, because: reason)
    case .tailVerified: _ = environment.runBlocking { [log] in log.noteVerifiedTail() }
    case .electionDelayed(let members):
      logger.warning(
        "after a loss of power, this node waits for other members before it votes",
        metadata: ["members": "\(members.names)", "what_to_do": "\(delayRemedy)"])
    case .membersSkipped(let members, let last):
      metrics.unverifiedVotes.increment()
      logger.error(
        "after a loss of power, this node has voted without members that may have acknowledged entries",
        metadata: ["members": "\(members.names)", "last_index": "\(last)", "what_to_do": "\(Self.skipRemedy)"])
    }
  }

  var delayRemedy: String {
    "start them. Otherwise it votes without them after \(configuration.raft.absentMemberTimeout.components.seconds) s"
  }

  static let skipRemedy =
    "copy their data directories before they start again, because they will truncate what the leader lacks; "
    + "'logctl log dump' prints it. Records are missing only if this node's disk has damaged or dropped its last write"

  static let lossRemedy =
    "check the disk. The node gets them back from a leader and cannot lead until then. "
    + "\(LogRepair.recoveryAdvice). If no other member has them, stop it and accept the loss with "
    + "'logctl log repair --discard-from-damage'"

  /// The space that a full disk must regain before this node takes part again: a batch of the default size, plus the
  /// file system's overhead.
  private static let spaceProbeBytes = 2 << 20

  // MARK: Log

  private func append(_ batches: [RecordBatch], _ id: WriteID) {
    state.views.appended(batches)
    for batch in batches { state.clocks.keeper.appended(batch.index, in: batch.term, at: batch.appendTime) }
    storage.submit { (writer) throws(LogWriterError) in try writer.submit(batches, ticket: WriteTicket(id)) }
  }

  private func truncate(from index: LogIndex, _ id: WriteID) {
    state.proposals.failPending(from: index, .leadershipLost)
    state.views.truncated(from: index, WriteTicket(id))
    metrics.truncations.increment()
    logger.notice("truncating entries that the leader does not have", metadata: ["from_index": "\(index)"])
    storage.submit { (writer) throws(LogWriterError) in
      try writer.submitTruncation(from: index, isReplicated: hasOtherVoters, ticket: WriteTicket(id))
    }
  }

  private func reset(to snapshot: Snapshot, _ id: WriteID) {
    guard let derived = DerivedState(decodingForReplica: snapshot.state) else {
      // Another version's, perhaps. Going on without it would lose what producers sent.
      preconditionFailure("the state of the snapshot at \(snapshot.start) cannot be read; it was checked when it came")
    }
    state.proposals.failPending(.leadershipLost)
    state.views.reset(to: derived, start: snapshot.start)
    state.clocks.keeper.reset(
      to: LogTail(term: snapshot.start.lastTerm, newest: nil, latest: derived.maximumAppendTime),
      before: snapshot.start.nextIndex)
    state.readers.logReplaced()
    state.readers.hasHadFiles = false
    recordExtent()
    metrics.snapshotsInstalled.increment()
    logger.notice(
      "replacing the log with the leader's snapshot",
      metadata: ["next_index": "\(snapshot.start.nextIndex)", "start_offset": "\(snapshot.start.nextOffset)"])
    storage.submit { (writer) throws(LogWriterError) in
      try writer.submitReset(to: snapshot.start, state: derived, ticket: WriteTicket(id))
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
      if case let start = self.log.start, index < start.nextIndex {
        // The storage thread reports a removal only after its last segment. The follower needs the snapshot.
        self.step(.startMoved(start))
      } else if case .failure(let error) = result {
        self.logger.warning("cannot read entries for a follower", metadata: ["index": "\(index)", "error": "\(error)"])
      }
      self.step(.fetched(id, (try? result.get()) ?? []))
    }
  }

  private func fetchSnapshot(_ id: FetchID) {
    let next = state.ask { $0.nextIndex(awaiting: id) }
    environment.runBlocking { [log] in
      let (start, derived) = try log.startState()
      // A snapshot replaces the follower's log, which may be the last copy of what this one has lost.
      let lost = Completeness(try log.front(), by: log.derivedState, isCurrent: true).lostEntries
      if let lost, let next, lost.lowerBound < next {
        // Without that follower there may be no quorum, which the usual check of the log waits for.
        self.updateFiles { if $0.completeness == .awaitsEntries { $0.completeness = .lost(lost) } }
        throw LogError.elsewhere(why: "its oldest segments are missing, and the follower may have their last copy")
      }
      return Snapshot(start: start, derived)
    }.assumeIsolated().whenComplete { result in
      if case .failure(let error) = result {
        self.logger.warning("cannot read the log's start for a follower", metadata: ["error": "\(error)"])
      }
      self.step(.snapshotFetched(id, (try? result.get()) ?? nil))
    }
  }

  // MARK: Commit

  func committed(through index: LogIndex) {
    let state = state
    state.proposals.committed(through: index)
    if state.proposals.hasRetriesOfEarlierTerms, state.core.hasCommittedInTerm { state.proposals.committedInTerm() }
    if state.views.commit(through: index) { recordExtent() }
  }
}

extension [Peer] {
  /// For a message.
  var names: String { map(\.description).joined(separator: ", ") }
}

extension WriteTicket {
  fileprivate init(_ id: WriteID) {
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
