import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore
import Testing

@testable import NodeSimulation

/// Holds and erasure in the log. `NodeSimulationTests` meets them under random faults.
@Suite struct HoldsInLogTests {
  private static let notePath = "\(Node.directory)/\(RetentionNote.fileName)"

  @Test func `A hold outlasts its leader, and then the loss of all notes`() throws {
    try RetentionLab().use { lab in
      try lab.changeHold(to: .requested)
      let partition = try lab.createTopic().partition
      try lab.write(to: partition)
      lab.cluster.end(try lab.leader(), .powerLoss)
      try lab.letRetentionRun()
      for node in lab.cluster.nodes {
        lab.cluster.end(node, .kill)
        try node.disk.remove(Self.notePath)
      }
      for node in lab.cluster.nodes { lab.cluster.start(node) }
      try lab.letRetentionRun()
      #expect(!lab.hasExpired(partition))
      try lab.changeHold(to: .resumed)
      try lab.run { lab.hasExpired(partition) }
    }
  }

  @Test func `The end of a hold does not count before it is committed`() throws {
    try RetentionLab().use { lab in
      try lab.changeHold(to: .requested)
      _ = try lab.control { $0.changeHold(to: .resumed, until: 1) }
      let status = try #require(lab.status(of: lab.cluster.leader))
      #expect(status.deletionAges == nil && status.retention.outgoingNote.hold?.state == .requested)
      try lab.run { lab.status(of: lab.cluster.leader)?.deletionAges != nil }
    }
  }

  @Test func `A new member gets the table with its snapshot`() throws {
    try RetentionLab().use { lab in
      try lab.changeHold(to: .resumed)
      let partition = try lab.createTopic().partition
      try lab.letRetentionRun()
      let log = try #require(try lab.leader().server?.log)
      let end = log.flushedEnd.nextIndex
      try lab.write(to: partition)
      try lab.run { log.start.nextIndex > end }
      let node = try lab.follower()
      lab.members.replaceVolume(of: node)
      lab.cluster.start(node)
      try lab.run { lab.members.unfinished == nil }
      #expect(node.server?.log.derivedState.retention.hold?.state == .resumed)
    }
  }

  @Test func `A full member that is behind hears of a hold and of its end`() throws {
    try RetentionLab().use { lab in
      let partition = try lab.createTopic().partition
      let node = try lab.follower()
      node.disk.capacityBytes = node.disk.usedBytes
      try lab.write(to: partition)
      for state in [RetentionHold.State.requested, .resumed] {
        try lab.changeHold(to: state)
        try lab.run { lab.status(of: node)?.retention.isHeld == (state == .requested) }
        #expect(node.server?.log.derivedState.retention.hold == nil)
      }
    }
  }

  @Test(arguments: [1, 3])
  func `Full disks keep a hold and a deleted topic, and still commit its end`(nodes: Int) throws {
    try RetentionLab(nodes: nodes).use { lab in
      try lab.changeHold(to: .requested)
      let topic = try lab.createTopic()
      let partition = topic.partition
      for node in lab.cluster.nodes { node.disk.capacityBytes = node.disk.usedBytes }
      #expect(throws: ProduceError.self) { try lab.write(to: partition) }
      try lab.letRetentionRun()
      try lab.run { lab.status(of: lab.cluster.leader).map { $0.raft.transferTarget == nil } ?? false }
      #expect(lab.status(of: lab.cluster.leader)?.raft.hasSpace == false)
      try lab.submit(.topic(.softDelete(id: topic.id)))
      try lab.letRetentionRun()
      #expect(lab.status(of: lab.cluster.leader)?.retention.isHeld == true)
      #expect(lab.state?.topics.deletedTopics.count == 1)
      try lab.changeHold(to: .resumed)
    }
  }

  @Test func `A restored log holds, though its table has the end of a hold`() throws {
    try RetentionLab(nodes: 1).use { lab in
      try lab.changeHold(to: .resumed)
      let partition = try lab.createTopic().partition
      let node = try lab.leader()
      lab.cluster.end(node, .kill)
      // These are the last steps of `logctl restore`.
      let log = try Log(directory: Node.directory, configuration: lab.cluster.settings.log, fileSystem: node.disk)
      try log.beginCluster("restored")
      try log.close()
      try? node.disk.remove(Self.notePath)
      try node.disk.open(Self.notePath, .created).write([ByteBuffer(bytes: RetentionNote.restored.encoded)], at: 0)
      lab.cluster.start(node)
      try lab.write(to: partition)
      try lab.letRetentionRun()
      #expect(!lab.hasExpired(partition) && lab.state?.retention.hold?.state == .restored)
      try lab.changeHold(to: .resumed)
      try lab.run { lab.hasExpired(partition) }
    }
  }

  @Test func `The next leader finishes an erasure, and spares deleted topics`() throws {
    try RetentionLab().use { lab in
      let earlier = try lab.createTopic(1).id
      let later = try lab.createTopic(2).id
      // The hold keeps the first leader from finishing.
      try lab.changeHold(to: .requested)
      try lab.submit(.topic(.softDelete(id: earlier)))
      let index = try #require(lab.status(of: lab.cluster.leader)).raft.commitIndex.advanced(by: 1)
      try lab.control { $0.requestErasure(before: index) }
      try lab.letRetentionRun()
      try lab.submit(.topic(.softDelete(id: later)))
      #expect(lab.state?.topics.deletedTopics.count == 2)
      let first = try lab.leader()
      lab.cluster.end(first, .powerLoss)
      try lab.changeHold(to: .resumed)
      lab.cluster.start(first)
      try lab.run { lab.state.map { $0.retention.erasedIndex >= index } ?? false }
      #expect(lab.state?.topics.deletedTopics.map(\.id) == [earlier, later])

      // A later leader does not sweep again.
      try lab.letRetentionRun()
      let finished = lab.state?.retention
      let second = try lab.leader()
      lab.cluster.end(second, .kill)
      lab.cluster.start(second)
      try lab.letRetentionRun()
      #expect(lab.state?.retention == finished)
    }
  }
}
