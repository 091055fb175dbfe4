import Basics
import LogFormat
import Raft
import SimulatorCore

/// Disks that lose what they had acknowledged: one at a time, and only where other voters are left to elect a leader.
extension ClusterSimulation {
  /// The node stops, and starts again with a shorter log.
  ///
  /// - Parameter isSilent: the note of the log's end is as old as the log.
  func loseEntries(of node: SimulatedNode, isSilent: Bool, _ fault: PlannedFault, _ dice: inout Dice) throws(Violation)
  {
    guard node.isRunning, !hasUnrepairedLoss, !hasDeadVoters, let committed = oracle.configuration,
      committed.configuration.voters.count >= 3, oracle.highestConfiguration <= committed.index.rawValue
    else { return }
    try crash(node)
    heap.push(.start(slot: node.slot), at: now + fault.duration)
    let (start, end) = (node.storage.start.nextIndex.rawValue, node.storage.end.nextIndex.rawValue)
    // A node that went by older members could take itself for the only voter.
    let lowest = isSilent ? max(start, (node.configuration?.index.rawValue ?? 0) + 1) : start
    guard lowest < end else { return }
    var first = end - 1 - dice.below(dice.chance(perMille: 600) ? min(end - lowest, 6) : end - lowest)
    if dice.chance(perMille: 500), let shortest = try leaveOnlyShortestLog(beside: node, for: fault.duration) {
      first = max(lowest, min(first, shortest.rawValue))
    }
    coverage.hit(isSilent ? .rolledBackLog : .shortenedLog)
    note("\(node.id)'s disk loses entries \(first) to \(end - 1)")
    // After a loss of power the node waits for the others. Its clock may be fast, so only half of that time is relied on.
    let protection: UInt64 = plan.crashesLosePower ? settings.absentMemberTimeout.nanoseconds / 2 : 0
    node.loss = .init(before: node.storage, unsafeFrom: isSilent ? now + protection : nil)
    node.storage.lose(from: LogIndex(first), keepsMark: !isSilent)
    node.configuration = node.storage.restored.configurations.newest
    // Unlike a moment of the network, the work on a disk outlasts every message that was on its way.
    for other in nodes where other !== node {
      network.breakConnection(node.slot, other.slot)
      tellDisconnected(other, from: node)
    }
  }

  /// The worst moment for a loss: all others stop, and those with the least come back first.
  ///
  /// - Returns: the first index that the shortest log lacks.
  private func leaveOnlyShortestLog(beside node: SimulatedNode, for duration: UInt64) throws(Violation) -> LogIndex? {
    let others = nodes.filter { $0 !== node && oracle.configuration?.configuration.isVoter($0.peer) == true }
    for other in others { try crash(other) }
    let byLength = others.sorted { ($0.storage.end.nextIndex, $0.slot) < ($1.storage.end.nextIndex, $1.slot) }
    for (rank, other) in byLength.enumerated() {
      let isEarly = rank < (others.count + 1) / 2
      heap.push(.start(slot: other.slot), at: now + duration + (isEarly ? 0 : .seconds(4)))
    }
    return byLength.first?.storage.end.nextIndex
  }

  var hasUnrepairedLoss: Bool { nodes.contains { $0.loss?.isRepaired == false } }

  /// After each write.
  func noteRepair(of node: SimulatedNode) {
    guard let loss = node.loss, node.storage.end.lastEntry >= loss.before.end.lastEntry else { return }
    node.loss?.isRepaired = true
  }

  /// The window that docs/internals/storage-design.md states: a silent loss is safe only if no election counts on the node before it has caught up,
  /// or if it came with a loss of power and the node still waits for the others.
  func isInUnsafeWindow(_ message: Message, between nodes: SimulatedNode...) -> Bool {
    guard case .voteRequest = message else { return false }
    return nodes.contains { node in
      guard let loss = node.loss, let unsafeFrom = loss.unsafeFrom else { return false }
      return unsafeFrom <= now && !loss.isRepaired
    }
  }

  func lossFound(on node: SimulatedNode) throws(Violation) {
    coverage.hit(.lossFound)
    guard node.loss != nil else { throw Violation(.loss, "\(node.id) says that it has lost entries") }
  }

  /// The node with the loss may be unable to vote for any other. Then those others must be a quorum by themselves.
  var waitsForLostEntries: Bool {
    guard !nodes.contains(where: \.isLeader) else { return false }
    let damaged = nodes.filter { $0.loss?.isRepaired == false || $0.core?.status.lostThrough != nil }.map(\.peer)
    return (nodes.map(\.configuration) + [oracle.configuration]).compactMap(\.?.configuration).contains { members in
      damaged.contains(where: members.isVoter)
        && !members.hasQuorum { voter in
          let other = nodes[SimulatedNode.slot(of: voter.id)]
          return other.peer == voter && other.isRunning && !damaged.contains(voter)
        }
    }
  }
}
