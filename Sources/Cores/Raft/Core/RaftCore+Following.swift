package import LogFormat

/// A follower's knowledge of its leader.
struct FollowerState: Hashable, Sendable {
  /// Up to here this log is known to be the leader's. What is beyond may be another's.
  var matched = LogIndex(0)
  /// When the leader last spoke.
  var heardLeader: Instant?
  /// The leader's last round that was answered.
  var answeredRound: UInt64 = 0
  /// Entries were taken that are not acknowledged yet.
  var owesAcknowledgement = false
  /// The leader only asks, or sends what is here already.
  var answersAtOnce = false
  /// A write came to the disk since the last acknowledgement.
  var hasFlushed = false
  /// Since the leader last spoke, somebody with an older log has asked for this node's vote.
  var blocksElection = false
  /// The follower that has sent the last entries; nil: the leader has.
  var source: Peer?
  /// How far the leader was last told that the log is flushed.
  var reported = LogIndex(0)

  mutating func begin(matched: LogIndex) {
    self = FollowerState(matched: matched)
  }
}

/// AppendEntries and InstallSnapshot, received (paper §5.3, §7).
extension RaftCore {
  private mutating func hear(_ sender: Peer) {
    precondition(role != .leader, "\(sender) leads in term \(term), and so does \(peer): election safety is broken")
    if leader != sender || role != .follower { becomeFollower(term: term, leader: sender) }
    if let contradictedTerm, contradictedTerm < term { self.contradictedTerm = nil }
    following.heardLeader = now.instant
    following.blocksElection = false
    resetElectionTimer()
  }

  /// The part of the log that is known to be committed and is here.
  var committedHere: LogIndex { min(commitIndex, log.lastIndex) }

  mutating func handle(_ request: AppendRequest, from sender: Peer) {
    guard request.isContiguous else { return }
    hear(sender)
    following.source = nil
    guard sharesHistory(with: request) else { return }
    if !accept(request) { reject(request.previous, to: sender) }
  }

  /// Whether the last leader that was heard has another history than this log.
  package var hasDiverged: Bool { contradictedTerm != nil }

  /// nil if the log has forgotten its term.
  package var lastCommitted: EntryID? {
    log.term(at: committedHere).map { EntryID(index: committedHere, term: $0) }
  }

  mutating func contradicted(in leadersTerm: Term) {
    if leadersTerm > term { becomeFollower(term: leadersTerm, leader: nil) }
    // A leader whose term is over may lack what was committed since.
    guard leadersTerm == term, role != .leader else { return }
    contradictedTerm = term
    // A leader that uses its term again would take the answers to its former self for its own.
    following.owesAcknowledgement = false
    following.source = nil
    feeds = []
    refuseForwardedReads()
  }

  /// The last of the request's entries that is committed here vouches for those before it (paper §5.3).
  mutating func sharesHistory(with request: AppendRequest) -> Bool {
    let known = committedHere
    let last = request.batches.prefix { $0.index <= known }.last
    return sharesHistory(withLeaderThatHas: last.map { EntryID(index: $0.index, term: $0.term) } ?? request.previous)
  }

  /// Raft gives every leader all committed entries, but a log that was cut by hand, or put back, can lead without them. This node
  /// then takes and acknowledges nothing for the rest of the term, and the leader reports it as one that refuses entries. A
  /// rejection would only make the leader go back to where the logs agree.
  private mutating func sharesHistory(withLeaderThatHas entry: EntryID) -> Bool {
    guard !hasDiverged else { return false }
    guard entry.index <= committedHere else { return true }
    // Terms only grow, so no entry that was removed from the front had a later one than the last of them.
    let isTooLate = entry.index < log.start.nextIndex && entry.term > log.start.lastTerm
    guard isTooLate || log.term(at: entry.index).map({ $0 != entry.term }) == true else { return true }
    contradicted(in: term)
    return false
  }

  /// Takes as many of the entries as there is space for.
  ///
  /// - Returns: false if they do not continue this log.
  mutating func accept(_ request: AppendRequest) -> Bool {
    guard space.takesEntries, mayHold(request) else { return true }

    // Entries committed here already match the leader's (paper §5.4.3): a stale request cuts nothing off (nats#7424).
    let known = committedHere
    let batches = request.batches.drop { $0.index <= known }
    let previous = batches.first.map { $0.index.preceding } ?? request.last.index
    let previousTerm = previous == request.previous.index ? request.previous.term : log.term(at: previous)
    if previous > known, log.term(at: previous) != previousTerm || previousTerm == nil, !plantedContinues(batches) {
      return false
    }
    let fitting = fitting(batches)
    // Accepting makes the leader send the rest. So a follower with no space for any of it stays silent, and is asked again later.
    let isAccepted = !fitting.isEmpty || batches.isEmpty
    if isAccepted { take(fitting) }
    let last = fitting.count == batches.count ? request.last.index : fitting.last?.index ?? previous
    following.matched = max(following.matched, max(last, known))
    if isAccepted { following.owesAcknowledgement = true }
    commit(through: min(request.commitIndex, following.matched))
    return true
  }

  /// The batches that can be accepted: without disk space, only those before the first new records.
  private func fitting(_ batches: ArraySlice<RecordBatch>) -> ArraySlice<RecordBatch> {
    guard space != .available else { return batches }
    return batches.prefix { $0.kind != .records || log.contains(EntryID(index: $0.index, term: $0.term)) }
  }

