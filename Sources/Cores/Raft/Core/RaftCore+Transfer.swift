extension RaftCore {
  mutating func beginTransfer(to id: NodeID?, _ request: RequestID) {
    do throws(ChangeRefusal) {
      startTransfer(to: try transferTarget(id), request)
    } catch {
      actions.append(.changed(request, .failure(error)))
    }
  }

  /// No proposals are taken from now on, or the target would never have them all (hashicorp#581).
  mutating func startTransfer(to target: Peer, _ request: RequestID?) {
    transfer = Transfer(request: request, target: target, deadline: now.instant + settings.electionTimeout)
    continueTransfer()
  }

  private func transferTarget(_ id: NodeID?) throws(ChangeRefusal) -> Peer {
    guard let leadership, let configuration = configurations.newest?.configuration else {
      throw .notLeader(hint: leader)
    }
    if let transfer { throw .transferring(to: transfer.target) }
    if let id {
      guard let member = configuration[id] else { throw .unknownMember(id) }
      guard member.role == .voter else { throw .notVoter(id) }
      guard member.peer != peer else { throw .alreadyMember(member) }
      return member.peer
    }
    let candidates = leadership.followers.filter { configuration.isVoter($0.peer) && isActive($0.peer) }
    guard let best = bestSuccessor(among: candidates) else { throw .noQuorum(active: 1, needed: 2) }
    return best
  }

  /// The one with the longest log. The target of a transfer that has timed out comes last: it may be stopping, or have no disk space.
  func bestSuccessor(among candidates: [Progress]) -> Peer? {
    let untried = candidates.filter { $0.peer != leadership?.failedTransfer?.target }
    return (untried.isEmpty ? candidates : untried).max { ($0.match, $1.peer.id) < ($1.match, $0.peer.id) }?.peer
  }

  /// The target is asked once it has everything.
  mutating func continueTransfer() {
    guard let transfer, !transfer.hasAsked, let leadership,
      let target = leadership.followers.first(where: { $0.peer == transfer.target }), target.match == log.lastIndex
    else { return }
    self.transfer?.hasAsked = true
    send(.timeoutNow(TimeoutNow(term: term)), to: transfer.target)
  }

  mutating func endTransfer(_ result: Result<Void, ChangeRefusal>) {
    guard let transfer else { return }
    self.transfer = nil
    leadership?.failedTransfer = (transfer.target, now.instant)
    if let request = transfer.request { actions.append(.changed(request, result)) }
  }

  /// A node that is about to stop must not win an election: it hands leadership over only once, before it closes its ports.
  mutating func beginStopping() {
    isStopping = true
    if role == .candidate || role == .preCandidate, !canCampaign { becomeFollower(term: term, leader: nil) }
  }

  /// Once the new leader is known.
  mutating func resolveTransfer() {
    guard let transfer, transfer.hasLeft, let leader else { return }
    endTransfer(leader == transfer.target ? .success(()) : .failure(.lostLeadership))
  }
}
