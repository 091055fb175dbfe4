import LogFormat

/// Proposals, and sending the log: pipelined, bounded in bytes, and back to where the logs agree in a few steps (paper §5.3; thesis
/// §10.2.1).
extension RaftCore {
  mutating func propose(_ batches: consuming [RecordBatch], _ request: RequestID) {
    if let refusal = proposalRefusal(batches) { return actions.append(.refusedProposal(request, refusal)) }
    let end = log.end
    actions.append(.accepted(request, index: end.nextIndex, baseOffset: end.nextOffset, term: term))
    appendAsLeader(consume batches)
  }

  private func proposalRefusal(_ batches: [RecordBatch]) -> ProposalRefusal? {
    guard let leadership else { return .notLeader(hint: leader) }
    if let transfer, !isPlanted(.transferAcceptsProposals) { return .transferring(to: transfer.target) }
    if space != .available, batches.contains(where: { $0.kind == .records }) { return .noSpace }
    let bytes = batches.reduce(0) { $0 + $1.byteCount }
    // Each term would add as much as may wait, until this disk is full, too.
    if wasNotFollowed, batches.contains(where: { $0.kind == .records }) {
      return .overloaded(uncommittedBytes: leadership.uncommittedBytes)
    }
    // Retention is proposed at every check. While a lack of space stops commits, those entries would fill the disks.
    if let retention = leadership.retention, retention > commitIndex, batches.allSatisfy({ $0.kind == .retention }) {
      return .overloaded(uncommittedBytes: leadership.uncommittedBytes)
    }
    // Entries that others commit while this node's disk hangs are held in memory, too.
    let held = max(leadership.uncommittedBytes, log.unstableBytes)
    // A batch that is larger than the bound passes alone.
    guard held == 0 || held + bytes <= settings.maximumUncommittedBytes else {
      return .overloaded(uncommittedBytes: held)
    }
    return nil
  }

  /// Stamps batches, gives them to the disk and, at the same time, to the followers (thesis §10.2.1).
  ///
  /// Batches are consumed all the way from the shell to here, because stamping copies one that somebody else still holds.
  mutating func appendAsLeader(_ unstamped: consuming [RecordBatch]) {
    var batches = consume unstamped
    var end = log.end
    for number in batches.indices {
      batches[number].stamp(index: end.nextIndex, term: term, baseOffset: end.nextOffset, appendTime: now.time)
      end = LogEnd(nextIndex: end.nextIndex.following, nextOffset: batches[number].nextOffset, lastTerm: term)
    }
    append(batches)
    leadership?.proposed(batches)
    leadership?.disks.proposed(log.lastIndex, at: now.instant)
    for position in leadership?.followers.indices ?? 0..<0 { replicate(to: position) }
  }

  // MARK: Sending

  /// Sends what may be sent.
  mutating func replicate(to position: Int) {
    while let (next, allowance) = window(of: position) {
      guard next >= log.start.nextIndex, let term = log.term(at: next.preceding) else {
        return sendStart(to: position)
      }
      let previous = EntryID(index: next.preceding, term: term)
      if next > log.lastIndex {
        sendEntries([], after: previous, to: position)
      } else if let batches = log.unstable(from: next, maximumBytes: allowance) {
        sendEntries(batches, after: previous, to: position)
      } else {
        let fetch = makeFetchID()
        leadership?.followers[position].fetch = fetch
        return actions.append(.fetch(fetch, from: next, maximumBytes: allowance))
      }
    }
  }

  /// The follower's next index, and how many bytes it may be sent now; nil: nothing is to be sent.
  ///
  /// It does not return the follower, because sending would then copy its list of entries in flight.
  private func window(of position: Int) -> (next: LogIndex, allowance: Int)? {
    guard let follower = leadership?.followers[position], follower.mayBeSent(at: now.instant),
      follower.next <= log.lastIndex || follower.mode != .replicate
    else { return nil }
    return follower.allowance(settings).map { (follower.next, $0) }
  }

  private mutating func sendEntries(_ batches: [RecordBatch], after previous: EntryID, to position: Int) {
    guard let receiver = leadership?.followers[position].peer else { return }
    let request = AppendRequest(term: term, previous: previous, commitIndex: commitIndex, batches: batches)
    leadership?.followers[position].sent(request, at: now.instant, settings)
    send(.appendRequest(request), to: receiver)
  }

  mutating func makeFetchID() -> FetchID {
    defer { nextFetch += 1 }
    return FetchID(number: nextFetch)
  }

