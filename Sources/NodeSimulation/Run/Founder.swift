import NIOCore
import Raft
import Simulation

@testable import Logd

/// Forms the cluster as an administrator would: bootstraps the first node, then adds and promotes the others.
struct Founder {
  private static let retryDelay = TimeAmount.milliseconds(5)

  let cluster: Cluster

  func form(then done: @escaping () -> Void) {
    guard let first = cluster.nodes[0].server else { return }
    let id = String(repeating: String(cluster.scheduler.dice.next() | 1 << 63, radix: 16), count: 2)
    first.process.loop.enter {
      first.replica.bootstrap(clusterID: id) { result in
        if case .failure(let refusal) = result { return cluster.recorder.fail("the cluster forms", "\(refusal)") }
        cluster.scheduler.schedule(in: .zero) { addNext(then: done) }
      }
    }
  }

  private func addNext(then done: @escaping () -> Void) {
    func retry() { cluster.scheduler.schedule(in: Self.retryDelay) { addNext(then: done) } }
    guard let leader = cluster.leader?.server, let members = leader.status.configuration?.configuration else {
      return retry()
    }
    for node in cluster.nodes {
      guard let peer = node.server?.replica.peer, !members.voters.contains(peer) else { continue }
      let change: MembershipChange =
        members[peer] == nil ? .addLearner(peer, address: Server.peerAddress(of: node.host)) : .promote(peer.id)
      return leader.process.loop.enter { leader.replica.change(change) { _ in retry() } }
    }
    done()
  }
}
