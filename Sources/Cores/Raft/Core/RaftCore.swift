import Basics
package import LogFormat

/// Raft (Ongaro and Ousterhout, 2014; Ongaro's thesis, 2014) as a value: an event goes in, actions come out.
///
/// It has no clock, no I/O and no randomness of its own: events carry their time, and the seed of the generator that spreads
/// election time-outs is given. So the same value runs in a server and in a simulation.
///
/// The log's bytes are not here. The core knows where its log starts and ends, the terms between, and the batches that are not on
/// the disk yet; the shell writes and reads. What rests on a write waits for ``Event/written(_:)``: an acknowledgement needs a
/// ``FlushedIndex`` and a vote a ``DurableVote``, which only ``Durability`` makes.
package struct RaftCore: Sendable {
  package let peer: Peer
  package let settings: Settings
  var random: SplitMix64
  var now: Moment

  // Paper, figure 2, persistent state: as it is being written; `durability` knows what is on the disk.
  var term: Term
  var vote: Peer?
  var log: LogView
  var durability: Durability
  /// The newest that was given to the shell.
  var submittedHardState: HardState
  var configurations: ConfigurationHistory

  package internal(set) var commitIndex: LogIndex
  /// The newest configuration that was told to be committed.
  var reportedConfiguration: LogIndex?

  var role = RoleSummary.Role.follower
  var leader: Peer?
  var following = FollowerState()
  var ballot = Ballot()
  var leadership: Leadership?
  var transfer: Transfer?
  var forwardedReads: ForwardedReads
  var space = LogSpace.available
  /// The disk has refused even term and vote, which are saved again with the next probe for space.
  var postponesSave = false
  var stallWatch = StallWatch()
  var handoverBackoff = HandoverBackoff()
  var isStopping = false
  var relaxesCommitNotices = false
  package private(set) var allowsFeeds = false
  /// The learners that this follower feeds.
  var feeds: [LearnerFeed] = []
  /// It led in vain, and nothing was committed since: a quorum took nothing of its log, or it is no voter and had to leave.
  var wasNotFollowed = false
  /// The snapshot that is to replace the log once there is disk space.
  var refusedReset: Snapshot?
  /// How far the log had come before the disk lost its end; nil: nothing is known to be missing.
  var lostThrough: EntryID?
  /// The term of the last leader that was heard, if its log has another history than this one.
  var contradictedTerm: Term?
  /// nil: the log is known to have every committed entry that this node has acknowledged, apart from `lostThrough`.
  var unverifiedTail: UnverifiedTail?
  /// This node has voted without them after a timeout, though they may have had entries that it had acknowledged.
  var skippedMembers: [Peer] = []

  var electionDeadline: Instant
  /// Messages that wait for term and vote to be on the disk.
  var outbox: [(message: Message, receiver: Peer)] = []
  var actions: [Action] = []
  var reportedRole: RoleSummary
  var nextFetch: UInt64 = 1

  /// The state that a node recovers when it starts.
  package struct Restored: Sendable {
    package var hardState: HardState
    /// Where the log starts, and what precedes it.
    package var start: LogEnd
    package var end: LogEnd
    package var terms: TermHistory
    package var configurations: ConfigurationHistory
    /// Up to where the log is known to be committed, besides what is before its start; nil: not known.
    package var committed: LogIndex?
    /// The last entry that was on the disk, by a note outside the log; nil: not known.
    package var lastFlushed: EntryID?
    /// The power was lost, so the log may lack a last write that was acknowledged.
    package var isTailUnverified: Bool

    package init(
      hardState: HardState, start: LogEnd, end: LogEnd, terms: TermHistory, configurations: ConfigurationHistory,
      committed: LogIndex? = nil, lastFlushed: EntryID? = nil, isTailUnverified: Bool = false
    ) {
      self.hardState = hardState
      self.start = start
      self.end = end
      self.terms = terms
      self.configurations = configurations
      self.committed = committed
      self.lastFlushed = lastFlushed
      self.isTailUnverified = isTailUnverified
    }
  }

  /// - Parameters:
  ///   - restored: all of it on the disk.
  ///   - seed: another one for each start of each node.
  package init(peer: Peer, settings: Settings = Settings(), restored: Restored, seed: UInt64, at now: Moment) {
    self.peer = peer
    self.settings = settings
    self.now = now
    random = SplitMix64(seed: seed)
    forwardedReads = ForwardedReads(firstID: settings.isPlanted(.readIDsReused) ? 1 : random.next())
    // A follower may append entries of a term before that term is on its disk; it gave no vote in it then.
    let termOfLog = max(restored.end.lastTerm, restored.lastFlushed?.term ?? Term(0))
    let isTermOfLog = termOfLog > restored.hardState.term
    term = isTermOfLog ? termOfLog : restored.hardState.term
    vote = isTermOfLog ? nil : restored.hardState.vote
    log = LogView(start: restored.start, end: restored.end, terms: restored.terms)
    durability = Durability(flushedThrough: log.lastIndex, hardState: restored.hardState)
    submittedHardState = restored.hardState
    configurations = restored.configurations
    // Entries that were removed from the front were committed.
    commitIndex = max(log.start.nextIndex.preceding, min(restored.committed ?? LogIndex(0), log.lastIndex))
    following.matched = commitIndex
    electionDeadline = now.instant
    reportedRole = RoleSummary(role: .follower, term: term, leader: nil)
    if let last = restored.lastFlushed { noteLoss(through: last) }
    if restored.isTailUnverified { unverifiedTail = UnverifiedTail(term: term, settings: settings) }
    resetElectionTimer()
    hurryIfAlone()
  }

  /// Takes one event. Carry out the actions in their order.
  package mutating func step(_ event: consuming Event, at now: Moment) -> [Action] {
    precondition(now.instant >= self.now.instant, "time went back from \(self.now.instant) to \(now.instant)")
    watchDisk(for: now.instant - self.now.instant)
    self.now = now
    // First what is due: a node that was paused finds that its time is over before it answers anybody.
    runTimers()
    handle(consume event)
    settle()
    checkAll()
    defer { actions = [] }
    return actions
  }

  private mutating func handle(_ event: consuming Event) {
    switch event {
    case .timer: break
    case .received(let message, let sender): receive(message, from: sender)
    case .disconnected(let peer): connectionLost(to: peer)
    case .transmitting(let peer): postponeRetry(of: peer)
    case .contradicted(let leadersTerm): contradicted(in: leadersTerm)
    case .propose(let batches, let request):
      // Stamping would copy the batches while the event holds them too.
      event = .timer
      propose(consume batches, request)
    case .change(let change, let request): begin(change, request)
    case .transferLeadership(let target, let request): beginTransfer(to: target, request)
    case .stopping: beginStopping()
    case .relaxCommitNotices(let isRelaxed): relaxCommitNotices(isRelaxed)
    case .allowFeeds: allowsFeeds = true
    case .read(let request): beginRead(request)
    case .bootstrap(let clusterID, let address, let request): bootstrap(clusterID, address: address, request)
    case .forceNewCluster(let clusterID, let address, let fencing, let request):
      forceNewCluster(clusterID, address: address, fencing: fencing, request)
    case .recovered(let batches, let previous): takeRecovered(batches, after: previous)
    case .written(let write): written(write)
    case .refused(let end): storageRefused(endingAt: end)
    case .spaceReturned: spaceReturned()
    case .fetched(let fetch, let batches): fetched(fetch, batches)
    case .snapshotFetched(let fetch, let snapshot): snapshotFetched(fetch, snapshot)
    case .startMoved(let start): log.moveStart(to: start)
    }
  }

  /// Runs the steps that follow every event.
  private mutating func settle() {
    saveHardState()
    endLossIfCaughtUp()
    verifyTail()
    countOwnVote()
    advanceCommitIndex()
    reportCommittedConfiguration()
    acknowledge()
    feedCommitted()
    resolveTransfer()
    compareDisks()
    refuseReadsBehindStall()
    scheduleCommitNotice()
    releaseOutbox()
    reportRole()
  }

  /// When to step with ``Event/timer`` at the latest.
  package var deadline: Instant {
    var deadline = leadership?.deadline ?? electionDeadline
    if let transfer { deadline = min(deadline, transfer.deadline) }
    if let nextProbe = space.nextProbe { deadline = min(deadline, nextProbe) }
    if let expiry = forwardedReads.firstExpiry { deadline = min(deadline, expiry) }
    return deadline
  }

  private mutating func runTimers() {
    if let nextProbe = space.nextProbe, nextProbe <= now.instant { probeSpace() }
    if let transfer, transfer.deadline <= now.instant { endTransfer(.failure(.transferTimedOut)) }
    for request in forwardedReads.takeExpired(at: now.instant) {
      actions.append(.readIndex(request, .failure(.notLeader(hint: leader))))
    }
    if leadership != nil {
      runLeaderTimers()
    } else if electionDeadline <= now.instant {
      electionTimedOut()
    }
  }

  // MARK: Messages out

  func isSelf(_ other: Peer) -> Bool { other == peer }

  mutating func send(_ message: Message, to receiver: Peer) {
    outbox.append((message, receiver))
  }

  var isHardStateDurable: Bool { durability.hardState == HardState(term: term, vote: vote) }

  /// Sends the queued messages once term and vote are durable, since they depend on both (paper §5.1: "responding to
  /// RPCs"). They only wait around elections. Messages may be lost, so a disk that hangs does not make them pile up.
  private mutating func releaseOutbox() {
    let isUnsafe = isPlanted(.voteAnsweredBeforeDurable) || (isPlanted(.voteAfterWriteError) && space != .available)
    guard isHardStateDurable || isUnsafe else {
      if outbox.count > Self.maximumHeldMessages { outbox.removeFirst(outbox.count - Self.maximumHeldMessages) }
      return
    }
    if !outbox.isEmpty { actions.reserveCapacity(actions.count + outbox.count) }
    for (message, receiver) in outbox { actions.append(.send(message, to: receiver)) }
    outbox.removeAll(keepingCapacity: true)
  }

  /// Several for each member; a held message is small, for a node without a durable term leads nobody.
  private static let maximumHeldMessages = 256

  private mutating func reportRole() {
    let summary = RoleSummary(role: role, term: term, leader: leader)
    guard summary != reportedRole else { return }
    reportedRole = summary
    actions.append(.roleChanged(summary))
  }
}

