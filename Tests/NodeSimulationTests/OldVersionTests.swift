import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import Testing

@testable import NodeSimulation

/// `logd` asks the members what they support before it raises the version. Here the test takes that part.
struct OldVersionTests {
  @Test func `Three servers of an old version serve no client until they are raised`() throws {
    let lab = RetentionLab()
    lab.cluster.settings.initialVersion = .version3
    try lab.use { lab in
      // This is long enough for every member to have its log confirmed.
      let end = lab.scheduler.now + .seconds(3)
      try lab.run { lab.scheduler.now >= end }
      let leader = try #require(lab.cluster.leader)
      let refusal = #expect(throws: ProduceError.self) { try write(at: leader, in: lab) }
      #expect(refusal?.description == ClusterVersion.version3.refusal)
      #expect(throws: Command.Failure.self) { try createTopic(at: leader, in: lab) }
      for node in lab.cluster.nodes {
        #expect(throws: EndUnconfirmed.oldVersion(.version3)) { try confirmEnd(at: node, in: lab) }
        #expect(!isFresh(node))
      }

      let voters = try #require(lab.status(of: leader)?.configuration?.voters)
      let supported = Dictionary(uniqueKeysWithValues: voters.map { ($0, ClusterVersion.newest) })
      try lab.ask(at: leader) { $0.raiseVersion(.toOldestServed(supported: supported), completion: $1) }.get()
      try lab.run { lab.cluster.nodes.allSatisfy(isFresh) }
      try createTopic(at: lab.leader(), in: lab)
      try write(at: lab.leader(), in: lab)
      for node in lab.cluster.nodes {
        try confirmEnd(at: node, in: lab)
        #expect(lab.status(of: node)?.clusterVersion == .oldestServed)
      }
      try lab.run { lab.cluster.nodes.allSatisfy { $0.server?.log.flushedEnd.nextOffset == Offset(1) } }
    }
  }

  private func write(at node: Node, in lab: RetentionLab) throws {
    _ = try lab.ask(at: node) { $0.produce(ByteBuffer(string: "x"), trace: nil, completion: $1) }.get()
  }

  private func createTopic(at node: Node, in lab: RetentionLab) throws {
    let change = TopicChange.create(
      id: TopicID(high: 1, low: 1), name: try TopicName("orders"), partitions: 1, settings: TopicSettings())
    _ = try lab.ask(at: node) { $0.submit(.topic(change), completion: $1) }.get()
  }

  private func confirmEnd(at node: Node, in lab: RetentionLab) throws {
    try lab.ask(at: node) { $0.confirmEnd(completion: $1) }.get()
  }

  private func isFresh(_ node: Node) -> Bool {
    node.server.map { server in server.process.loop.enter { server.replica.freshness == .fresh } } ?? false
  }
}
