import Basics
import CommitLog
import LogFormat
import Raft
import ReplicatedState
import Replication
import SimulatorCore

/// The server's policy for disk space, on small disks. Only a committed entry deletes, so the leader keeps space free on a quorum,
/// and each node holds a reserve.
extension ClusterSimulation {
  func keepHouse(on node: SimulatedNode) throws(Violation) {
    guard let disks = plan.smallDisks else { return }
    heap.push(.housekeeping(slot: node.slot), at: now + .milliseconds(200) + dice.below(.milliseconds(400)))
    try checkReads()
    guard node.isResponsive else { return }
    if node.lacksSpace { relieve(node) }
    try removeFront(of: node, through: removable(on: node))
    node.smallDisk?.keepReserve(beside: node.storage.byteCount)
    node.spaceEstimate.ownSpace = node.space
    guard node.isLeader else { return }
    askForSpace(as: node)
    try proposeRetention(on: node, disks)
  }

  /// A full node may lack space for the records before the entry that moves the start, so it asks the other members.
  private func relieve(_ node: SimulatedNode) {
    node.storage.committed = LogIndex(node.applied)
    node.smallDisk?.releaseReserve()
    let members = answering(node.configuration?.configuration.members.map(\.peer) ?? [], to: node)
    guard let start = members.map(\.retainedFrom).max(), start > node.retainedFrom else { return }
    coverage.hit(.startLearned)
    node.retainedFrom = start
  }

  /// Tells a leader how much space a quorum has. A voter that takes no entries counts only if a quorum needs it.
  private func askForSpace(as leader: SimulatedNode) {
    guard let status = leader.core?.status, status.hasCommittedInTerm, let members = status.configuration?.configuration
    else { return }
    let voters = answering(members.voters, to: leader)
    guard voters.count >= members.quorum else { return }
    let refusing = status.followers.filter(\.refusesEntries).map(\.peer)
    let accepting = voters.filter { !refusing.contains($0.peer) }
    let spaces = (accepting.count >= members.quorum ? accepting : voters).compactMap(\.space)
    let proposed = leader.spaceEstimate.proposedBytes
    leader.spaceEstimate.reported(
      spaces.sorted { $0.freeBytes > $1.freeBytes }[members.quorum - 1],
      includedBytes: proposed - min(proposed, UInt64(status.uncommittedBytes * SmallDisk.scale)))
  }

  private func answering(_ members: [Peer], to asker: SimulatedNode) -> [SimulatedNode] {
    nodes.filter {
      members.contains($0.peer) && $0.isResponsive && !network.isCut(from: asker.slot, to: $0.slot)
        && !network.isCut(from: $0.slot, to: asker.slot)
    }
  }

  private func proposeRetention(on leader: SimulatedNode, _ disks: SmallDisks) throws(Violation) {
    // The server removes whole segments, which also keeps these entries from filling the disk.
    guard isDue(disks), leader.storage.byteCount > disks.keptBytes + disks.unitBytes,
      case let start = leader.storage.start(keeping: disks.keptBytes), start > leader.retainedFrom
    else { return }
    let time = leader.clock.moment(at: now).time
    // Nobody waits for the answer.
    let request = ask(ClientRequest(client: .max, serial: 0, kind: .read), on: leader)
    try step(leader, .propose([.retention(from: start, timestamp: time)], RequestID(request)))
  }

  private func isDue(_ disks: SmallDisks) -> Bool {
    guard let delay = disks.retentionDelay else { return true }
    return healedAt.map { now > $0 + delay } ?? false
  }
}
