package import LogFormat

/// A node's view of its cluster, for administrators and metrics.
package struct Status: Hashable, Sendable {
  package struct Follower: Hashable, Sendable {
    package var peer: Peer
    package var match: LogIndex
    package var next: LogIndex
    package var inflightBytes: Int
    package var isActive: Bool
    package var isReplicating: Bool
    /// It answers, and takes none of the entries that it lacks.
    package var refusesEntries = false
    /// It has flushed nothing for a while, though it was sent entries.
    package var isStalled = false
    /// The follower that feeds it; nil: the leader does.
    package var source: Peer?
  }

  package var role: RoleSummary
  package var lastIndex: LogIndex
  /// The term of the last entry. Between two logs of one cluster, the one with the later last term, or else the later
  /// last index, has every entry that the other has committed (paper §5.4.1).
  package var lastTerm: Term
  /// Behind the last entry, committed or not.
  package var endOffset = Offset(0)
  package var flushedIndex: LogIndex
  package var commitIndex: LogIndex
  package var startIndex: LogIndex
  package var configuration: ConfigurationHistory.Entry?
  package var isConfigurationCommitted: Bool
  package var hasCommittedInTerm: Bool
  package var uncommittedBytes: Int
  package var transferTarget: Peer?
  package var hasSpace: Bool
  /// How far the log had come before the disk lost its end; nil: nothing is known to be missing.
  package var lostThrough: LogIndex?
  /// The leader's log has another history, so this node takes nothing from it.
  package var hasDiverged = false
  /// The node has lost power, and no leader has confirmed since that its log has all that it acknowledged.
  package var isTailUnverified = false
  /// While there is no leader: the members that it wants to hear from, or to see elected, before it votes for a log like its own.
  package var awaitedMembers: [Peer] = []
  /// The members that it has voted without after a timeout, as long as they are members.
  package var skippedMembers: [Peer] = []
  /// The progress of each follower, on a leader only.
  package var followers: [Follower]
}

extension RaftCore {
  /// Up to here the log is on this disk.
  package var flushedIndex: LogIndex { durability.flushed.index }

  package var leads: Bool { role == .leader }

  /// Returns the first entry that the follower lacks for which this fetch was made.
  package func nextIndex(awaiting fetch: FetchID) -> LogIndex? {
    leadership?.followers.first { $0.fetch == fetch }?.next
  }

  /// Whether this node leads, and is not handing leadership over.
  package var takesProposals: Bool { role == .leader && transfer == nil }

  package var status: Status {
    Status(
      role: RoleSummary(role: role, term: term, leader: leader), lastIndex: log.lastIndex,
      lastTerm: log.last.term, endOffset: log.end.nextOffset, flushedIndex: durability.flushed.index,
      commitIndex: commitIndex,
      startIndex: log.start.nextIndex,
      configuration: configurations.newest,
      isConfigurationCommitted: configurations.newest.map { $0.index <= commitIndex } ?? false,
      hasCommittedInTerm: hasCommittedInTerm, uncommittedBytes: leadership?.uncommittedBytes ?? 0,
      transferTarget: transfer?.target, hasSpace: space == .available, lostThrough: lostThrough?.index,
      hasDiverged: hasDiverged,
      isTailUnverified: unverifiedTail != nil, awaitedMembers: delayingMembers,
      skippedMembers: skippedMembers.filter { configurations.newest?.configuration[$0] != nil },
      followers: leadership?.followers.map { follower in
        Status.Follower(
          peer: follower.peer, match: follower.match, next: follower.next, inflightBytes: follower.inflightBytes,
          isActive: isActive(follower.peer), isReplicating: follower.mode == .replicate,
          refusesEntries: follower.setbacks.isRefusal,
          isStalled: follower.unflushedSince.map { now.instant - $0 >= settings.diskTimeout * 2 } ?? false,
          source: follower.feed?.source)
      } ?? [])
  }
}
