/// Heartbeats, check-quorum, and the end of a leadership (paper §5.2; thesis §6.2).
extension RaftCore {
  mutating func runLeaderTimers() {
    // A copy of the leadership would make each of these copy the followers.
    if let checkAt = leadership?.quorumCheckAt, checkAt <= now.instant { checkQuorum() }
    if let heartbeatAt = leadership?.heartbeatAt, heartbeatAt <= now.instant { sendHeartbeats() }
    if let noticeAt = leadership?.commitNoticeAt, noticeAt <= now.instant { tellCommitIndex() }
  }

  /// A leader that a quorum does not answer steps down, for others may have another (thesis §6.2).
  private mutating func checkQuorum() {
    guard let configuration = configurations.newest?.configuration else { return }
    guard configuration.hasQuorum({ isActive($0) }) || isPlanted(.noCheckQuorum) else {
      return becomeFollower(term: term, leader: nil)
    }
    leadership?.quorumCheckAt = now.instant + settings.electionTimeout
    if let marks = leadership?.commitMarks { leadership?.commitMarks = (marks.later, commitIndex) }
    if !hasCommittedInTerm, configuration.quorum > 1 { checkFollowing(configuration) }
    checkReadable(configuration)
    stepDownIfQuorumRefuses(configuration)
    stepDownIfFollowersWaitForDisk(configuration)
  }

  /// Nothing more can be committed if every quorum needs an entry that is damaged here, and only committed entries are repaired. So
  /// this node lets the others elect a leader, which has the entry or replaces it.
  private mutating func checkReadable(_ configuration: Configuration) {
    guard log.lastIndex > commitIndex, let followers = leadership?.followers else { return }
    let blocked = followers.filter(\.lacksUnreadableEntry).map(\.peer)
    guard !blocked.isEmpty, !configuration.hasQuorum({ isActive($0) && !blocked.contains($0) }) else { return }
    wasNotFollowed = true
    becomeFollower(term: term, leader: nil)
  }

  /// Followers whose disks have filled up cannot take this leader's last records, nor the entry behind them that would free space.
  /// If they are a quorum, they can elect one of them, which replaces those records.
  private mutating func stepDownIfQuorumRefuses(_ configuration: Configuration) {
    guard log.lastIndex > commitIndex, let followers = leadership?.followers else { return }
    let refusing = followers.filter { isActive($0.peer) && $0.setbacks.isRefusal && $0.held == $0.match }.map(\.peer)
    // They may lack the entry with the newest members, too.
    let isChanging = configurations.newest.map { $0.index > commitIndex } ?? false
    let known = [configuration, isChanging ? configurations.previous?.configuration : nil].compactMap(\.self)
    guard !configuration.hasQuorum({ !refusing.contains($0) }),
      known.contains(where: { $0.hasQuorum(refusing.contains) })
    else { return }
    wasNotFollowed = true
    becomeFollower(term: term, leader: nil)
  }

  /// A quorum answers and takes nothing: its disks are full, and lack what this log has before the first entry of the term. Without
  /// that nothing can be committed, or read to the end. One of them can lead the others, who need nothing but small entries then;
  /// what this node alone has was never committed. A slow disk is no full one: what a quorum holds will be on its disks.
  private mutating func checkFollowing(_ configuration: Configuration) {
    guard let leadership else { return }
    let held = quorumIndex(of: configuration, own: log.lastIndex) { $0.held }
    guard held < leadership.firstIndex, held == leadership.quorumHeld else {
      self.leadership?.quorumHeld = held
      return
    }
    wasNotFollowed = true
    becomeFollower(term: term, leader: nil)
  }

  /// A full leader offers leadership to a random caught-up voter. A full voter declines.
  mutating func offerLeadership() {
    guard let leadership, transfer == nil, hasCommittedInTerm, let configuration = configurations.newest?.configuration
    else { return }
    let able = leadership.followers.filter {
      configuration.isVoter($0.peer) && isActive($0.peer) && $0.match == log.lastIndex
    }
    guard let chosen = able.randomElement(using: &random) else { return }
    send(.timeoutNow(TimeoutNow(term: term)), to: chosen.peer)
  }

  /// This node, or one that answered within an election time-out.
  func isActive(_ member: Peer) -> Bool {
    if member == peer { return true }
    guard let heard = leadership?.followers.first(where: { $0.peer == member })?.heard else { return false }
    return now.instant <= heard + settings.electionTimeout
  }

  /// To all, in a round of its own. What may be lost is looked for at the same time.
  mutating func sendHeartbeats() {
    guard let followers = leadership?.followers else { return }
    leadership?.round += 1
    leadership?.heartbeatAt = now.instant + settings.heartbeatInterval
    reviewSources()
    for position in followers.indices {
      sendHeartbeat(to: position)
      retryLost(position)
      replicate(to: position)
    }
  }

  mutating func sendHeartbeat(to position: Int) {
    guard let leadership else { return }
    let follower = leadership.followers[position]
    let commit = min(commitIndex, follower.match)
    self.leadership?.followers[position].toldCommit = max(follower.toldCommit, commit)
    send(
      .heartbeat(Heartbeat(term: term, commitIndex: commit, round: leadership.round)), to: follower.peer)
  }

  mutating func handle(_ response: HeartbeatResponse, from sender: Peer) {
    guard let position = leadership?.position(of: sender) else { return }
    leadership?.followers[position].heard = now.instant
    // A source passes entries on only once it knows that they are committed.
    let isRelaxed = response.round == HeartbeatResponse.relaxingRound && load(of: sender) == 0
    leadership?.followers[position].isRelaxed = isRelaxed
    let known = leadership?.followers[position].acknowledgedRound ?? 0
    guard response.round > known, response.round <= leadership?.round ?? 0 else { return }
    leadership?.followers[position].acknowledgedRound = response.round
    completeReads()
  }

  // MARK: The end

  /// Ends the leadership and fails its pending reads and membership change.
  mutating func endLeadership() {
    guard let leadership else { return }
    for asker in leadership.reads.all { refuse(asker) }
    if let change = leadership.change { actions.append(.changed(change.request, .failure(.lostLeadership))) }
    self.leadership = nil
    if transfer != nil { transfer?.hasLeft = true }
  }
}
