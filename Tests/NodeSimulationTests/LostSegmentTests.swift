import CommitLog
import LogFormat
import ReplicatedState
import SimulatorCore
import Testing

@testable import NodeSimulation

/// Somebody stops the cluster, and deletes the oldest segments of some members.
struct LostSegmentTests {
  @Test(arguments: [[0], [1], [2], [0, 1], [0, 2], [1, 2]])
  func `Members get the records back from the others`(victims: [Int]) throws {
    try RetentionLab(.newest).use { lab in
      let forever = TopicSettings(retentionMilliseconds: .max, retentionBytes: TopicSettings.unlimited)
      let partition = try lab.createTopic(settings: forever).partition
      try lab.letRetentionRun()
      try lab.write(to: partition)
      try lab.letRetentionRun()
      try #require(lab.state?.manifest.files.isEmpty == true)
      for node in lab.cluster.nodes { lab.cluster.end(node, .kill) }
      for node in victims.map({ lab.cluster.nodes[$0] }) {
        let stores = try node.disk.names(inDirectory: Node.directory).filter { $0.hasSuffix(".store") }.sorted()
        for name in stores.dropLast(2) { try node.disk.remove("\(Node.directory)/\(name)") }
      }
      for node in lab.cluster.nodes { lab.cluster.start(node) }
      try #require(lab.cluster.nodes[victims[0]].server?.log.isContiguous == false)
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
