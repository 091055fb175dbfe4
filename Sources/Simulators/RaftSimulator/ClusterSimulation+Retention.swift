import Basics
import LogFormat
import Raft
import ReplicatedState
import SimulatorCore

/// Retention on small disks. Like the server, a node's shell removes the records that the cluster has agreed on and,
/// when it has no disk space for records, those that have expired by its own policy.
extension ClusterSimulation {
  func retain(on node: SimulatedNode) throws(Violation) {
    guard let disks = plan.smallDisks else { return }
    heap.push(.retention(slot: node.slot), at: now + .milliseconds(200) + dice.below(.milliseconds(400)))
    try checkReads(disks)
    guard node.isResponsive else { return }
    // Not a little with each look: the entry that says so takes space as well.
    let isMuch = node.storage.byteCount > 2 * disks.keptBytes
    let due = isDue(disks) && isMuch ? node.storage.start(keeping: disks.keptBytes) : node.retainedFrom
    if node.lacksSpace { node.storage.committed = LogIndex(node.applied) }
    let start = node.lacksSpace ? max(due, node.retainedFrom) : node.retainedFrom
    try removeFront(of: node, through: min(node.storage.lastIndex(before: start).rawValue, node.applied))
    guard node.isLeader, due > node.retainedFrom else { return }
    let time = node.clock.moment(at: now).time
    // Nobody waits for the answer.
    let request = ask(ClientRequest(client: .max, serial: 0, kind: .read), on: node)
    try step(node, .propose([.retention(from: due, timestamp: time)], RequestID(request)))
  }

  private func isDue(_ disks: SmallDisks) -> Bool {
    disks.isDueAtOnce || healedAt.map { now > $0 + SmallDisks.delay } ?? false
  }

  /// Whatever is full, what is there can be read to the end, by somebody who asks now and then.
  private func checkReads(_ disks: SmallDisks) throws(Violation) {
    guard let healedAt, case .recovery = phase, let newest = oracle.configuration else { return }
    let request = ClientRequest(client: .max, serial: 0, kind: .read)
    heap.push(.request(slot: dice.below(nodes.count), request), at: now)
    // With an even number of voters, all but the longest log may lack the entries before the next one, and half of the
    // voters is no quorum. The same holds for a membership change that only the longest log has.
    if newest.configuration.voters.count.isMultiple(of: 2) || hasDeadVoters
      || oracle.highestConfiguration > newest.index.rawValue || lacksSpaceForLostEntries(in: newest.configuration)
      || awaitsLongerLog(in: newest.configuration, since: healedAt)
    {
      readableSince = now
    }
    guard max(healedAt, lastRead) + SmallDisks.longestSilence < now else { return }
    if readableSince + SmallDisks.longestSilence < now {
      throw Violation(.readable, "no read was answered since \(lastRead)")
    }
    guard coverage[.readsExcused] == 0 else { return }
    note("== no read is answered, which the stated limit for full disks excuses")
    coverage.hit(.readsExcused)
  }

  /// After a loss of power, a full voter may be unable to take a longer log, and must wait before it leads without it.
  private func awaitsLongerLog(in configuration: Configuration, since start: VirtualTime) -> Bool {
    now < start + 2 * plan.settings.absentMemberTimeout.nanoseconds
      && nodes.contains { configuration.isVoter($0.peer) && $0.lacksSpace && $0.storage.isTailUnverified }
  }
}
