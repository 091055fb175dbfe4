import LogFormat

/// Followers feed learners, so that a learner takes no share of the leader's link.
///
/// Only committed entries are fed. Those are in the log of the term's leader (paper §5.4.3), so a learner can treat them as the
/// leader's. The leader still finds where the logs match, and sends snapshots.
extension RaftCore {
  // MARK: On the source

  mutating func handle(_ order: FeedOrder, from sender: Peer) {
    guard role == .follower, leader == sender, order.learner != peer, order.match < LogIndex(.max) else { return }
    if let position = feedPosition(of: order.learner) {
      feeds[position].renew(by: order, at: now.instant, settings)
    } else if feeds.count < Configuration.maximumMembers {
      feeds.append(LearnerFeed(order, at: now.instant, settings))
    }
  }

  func feedPosition(of learner: Peer) -> Int? { feeds.firstIndex { $0.learner == learner } }

  /// Call it after each event.
  mutating func feedCommitted() {
    guard !feeds.isEmpty else { return }
    feeds.removeAll { [now, role] in role != .follower || $0.expiry < now.instant }
    for position in feeds.indices {
      let next = feeds[position].next
      guard next >= log.start.nextIndex, next <= min(committedHere, flushedIndex),
        let bytes = feeds[position].allowance(settings)
      else { continue }
      let fetch = makeFetchID()
      feeds[position].fetch = fetch
      actions.append(.fetch(fetch, from: next, maximumBytes: bytes))
    }
  }

  mutating func feedLearner(_ batches: [RecordBatch], of fetch: FetchID) {
    guard let position = feeds.firstIndex(where: { $0.fetch == fetch }) else { return }
    feeds[position].fetch = nil
    let next = feeds[position].next
    // The read may have gone on into entries that were replaced since.
    let committed = batches.drop { $0.index < next }.prefix {
      $0.index <= committedHere && log.contains(EntryID(index: $0.index, term: $0.term))
    }
    guard committed.first?.index == next, let previous = log.term(at: next.preceding) else {
      return feeds[position].isPaused = true
    }
    let request = AppendRequest(
      term: term, previous: EntryID(index: next.preceding, term: previous), commitIndex: committedHere,
      batches: Array(committed))
    feeds[position].sent(request, at: now.instant)
    send(.fedEntries(request), to: feeds[position].learner)
  }

  mutating func feedAnswered(_ response: AppendResponse, by learner: Peer) {
    guard let position = feedPosition(of: learner) else { return }
    switch response.result {
    case .accepted(_, let flushed): feeds[position].acknowledged(min(flushed.index, log.lastIndex), at: now.instant)
    case .rejected(let previous, _): feeds[position].rejected(previous: previous)
    case .staleTerm: break
    }
  }

  // MARK: On the learner

  mutating func handleFedEntries(_ request: AppendRequest, from source: Peer) {
    guard role == .follower, leader != nil, request.isContiguous, sharesHistory(with: request) else { return }
    // The source then repeats the entries, and the leader steps in if that does not help. A source of release 0.5.0 ignores
    // the rejection, and repeats them after an election timeout.
    guard accept(request) else { return reject(request.previous, to: source) }
    following.source = source
  }
}
