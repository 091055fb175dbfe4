import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore

/// Makes every node a voter, as the operator does: when the cluster is formed, and after a node has lost its volume.
final class MemberAdministrator {
  private static let pollInterval = TimeAmount.milliseconds(20)

  private let cluster: Cluster
  /// A description of the change in progress; nil: all nodes are voters.
  private(set) var unfinished: String?

  init(_ cluster: Cluster) { self.cluster = cluster }

  func formCluster(then done: @escaping () -> Void) {
    guard let first = cluster.nodes[0].server else { return }
    unfinished = "the cluster has not formed"
    let id = String(repeating: String(cluster.scheduler.dice.next() | 1 << 63, radix: 16), count: 2)
    first.process.loop.enter {
      first.replica.bootstrap(clusterID: id) { [self] result in
        if case .failure(let refusal) = result { return cluster.recorder.fail("the cluster forms", "\(refusal)") }
        cluster.scheduler.schedule(in: .zero) { self.reconcile(then: done) }
      }
    }
  }

  /// The node comes back with an empty disk. Only one at a time, so that a quorum keeps what was acknowledged.
  func replaceVolume(of node: Node) {
    guard unfinished == nil, cluster.nodes.count >= 3 else { return }
    cluster.end(node, .powerLoss)
    wipe(node)
  }

  /// Gives a node that is down an empty disk, and makes it a voter again.
  func wipe(_ node: Node) {
    node.disk = SimulatedDisk(seed: cluster.scheduler.dice.next())
    guard unfinished == nil else { return }
    unfinished = "\(node.name) has not joined again"
    reconcile { [cluster] in cluster.recorder.cover("member replaced") }
  }

  /// A change that is refused or lost is made again.
  private func reconcile(then done: @escaping () -> Void) {
    if let leader = cluster.leader?.server, !leader.process.loop.isPaused, case let status = leader.status,
      let entry = status.configuration, entry.index <= status.commitIndex
    {
      let missing = cluster.nodes.first {
        $0.server.map { !entry.configuration.voters.contains($0.replica.peer) } ?? true
      }
      guard let missing else {
        unfinished = nil
        return done()
      }
      if let change = nextChange(for: missing, in: entry.configuration) {
        let hasSkipped = !status.skippedMembers.isEmpty
        leader.process.loop.enter {
          leader.replica.change(change) { [cluster] result in
            if hasSkipped, case .success = result { cluster.recorder.cover("election without a member that is gone") }
          }
        }
      }
    }
    cluster.scheduler.schedule(in: Self.pollInterval) { self.reconcile(then: done) }
  }

  private func nextChange(for node: Node, in configuration: Raft.Configuration) -> MembershipChange? {
    guard let peer = node.server?.replica.peer else { return nil }
    if configuration[peer] != nil { return .promote(peer.id) }
    if configuration.members.contains(where: { $0.peer.id == peer.id }) { return .remove(peer.id) }
    return .addLearner(peer, address: Server.peerAddress(of: node.host))
  }
}
