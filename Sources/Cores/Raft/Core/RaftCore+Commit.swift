import LogFormat

/// The commit index (paper §5.3, §5.4): a leader advances it by counting disks, and everybody else learns it from the leader.
extension RaftCore {
  /// Moves the commit index forward, never back.
  mutating func commit(through index: LogIndex) {
    guard index > commitIndex else { return }
    commitIndex = index
    wasNotFollowed = false
    actions.append(.commit(index))
    reportCommittedConfiguration()
  }

  // MARK: On a leader

  /// The highest entry that a quorum has on its disks, this node only after its own sync (etcd#14370). Only an entry of the
  /// leader's own term is committed by counting (paper §5.4.2).
  mutating func advanceCommitIndex() {
    guard leadership != nil, let configuration = configurations.newest?.configuration else { return }
    let flushed = isPlanted(.leaderCountsUnflushed) ? log.lastIndex : durability.flushed.index
    let candidate = quorumIndex(of: configuration, own: flushed) { $0.match }
    guard candidate > commitIndex, log.term(at: candidate) == term || isPlanted(.earlierTermCommittedByCounting) else {
      return
    }
    self.leadership?.committed(through: candidate)
    let hadCommitted = hasCommittedInTerm
    let endsChange = configurations.newest.map { commitIndex < $0.index && $0.index <= candidate } ?? false
    commit(through: candidate)
    if !hadCommitted, hasCommittedInTerm { startWaitingReads() }
    // Whoever is removed is no follower from here on.
    if endsChange {
      tellCommitIndex()
      // Reads may have waited for its answer, which does not come any more.
      completeReads()
    }
    leaveIfRemoved()
  }

  /// How far a quorum is, by what `index` takes of each follower.
  func quorumIndex(
    of configuration: Configuration, own: LogIndex, _ index: (Progress) -> LogIndex
  ) -> LogIndex {
    // This runs for each acknowledgement, so it allocates nothing.
    withUnsafeTemporaryAllocation(of: LogIndex.self, capacity: configuration.members.count) { indexes in
      var count = 0
      for member in configuration.members where member.role == .voter || isPlanted(.nonVoterCounts) {
        let reached = member.peer == peer ? own : leadership?.followers.first { $0.peer == member.peer }.map(index)
        indexes.initializeElement(at: count, to: reached ?? LogIndex(0))
        count += 1
      }
      let quorum = configuration.quorum
      return indexes[..<count].reduce(LogIndex(0)) { highest, candidate in
        candidate > highest && indexes[..<count].count { $0 >= candidate } >= quorum ? candidate : highest
      }
    }
  }

  /// Whether this node leads and has committed an entry of its term, and with it all that came before.
  package var hasCommittedInTerm: Bool {
    leadership.map { commitIndex >= $0.firstIndex } ?? false
  }

  /// The next append carries the commit index. A follower that gets none soon is notified, so that its readers need not wait for a
  /// heartbeat. Notifying at once would cost every follower a message and a wake-up for each call of a lone caller.
  mutating func scheduleCommitNotice() {
    guard leadership?.followers.contains(where: { $0.lacksCommit(commitIndex) }) == true else {
      leadership?.commitNoticeAt = nil
      return
    }
    guard settings.commitNoticeDelay > .zero else { return tellCommitIndex() }
    let isPrompt = leadership?.needsPromptNotice(of: commitIndex) == true
    let deadline = now.instant + (isPrompt ? settings.commitNoticeDelay : settings.relaxedCommitNoticeDelay)
    let scheduled = leadership?.commitNoticeAt ?? deadline
    leadership?.commitNoticeAt = min(scheduled, deadline)
  }

  mutating func tellCommitIndex() {
    for position in leadership?.followers.indices ?? 0..<0
    where leadership?.followers[position].lacksCommit(commitIndex) == true {
      sendHeartbeat(to: position)
    }
  }
}