  /// Whether the entries may wait here for the disk. The leader counts what is on its way and not flushed; but it forgets its count
  /// when it probes, and the next leader begins anew. What is not taken is sent again.
  private func mayHold(_ request: AppendRequest) -> Bool {
    request.batches.isEmpty || log.unstableBytes <= settings.maximumInflightBytes
  }

  /// Appends what is not here. Only an entry that contradicts one of the leader's is removed, with all after it.
  private mutating func take(_ batches: ArraySlice<RecordBatch>) {
    let new = batches.drop { log.contains(EntryID(index: $0.index, term: $0.term)) }
    guard let first = new.first else {
      if isPlanted(.staleAppendTruncates) { plantTruncation(after: batches.last) }
      following.answersAtOnce = true
      return
    }
    if first.index <= log.lastIndex { truncate(from: first.index, nextOffset: first.baseOffset) }
    append(Array(new))
  }

  mutating func reject(_ previous: EntryID, to sender: Peer) {
    let hint = log.lastPossibleMatch(at: min(previous.index, log.lastIndex), term: previous.term)
    send(
      .appendResponse(
        AppendResponse(term: term, result: .rejected(previous: previous.index, hint: hint))), to: sender)
  }

  mutating func handle(_ install: InstallSnapshot, from sender: Peer) {
    hear(sender)
    // It takes the place of the whole log, and has no records.
    guard space.takesEntries else { return }
    let snapshot = install.snapshot
    let last = snapshot.last
    guard sharesHistory(withLeaderThatHas: last) else { return }
    following.owesAcknowledgement = true
    following.answersAtOnce = true
    if last.index > committedHere && !log.contains(last) || isPlanted(.snapshotReplacesNewerLog) {
      log.reset(to: snapshot.start)
      following.matched = last.index
      actions.append(.reset(snapshot, durability.beginReset(to: snapshot)))
      configurations = ConfigurationHistory([snapshot.configuration])
      configurationsChanged()
      following.answersAtOnce = false
    }
    following.matched = max(following.matched, last.index)
    commit(through: last.index)
  }

  mutating func handle(_ heartbeat: Heartbeat, from sender: Peer) {
    hear(sender)
    // A round is answered once: what only tells the commit index between two of them would else cost the leader two wake-ups
    // for each entry. A lost answer is made good by the next round.
    if heartbeat.round > following.answeredRound {
      following.answeredRound = heartbeat.round
      answerRound(to: sender)
      if following.source != nil { sendAcknowledgement(to: sender) }
    }
    // The leader names no more than what this node acknowledged. A disk that was put back may have less, or other entries there.
    let named = heartbeat.commitIndex
    if named > log.lastIndex { noteLoss(through: EntryID(index: named, term: term)) }
    commit(through: log.term(at: named) == term ? named : min(named, following.matched))
  }

  private mutating func answerRound(to leader: Peer) {
    send(.heartbeatResponse(HeartbeatResponse(term: term, round: following.answeredRound)), to: leader)
    guard relaxesCommitNotices else { return }
    send(.heartbeatResponse(HeartbeatResponse(term: term, round: HeartbeatResponse.relaxingRound)), to: leader)
  }

  mutating func relaxCommitNotices(_ isRelaxed: Bool) {
    relaxesCommitNotices = isRelaxed
    // A new reader does not wait for the next round.
    if !isRelaxed, role == .follower, let leader, following.answeredRound > 0 { answerRound(to: leader) }
  }

  /// One cumulative acknowledgement for all that came to the disk at once.
  mutating func acknowledge() {
    defer { following.hasFlushed = false }
    guard role == .follower, let leader, following.owesAcknowledgement else { return }
    let flushed = acknowledgeable
    let isComplete = flushed.index == following.matched
    guard isComplete || following.hasFlushed || following.answersAtOnce else { return }
    if let source = following.source { sendAcknowledgement(to: source) }
    // A learner that a follower feeds tells the leader with each heartbeat, and before it seems too far behind to be promoted.
    if following.source == nil
      || flushed.index.rawValue >= following.reported.rawValue + settings.maximumPromotionLag / 4
    {
      sendAcknowledgement(to: leader)
    }
    following.answersAtOnce = false
    following.owesAcknowledgement = !isComplete
  }

  private var acknowledgeable: FlushedIndex {
    let onDisk = isPlanted(.acknowledgedBeforeFlush) ? FlushedIndex(received: log.lastIndex) : durability.flushed
    return onDisk.limited(to: following.matched)
  }

  private mutating func sendAcknowledgement(to receiver: Peer) {
    let flushed = acknowledgeable
    if receiver != following.source { following.reported = flushed.index }
    send(
      .appendResponse(AppendResponse(term: term, result: .accepted(matched: following.matched, flushed: flushed))),
      to: receiver)
  }
}

extension AppendRequest {
  /// Whether the batches follow `previous` and each other, and none is of a later term than the sender's (logcabin#160).
  var isContiguous: Bool {
    var last = previous
    var nextOffset = batches.first?.baseOffset
    for batch in batches {
      guard batch.index == last.index.following, batch.term >= last.term, batch.term <= term,
        batch.baseOffset == nextOffset, batch.hasReadableConfiguration
      else { return false }
      last = EntryID(index: batch.index, term: batch.term)
      nextOffset = batch.nextOffset
    }
    return true
  }
}

extension RecordBatch {
  fileprivate var hasReadableConfiguration: Bool {
    kind != .configuration || Configuration(decoding: payload) != nil
  }
}
