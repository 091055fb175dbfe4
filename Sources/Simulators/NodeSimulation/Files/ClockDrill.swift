import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication

/// During a hold of an hour, one member restarts two hours ahead and leads.
struct ClockDrill {
  let technician: Technician

  private var cluster: Cluster { technician.cluster }

  func run() async throws {
    guard let odd = cluster.nodes.last else { return }
    try await technician.endHold()
    try await technician.hold()
    let partition = try await technician.createTopic("timed", retentionMilliseconds: 1).partition
    try await technician.produce(records: 20, bytes: TierDrill.recordBytes, to: partition)
    let earlierError = odd.clockError
    odd.clockError = .hours(2)
    cluster.end(odd, .kill)
    try await technician.wait {
      guard cluster.leader !== odd else { return nil }
      if let server = cluster.leader?.server, Agreement(cluster: cluster).unfinished == nil {
        server.process.loop.enter { server.replica.transferLeadership(to: NodeID(odd.name)) { _ in } }
      }
      return "\(odd.name) does not lead"
    }
    try await technician.sleep(for: .seconds(3))
    if odd.server?.log.derivedState.topics.partition(partition)?.startOffset != Offset(0) {
      cluster.recorder.fail("one clock deletes nothing", "held records are gone")
    }
    try await technician.wait {
      let blamed = cluster.nodes.filter { node in
        guard let problem = node.nodeStatus?.clockProblem else { return false }
        // If the member has led with a wrong clock before, its successor rightly reports a step of the log's time.
        let step = earlierError > .zero ? "the time has gone back" : "the time has jumped ahead"
        return node === odd || earlierError == .zero || !problem.hasPrefix(step)
      }.map(\.name)
      return blamed == [odd.name] ? nil : "status blames the clocks of \(blamed)"
    }
    cluster.recorder.cover("a member with a wrong clock leads during a hold")
    try await technician.endHold()
  }
}
