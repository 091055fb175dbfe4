import LogFormat

/// Elections after a loss of power; see ``UnverifiedTail``.
extension RaftCore {
  /// The members that may have an entry which was committed with this node's help. A learner's promotion may be among the missing
  /// entries; with three voters or more, a quorum of the larger cluster still has another of the present voters.
  var witnesses: [Peer] {
    guard let configuration = configurations.newest?.configuration else { return [] }
    let voters = configuration.voters
    return (voters.count > 2 ? voters : configuration.members.map(\.peer)).filter { $0 != peer }
  }

  /// The members that are told where this node's log ends. One that has asked may be a voter by an entry that this node lacks, and
  /// would otherwise wait for it until the timeout.
  var membersToInform: [Peer] {
    let known = witnesses
    return known + (unverifiedTail?.heardMembers ?? []).filter { !known.contains($0) }
  }

  /// The members for which a candidate whose log ends at `last` does not get this node's vote yet.
  func awaitedMembers(beyond last: EntryID) -> [Peer] {
    unverifiedTail?.awaited(beyond: last, among: witnesses, at: now.instant) ?? []
  }

  /// The members to name to an administrator: the absent ones, because those that are there may only wait for them too.
  var delayingMembers: [Peer] {
    guard let tail = unverifiedTail, leader == nil else { return [] }
    let awaited = awaitedMembers(beyond: log.last)
    let absent = awaited.filter { !tail.isPresent($0, at: now.instant) }
    return absent.isEmpty ? awaited : absent
  }

  /// Runs before the rules on terms, because a request of any term says where its sender's log ends.
  mutating func learnOfTail(from message: Message, of sender: Peer) {
    let instant = now.instant
    switch message {
    case .voteRequest(let request): unverifiedTail?.heard(request, from: sender, at: instant)
    case .voteResponse(let response): unverifiedTail?.heard(response, from: sender, at: instant)
    case .appendRequest(let request) where request.term >= term: unverifiedTail?.heard(request)
    default: break
    }
  }

  /// A learner, or a node that has lost entries, cannot lead and asks for no votes, so the others would wait for it until their
  /// timeout. It asks with an empty log instead, which nobody grants.
  mutating func announceWithoutCampaign() {
    // The others may have lost power while this node was stopped. They learn nothing from a vote that it refuses.
    guard unverifiedTail != nil || lostThrough != nil && following.blocksElection else { return }
    let member = configurations.newest?.configuration[peer]
    guard member?.role != .voter || lostThrough != nil else { return }
    // A log may have lost the entry that adds its node. One that was removed stays silent, since nobody asks it.
    let receivers = member == nil ? unverifiedTail?.heardMembers ?? [] : membersToInform
    let request = VoteRequest(term: Term(term.rawValue + 1), last: .none, isPreVote: true, isTransfer: false)
    for receiver in receivers { send(.voteRequest(request), to: receiver) }
  }

  /// This node votes for a candidate, or for itself, whose log ends at `last`.
  mutating func noteVote(forLogEndingAt last: EntryID) {
    guard let skipped = unverifiedTail?.possibleHolders(beyond: last, among: witnesses), !skipped.isEmpty,
      skipped != skippedMembers
    else { return }
    skippedMembers = skipped
    actions.append(.membersSkipped(skipped, after: last.index))
  }

  mutating func verifyTail() {
    guard let tail = unverifiedTail else { return }
    if let lastFlushed, lastFlushed >= tail.bound {
      unverifiedTail = nil
      return actions.append(.tailVerified)
    }
    guard !tail.isDelayReported, tail.hasWaited(settings.contactTimeout, at: now.instant),
      case let awaited = delayingMembers, !awaited.isEmpty
    else { return }
    unverifiedTail?.isDelayReported = true
    actions.append(.electionDelayed(awaiting: awaited))
  }
}