/// Messages in, and the rules on terms that go for all of them (paper §5.1).
extension RaftCore {
  mutating func receive(_ message: Message, from sender: Peer) {
    guard sender != peer else { return }
    if unverifiedTail != nil { learnOfTail(from: message, of: sender) }
    if message.term > term {
      guard raisesTerm(message, from: sender) else { return handleAhead(message, from: sender) }
      becomeFollower(term: message.term, leader: nil)
    } else if message.term < term {
      return answerStale(message, to: sender)
    }
    switch message {
    case .voteRequest(let request): handle(request, from: sender)
    case .voteResponse(let response): handle(response, from: sender)
    case .appendRequest(let request): handle(request, from: sender)
    case .appendResponse(let response): handle(response, from: sender)
    case .heartbeat(let heartbeat): handle(heartbeat, from: sender)
    case .heartbeatResponse(let response): handle(response, from: sender)
    case .snapshot(let install): handle(install, from: sender)
    case .timeoutNow: handleTimeoutNow(from: sender)
    case .readIndexRequest(let request): handle(request, from: sender)
    case .readIndexResponse(let response): handle(response)
    case .feedOrder(let order): handle(order, from: sender)
    case .fedEntries(let request): handleFedEntries(request, from: sender)
    }
  }

  /// Whether a message of a later term ends this one.
  private func raisesTerm(_ message: Message, from sender: Peer) -> Bool {
    switch message {
    // A leader is heard: whoever asks is cut off from it, or removed (thesis §4.2.3).
    case .voteRequest(let request): !request.isPreVote && (request.isTransfer || !isLeaderHeard(by: sender))
    // A granted pre-vote has the term that its sender only thinks of (thesis §9.6).
    case .voteResponse(let response): !(response.isPreVote && response.isGranted)
    default: true
    }
  }

