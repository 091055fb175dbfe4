import CommitLog
import LogFormat
import Raft
import ReplicaInterface
import ReplicatedState
import SimulatorCore
import Testing

@testable import NodeSimulation
@testable import Replication

/// Somebody stops the cluster, and deletes the oldest segments of some members.
struct LostSegmentTests {
  /// Returns the partition whose records were in them.
  private func loseSegments(
    of victims: [Int], in lab: RetentionLab, before: () throws -> Void = {}
  ) throws -> PartitionNumber {
    let forever = TopicSettings(retentionMilliseconds: .max, retentionBytes: TopicSettings.unlimited)
    let partition = try lab.createTopic(settings: forever).partition
    try lab.letRetentionRun()
    try lab.write(to: partition)
    try lab.letRetentionRun()
    try #require(lab.state?.manifest.files.isEmpty == true)
    try before()
    for node in lab.cluster.nodes { lab.cluster.end(node, .kill) }
    for node in victims.map({ lab.cluster.nodes[$0] }) {
      let stores = try node.disk.names(inDirectory: Node.directory).filter { $0.hasSuffix(".store") }.sorted()
      for name in stores.dropLast(2) { try node.disk.remove("\(Node.directory)/\(name)") }
    }
    for node in lab.cluster.nodes { lab.cluster.start(node) }
    try #require(lab.cluster.nodes[victims[0]].server?.log.isContiguous == false)
    return partition
  }

  @Test func `A sole voter reports the loss, and so does a check of its files`() throws {
    try RetentionLab(.newest, nodes: 1).use { lab in
      _ = try loseSegments(of: [0], in: lab)
      let node = lab.cluster.nodes[0]
      try lab.run { lab.status(of: node)?.problem?.contains("oldest segments are missing") == true }
      let inspector = try LogInspector(directory: Node.directory, fileSystem: node.disk)
      let log = try #require(node.server?.log)
      let state = CommittedState(log.derivedState, end: log.flushedEnd)
      #expect(try inspector.lostOldestSegments(of: state) { _, _, _ in Term(1) }?.kind == .damage)
      #expect(try inspector.lostOldestSegments(of: state) { _, _, _ in nil }?.kind == .note)
    }
  }

  @Test func `The last voter that has the segments counts as the only copy`() throws {
    try RetentionLab(.newest).use { lab in
      _ = try loseSegments(of: [1, 2], in: lab) { try lab.changeHold(to: .requested) }
      try lab.run { lab.cluster.leader === lab.cluster.nodes[0] }
      try lab.letRetentionRun()
      let server = try #require(lab.cluster.nodes[0].server)
      let refusal = server.process.loop.enter { server.replica.refusalForFiles(of: .remove(server.replica.peer.id)) }
      #expect(refusal == .lacksFiles(NodeID(lab.cluster.nodes[1].name)))
    }
  }

  @Test(arguments: [[0], [1], [2], [0, 1], [0, 2], [1, 2]])
  func `Members get the records back from the others`(victims: [Int]) throws {
    try RetentionLab(.newest).use { lab in
      let partition = try loseSegments(of: victims, in: lab)
      try lab.run {
        lab.cluster.nodes.allSatisfy { $0.server.map { $0.log.isContiguous && $0.log.merged.lacking.isEmpty } == true }
      }
      for log in lab.cluster.nodes.compactMap(\.server?.log) {
        let first = try log.read(partition, from: Offset(0), maximumBytes: 1).first
        #expect(first?.baseOffset == Offset(0) && first?.count == 1)
      }
    }
  }
}
