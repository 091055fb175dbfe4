import CommitLog
import LogFormat
import NIOCore
import Replication
import SimulatorCore
import Testing

@testable import NodeSimulation
@testable import Raft

@Suite struct UnreadableBatchTests {
  @Test("a follower that cannot read its last committed batch tries again with the next event, not at once")
  func noSpinning() throws {
    let (scheduler, transcript) = (Scheduler(seed: 1), Transcript())
    var settings = NodeSettings(&scheduler.dice)
    (settings.nodes, settings.diskMicroseconds) = (3, 100...200)
    let cluster = Cluster(settings, scheduler, Recorder(scheduler, transcript: transcript))
    func run(for duration: TimeAmount) {
      var isOver = false
      scheduler.schedule(in: duration) { isOver = true }
      while !isOver, scheduler.runNext() {}
    }
    for node in cluster.nodes { cluster.start(node) }
    var isFormed = false
    MemberAdministrator(cluster).formCluster { isFormed = true }
    while !isFormed, scheduler.runNext() {}
    let leader = try #require(cluster.leader?.server)
    let heartbeat = Heartbeat(term: leader.status.role.term, commitIndex: LogIndex(2), round: 0)
    let node = try #require(cluster.nodes.first { $0.server !== leader })
    for node in cluster.nodes { cluster.end(node, .kill) }

    // It finds more entries than the heartbeat commits, and every read of them fails.
    cluster.start(node)
    let follower = try #require(node.server)
    try follower.log.close()
    for heartbeats in 1...2 {
      follower.process.loop.enter { follower.replica.received(.heartbeat(heartbeat), from: leader.replica.peer) }
      run(for: .milliseconds(20))
      #expect(transcript.lines.count { $0.contains("cannot read the last committed batch") } == heartbeats)
    }
    scheduler.hasEnded = true
    cluster.end(node, .kill)
    while scheduler.runNext() {}
  }
}