  mutating func fetched(_ fetch: FetchID, _ batches: [RecordBatch]) {
    guard let position = leadership?.followers.firstIndex(where: { $0.fetch == fetch }),
      let follower = leadership?.followers[position]
    else { return feedLearner(batches, of: fetch) }
    leadership?.followers[position].fetched(isRead: !batches.isEmpty, at: now.instant, settings)
    // If the entries could not be read, or were removed from the front meanwhile, a later heartbeat tries again.
    guard let first = batches.first, first.index == follower.next, let term = log.term(at: first.index.preceding) else {
      return
    }
    sendEntries(batches, after: EntryID(index: first.index.preceding, term: term), to: position)
    replicate(to: position)
  }

  /// The follower needs entries that are not here any more (openraft afd6508b).
  private mutating func sendStart(to position: Int) {
    if isPlanted(.snapshotNeverSent) { return }
    let fetch = makeFetchID()
    leadership?.followers[position].fetch = fetch
    actions.append(.fetchSnapshot(fetch))
  }

  mutating func snapshotFetched(_ fetch: FetchID, _ snapshot: Snapshot?) {
    guard let position = leadership?.followers.firstIndex(where: { $0.fetch == fetch }),
      let receiver = leadership?.followers[position].peer
    else { return }
    leadership?.followers[position].fetched(isRead: snapshot != nil, at: now.instant, settings)
    guard let snapshot else { return }
    leadership?.followers[position].sentSnapshot(at: now.instant, settings)
    send(.snapshot(InstallSnapshot(term: term, snapshot: snapshot)), to: receiver)
  }

  // MARK: Answers

  mutating func handle(_ response: AppendResponse, from sender: Peer) {
    guard let position = leadership?.position(of: sender) else { return feedAnswered(response, by: sender) }
    leadership?.followers[position].heard = now.instant
    switch response.result {
    case .staleTerm: return
    case .accepted(let matched, let flushed):
      leadership?.followers[position].accepted(
        matched: matched, flushed: flushed, lastIndex: log.lastIndex, at: now.instant, settings)
      if let sample = leadership?.disks.sample, sample.first == nil, let match = leadership?.followers[position].match,
        configurations.newest?.configuration.isVoter(sender) == true
      {
        leadership?.disks.flushedElsewhere(through: match, at: now.instant)
      }
      // Before more is sent, so that it carries the new commit index.
      advanceCommitIndex()
    case .rejected(let previous, let hint):
      if leadership?.followers[position].isLoss(rejecting: previous) == true, !isPlanted(.matchNeverLowered) {
        // It may not know of its loss. This tells it how much of what it had is committed, before that is forgotten here.
        sendHeartbeat(to: position)
        leadership?.followers[position].forgetMatch()
      }
      let possible = log.lastPossibleMatch(at: min(hint.index, log.lastIndex), term: hint.term)
      guard leadership?.followers[position].rejected(previous: previous, possibleMatch: possible.index) == true else {
        return
      }
    }
    // A leader that is not a member any more has left by now.
    guard let position = leadership?.position(of: sender) else { return }
    assignSource(to: position)
    replicate(to: position)
    continueTransfer()
  }

  mutating func connectionLost(to peer: Peer) {
    // The leader's next order says where to go on.
    feeds.removeAll { $0.learner == peer }
    if leader == peer, role == .follower { leaderMayBeGone() }
    guard let position = leadership?.position(of: peer) else { return }
    leadership?.followers[position].failed(at: now.instant, settings)
    leadership?.followers[position].probe()
    replicate(to: position)
  }

  mutating func postponeRetry(of peer: Peer) {
    if let position = feedPosition(of: peer) { feeds[position].progressAt = now.instant }
    guard let position = leadership?.position(of: peer) else { return }
    leadership?.followers[position].postponeRetry(at: now.instant, settings)
  }

  /// With each heartbeat.
  mutating func retryLost(_ position: Int) {
    leadership?.followers[position].forgetSetbacksIfSilent(at: now.instant, settings)
    guard let follower = leadership?.followers[position] else { return }
    switch follower.mode {
    case .probe(let retryAt?) where retryAt <= now.instant:
      leadership?.followers[position].silent(at: now.instant, settings)
    case .snapshot(let retryAt?) where retryAt <= now.instant:
      leadership?.followers[position].failed(at: now.instant, settings)
      leadership?.followers[position].probe()
    case .replicate:
      guard let lossAt = follower.lossAt, lossAt <= now.instant else { return }
      leadership?.followers[position].failed(at: now.instant, settings)
      leadership?.followers[position].probe()
    case .probe, .snapshot: break
    }
  }
}
