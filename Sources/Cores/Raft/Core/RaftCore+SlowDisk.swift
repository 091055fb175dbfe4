import LogFormat

/// A disk that is neither up nor down. Heartbeats never wait for a disk, so no election would replace such a leader.
extension RaftCore {
  /// Call it before an event is handled.
  mutating func watchDisk(for elapsed: Duration) {
    if durability.isWriting, stallWatch.wait(for: elapsed, settings) { actions.append(.diskStalled) }
  }

  /// The disk has completed or refused a write.
  mutating func diskAnswered() {
    if stallWatch.completed() { actions.append(.diskResumed) }
  }

  mutating func compareDisks() {
    guard let sampled = leadership?.disks.sample?.index, !isPlanted(.slowLeaderStays) else { return }
    let flushed = flushedIndex
    let elsewhere = sampleHeldUpByReads ?? commitIndex
    let isSlow = leadership?.disks.advance(committed: elsewhere, flushed: flushed, at: now.instant, settings)
    // The same sync may have committed later entries that are still on their way to a sound follower.
    if isSlow == true, let target = successor(having: min(commitIndex, sampled)),
      handoverBackoff.take(at: now.instant, settings)
    {
      return handOver(to: target, because: .slowDisk)
    }
    let timeout = handoverBackoff.stallTimeout(in: term, at: now.instant, settings)
    guard leadership?.disks.isStalled(at: now.instant, timeout: timeout) == true,
      // Producers are refused during a transfer, so they get a turn between two attempts.
      leadership?.failedTransfer.map({ now.instant >= $0.time + settings.heartbeatInterval }) ?? true,
      let target = successor(having: sampled)
    else { return }
    // Its readers must leave with the leadership, and not a second later.
    if durability.isWriting, stallWatch.declareStall() { actions.append(.diskStalled) }
    if !isPlanted(.stallSkipsBackoff) { handoverBackoff.noteStall(in: term, at: now.instant, settings) }
    handOver(to: target, because: .stalledDisk)
  }

  /// The sampled entry, if the others would have committed it but for voters that wait for a read from this node's disk. A disk that
  /// crawls keeps them behind, and they must not make it look as good as theirs.
  private var sampleHeldUpByReads: LogIndex? {
    guard leadership?.followers.contains(where: { $0.fetch != nil }) == true,
      let index = leadership?.disks.sample?.index
    else { return nil }
    return successor(having: index) == nil ? nil : index
  }

  /// Followers that wait for a read from a stalled disk cannot catch up, so none can be handed the leadership. They can still elect
  /// one of them: every quorum has all committed entries.
  mutating func stepDownIfFollowersWaitForDisk(_ configuration: Configuration) {
    guard stallWatch.isStalled, transfer == nil, !isPlanted(.slowLeaderStays), let followers = leadership?.followers
    else {
      return
    }
    let sound = followers.filter { isActive($0.peer) && ($0.fetch != nil || $0.unflushedSince == nil) }
    guard sound.contains(where: { $0.fetch != nil && configuration.isVoter($0.peer) }),
      configuration.hasQuorum({ voter in sound.contains { $0.peer == voter } })
    else { return }
    becomeFollower(term: term, leader: nil)
  }

  /// Such reads would wait until they expire, and the node would take itself for cut off from a leader that it hears.
  mutating func refuseReadsBehindStall() {
    guard stallWatch.isStalled, !isHardStateDurable else { return }
    for request in forwardedReads.takeAll() { actions.append(.readIndex(request, .failure(.diskStalled))) }
  }

  /// A voter that has the entry, and that the others can elect without this node. One that waits for entries from this node's disk
  /// is not to blame for lacking it.
  private func successor(having index: LogIndex) -> Peer? {
    guard transfer == nil, let followers = leadership?.followers, let members = configurations.newest?.configuration
    else { return nil }
    let sound = followers.filter {
      members.isVoter($0.peer) && isActive($0.peer) && ($0.match >= index || $0.fetch != nil)
    }
    guard sound.count >= members.quorum else { return nil }
    return bestSuccessor(among: sound.filter { $0.match >= index })
  }

  private mutating func handOver(to target: Peer, because reason: HandoverReason) {
    actions.append(.handingOver(to: target, reason))
    startTransfer(to: target, nil)
  }
}
