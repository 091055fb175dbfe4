import LogFormat

/// A leader chooses the follower that feeds each learner, and feeds the learner itself while none can.
extension RaftCore {
  /// A source that has failed a learner is passed over for so many election timeouts, because each new attempt stalls the learner.
  private static let timeoutsAfterFailure = 30

  /// Call it with each round of heartbeats.
  mutating func reviewSources() {
    guard allowsFeeds, let reviewAt = leadership?.sourceReviewAt, reviewAt <= now.instant else { return }
    leadership?.sourceReviewAt = now.instant + settings.heartbeatInterval
    for position in leadership?.followers.indices ?? 0..<0 {
      guard let feed = leadership?.followers[position].feed else {
        assignSource(to: position)
        continue
      }
      review(feed, of: position)
    }
  }

  /// Does nothing unless the member is a learner that takes the leader's entries at present.
  mutating func assignSource(to position: Int) {
    guard allowsFeeds, configurations.newest?.configuration.members.contains(where: { $0.role == .learner }) == true,
      let learner = leadership?.followers[position], learner.feed == nil, isLearner(learner.peer),
      isTakingEntries(learner),
      let source = sources(for: learner).min(by: { load(of: $0) < load(of: $1) })
    else { return }
    leadership?.followers[position].beginFeed(from: source, at: now.instant)
    order(source, toFeed: learner)
  }

  /// A voter needs entries before they are committed, and a removed member needs the one that says so.
  mutating func endFeedsOfFormerLearners() {
    for position in leadership?.followers.indices ?? 0..<0 {
      guard let member = leadership?.followers[position], member.feed != nil, !isLearner(member.peer) else { continue }
      leadership?.followers[position].probe()
    }
  }

  private mutating func review(_ feed: Progress.Feed, of position: Int) {
    guard let learner = leadership?.followers[position] else { return }
    let isCurrent = learner.match >= commitIndex
    if isCurrent { leadership?.followers[position].feed?.progressAt = now.instant }
    let isStuck = !isCurrent && now.instant - feed.progressAt > settings.retransmissionTimeout
    if isStuck, isActive(learner.peer) {
      let until = now.instant + settings.electionTimeout * Self.timeoutsAfterFailure
      leadership?.followers[position].failedSources[feed.source] = until
    }
    let able = sources(for: learner)
    let isUneven = able.contains { load(of: $0) + 1 < load(of: feed.source) }
    guard isStuck || isUneven || !able.contains(feed.source) || !isActive(learner.peer) else {
      return order(feed.source, toFeed: learner)
    }
    // The answer to the probe leads to the next source.
    leadership?.followers[position].probe()
  }

  private mutating func order(_ source: Peer, toFeed learner: Progress) {
    send(.feedOrder(FeedOrder(term: term, learner: learner.peer, match: learner.match)), to: source)
  }

  private func sources(for learner: Progress) -> [Peer] {
    guard let leadership, let members = configurations.newest?.configuration else { return [] }
    return leadership.followers.filter { follower in
      members.isVoter(follower.peer) && isTakingEntries(follower) && follower.match >= leadership.commitMarks.earlier
        && learner.failedSources[follower.peer].map { $0 <= now.instant } ?? true
    }.map(\.peer)
  }

  private func isLearner(_ member: Peer) -> Bool { configurations.newest?.configuration[member]?.role == .learner }

  private func isTakingEntries(_ member: Progress) -> Bool {
    member.mode == .replicate && member.setbacks.count == 0 && isActive(member.peer)
  }

  /// The number of learners that a follower feeds.
  func load(of source: Peer) -> Int { leadership?.followers.count { $0.feed?.source == source } ?? 0 }
}
