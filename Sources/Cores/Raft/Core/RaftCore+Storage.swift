import LogFormat

/// Whether the log takes batches.
enum LogSpace: Hashable, Sendable {
  case available
  /// It refused some. What the cluster needs besides records is small, and has space that the log keeps for it: so this node votes
  /// and follows, and leads if nobody with space does, for what is there shall be read and what is due be removed.
  case reserved(nextProbe: Instant)
  /// That is used up, too: this node neither leads nor takes entries until there is space again.
  case missing(nextProbe: Instant)

  /// For entries without records, at least.
  var takesEntries: Bool { if case .missing = self { false } else { true } }

  var nextProbe: Instant? {
    switch self {
    case .available: nil
    case .reserved(let nextProbe), .missing(let nextProbe): nextProbe
    }
  }
}

/// Writes, and what waits for them.
extension RaftCore {
  mutating func saveHardState() {
    let state = HardState(term: term, vote: vote)
    guard state != submittedHardState, !postponesSave else { return }
    submittedHardState = state
    actions.append(.save(state, durability.beginSave(state)))
  }

  mutating func written(_ write: WriteID) {
    durability.complete(write, lastIndex: log.lastIndex)
    log.flushed(through: durability.flushed.index)
    configurations.forget(before: durability.flushed.index)
    following.hasFlushed = true
    diskAnswered()
  }

  /// Adds batches that continue the log.
  mutating func append(_ batches: [RecordBatch]) {
    guard let last = batches.last else { return }
    log.append(batches)
    actions.append(.append(batches, durability.beginAppend(through: last.index)))
    for batch in batches where batch.kind == .configuration {
      guard let configuration = Configuration(decoding: batch.payload) else {
        preconditionFailure("the configuration at \(batch.index) cannot be read; it was checked when it came")
      }
      configurations.append(.init(index: batch.index, configuration: configuration))
      configurationsChanged()
    }
  }

  /// Removes a conflicting tail (paper §5.3).
  mutating func truncate(from index: LogIndex, nextOffset: Offset) {
    precondition(index > commitIndex, "entry \(index) is committed (\(commitIndex)) and would be cut off (nats#7424)")
    log.truncate(from: index, nextOffset: nextOffset)
    actions.append(
      .truncate(from: index, durability.beginTruncation(from: index, forgets: !isPlanted(.staleCompletionCounts))))
    if configurations.truncate(from: index, reverts: !isPlanted(.configurationNotReverted)) { configurationsChanged() }
  }

  // MARK: A log that is full

  /// The log dropped what it could not write, truncations among it, and may have more than it synced. So nothing counts
  /// that is not flushed, and the log is made to agree.
  ///
  /// A leader steps down: it may not put anything else in the places of entries that its followers may have.
  mutating func storageRefused(endingAt end: LogEnd) {
    diskAnswered()
    if let reset = durability.refuse(endingAt: end.nextIndex.preceding) { refusedReset = reset }
    if let first = log.unstable.first {
      log.truncate(from: first.index, nextOffset: first.baseOffset)
      if configurations.truncate(from: first.index) { configurationsChanged() }
    }
    following.matched = min(following.matched, log.lastIndex)
    // Term and vote were among the writes that are void.
    submittedHardState = durability.hardState
    postponesSave = !space.takesEntries
    let isFirstRefusal = space == .available && !isPlanted(.idleWithoutSpace)
    let nextProbe = now.instant + settings.electionTimeout
    space = isFirstRefusal ? .reserved(nextProbe: nextProbe) : .missing(nextProbe: nextProbe)
    if role != .follower { becomeFollower(term: term, leader: nil) }
    if isFirstRefusal {
      alignLog()
      hurryIfAlone()
    }
  }

  mutating func probeSpace() {
    let nextProbe = now.instant + settings.electionTimeout
    space = space.takesEntries ? .reserved(nextProbe: nextProbe) : .missing(nextProbe: nextProbe)
    actions.append(.probeStorage)
    postponesSave = false
    offerLeadership()
  }

  mutating func spaceReturned() {
    guard space != .available else { return }
    let isBehind = !space.takesEntries
    postponesSave = false
    space = .available
    if isBehind { alignLog() }
    // Nothing came in meanwhile: if the leader is gone, too, somebody has to ask.
    if leader == nil {
      resetElectionTimer()
      hurryIfAlone()
    }
  }

  /// Asks again for what the log dropped and cannot do without.
  private mutating func alignLog() {
    if let reset = refusedReset {
      refusedReset = nil
      actions.append(.reset(reset, durability.beginReset(to: reset)))
    } else {
      // Cuts nothing off when the log has nothing else.
      let end = log.end.nextIndex
      actions.append(.truncate(from: end, durability.beginTruncation(from: end)))
    }
  }
}
