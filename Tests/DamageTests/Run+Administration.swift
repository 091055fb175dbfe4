import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState

@testable import NodeSimulation
@testable import Replication

extension Site {
  /// Starts all nodes for one command.
  mutating func administer(_ command: (Run) throws -> Void) rethrows {
    let run = Run(self)
    run.startAll()
    try command(run)
    self = run.snapshot
  }
}

/// The commands of `logctl cluster`, as the node that answers them sees them.
extension Run {
  func change(_ change: MembershipChange) throws {
    try require("a change of members") {
      guard let leader else { return false }
      return (try? ask(leader) { leader.replica.change(change, completion: $0) }?.get()) != nil
    }
  }

  func recover(at host: Int) throws {
    let node = nodes[host]
    try require("a recovery") {
      guard let server = node.server, let status = node.nodeStatus, let abandoned = status.clusterID else {
        return false
      }
      let id = String(repeating: "b", count: abandoned.count)
      let order = ForceNewCluster(abandoned: abandoned, clusterID: id, lastIndex: status.raft.lastIndex)
      return (try? ask(server) { server.replica.forceNewCluster(order, completion: $0) }?.get()) != nil
    }
  }

  /// Returns the records that the command has told the administrator to copy first.
  func acceptLoss() throws -> [Site.Place: String] {
    var loss: LossReview?
    try require("a loss that can be accepted") {
      loss = reviewLoss(acceptingBefore: nil)
      return loss?.outcome == .acceptable
    }
    let copied = cluster.leader.map(served)?.filter { place, _ in
      loss?.readable.map { $0.partition == place.partition && $0.offsets.contains(place.offset) } ?? false
    }
    guard reviewLoss(acceptingBefore: loss?.end)?.outcome == .accepted else { throw Stalled(what: "an acceptance") }
    return copied ?? [:]
  }

  private func reviewLoss(acceptingBefore end: LogIndex?) -> LossReview? {
    guard let (server, files) = services.network.leader else { return nil }
    let answer = server.process.loop.makePromise(of: LossReview.self)
    // A task of the process runs in simulated time.
    _ = server.process.spawn {
      do { answer.succeed(try await files.reviewLoss(acceptingBefore: end)) } catch { answer.fail(error) }
    }
    return try? ask(server) { answer.futureResult.assumeIsolated().whenComplete($0) }?.get()
  }
}