  /// Messages of a later term that leave this one as it is.
  private mutating func handleAhead(_ message: Message, from sender: Peer) {
    switch message {
    case .voteRequest(let request) where request.isPreVote: handlePreVote(request, from: sender)
    case .voteResponse(let response): handle(response, from: sender)
    default: break
    }
  }

  /// Whoever is behind learns the term, and steps down or asks again. Answers of an earlier term are of no use.
  private mutating func answerStale(_ message: Message, to sender: Peer) {
    switch message {
    case .appendRequest, .heartbeat, .snapshot:
      send(.appendResponse(AppendResponse(term: term, result: .staleTerm)), to: sender)
    case .voteRequest(let request):
      send(
        .voteResponse(VoteResponse(term: term, isPreVote: request.isPreVote, isGranted: false)), to: sender)
    case .readIndexRequest(let request):
      send(.readIndexResponse(ReadIndexResponse(term: term, id: request.id, index: nil)), to: sender)
    case .voteResponse, .appendResponse, .heartbeatResponse, .timeoutNow, .readIndexResponse, .feedOrder, .fedEntries:
      break
    }
  }

  /// A leader was heard less than an election time-out ago; a leader hears itself, until check-quorum ends it.
  /// A leader that asks for votes itself leads no more (hashicorp/raft#605).
  func isLeaderHeard(by asker: Peer? = nil) -> Bool {
    if role == .leader { return true }
    guard let leader, leader != asker, let heard = following.heardLeader else { return false }
    return now.instant < heard + settings.electionTimeout
  }
}
