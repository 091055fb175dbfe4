import LogFormat

/// A disk that has lost entries after they were acknowledged: a file was shortened, or put back from a snapshot.
///
/// Raft assumes that this never happens. An entry is committed because a quorum has it, and stays so because one of that quorum
/// refuses its vote to every candidate that lacks it. So a node that knows how far its log had come goes on voting as if it still
/// had all of that, and does not ask for votes itself until it has caught up (Alagappan et al., "Protocol-Aware Recovery for
/// Consensus-Based Storage", 2018).
extension RaftCore {
  /// This node had `entry` on its disk, or an earlier one at that index.
  mutating func noteLoss(through entry: EntryID) {
    guard !isPlanted(.lossIgnored), !log.last.isUpToDate(with: entry), lostThrough?.isUpToDate(with: entry) != true
    else {
      return
    }
    if lostThrough == nil { actions.append(.entriesLost(after: log.lastIndex, through: entry.index)) }
    lostThrough = entry
  }

  /// A log that is at least as up to date has all that was committed of the lost entries (paper §5.4.3).
  mutating func endLossIfCaughtUp() {
    guard let lost = lostThrough, lastFlushed?.isUpToDate(with: lost) == true else { return }
    lostThrough = nil
    actions.append(.lossEnded)
  }

  var lastFlushed: EntryID? {
    log.term(at: durability.flushed.index).map { EntryID(index: durability.flushed.index, term: $0) }
  }

  /// Whether a candidate whose log ends there may have this node's vote (paper §5.4.1).
  func isElectable(_ last: EntryID) -> Bool {
    last.isUpToDate(with: log.last) && lostThrough.map(last.isUpToDate) ?? true
  }
}
