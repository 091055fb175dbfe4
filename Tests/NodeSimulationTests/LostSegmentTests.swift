import CommitLog
import LogFormat
import NIOCore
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
    try removeOldestSegments(of: victims, in: lab)
    try #require(lab.cluster.nodes[victims[0]].server?.log.isContiguous == false)
    return partition
  }

  private func writeLog(in lab: RetentionLab) throws {
    try lab.letRetentionRun()
    for _ in 0..<12 {
      _ = try lab.ask { $0.produce(ByteBuffer(repeating: 1, count: 1500), trace: nil, completion: $1) }.get()
    }
    try lab.letRetentionRun()
  }

  private func removeOldestSegments(of victims: [Int], keeping count: Int = 2, in lab: RetentionLab) throws {
    for node in lab.cluster.nodes { lab.cluster.end(node, .kill) }
    for node in victims.map({ lab.cluster.nodes[$0] }) {
      let stores = try node.disk.names(inDirectory: Node.directory).filter { $0.hasSuffix(".store") }.sorted()
      for name in stores.dropLast(count) { try node.disk.remove("\(Node.directory)/\(name)") }
    }
    for node in lab.cluster.nodes { lab.cluster.start(node) }
  }

  @Test func `A sole voter reports the loss, and so does a check of its files`() throws {
    try RetentionLab(nodes: 1).use { lab in
      _ = try loseSegments(of: [0], in: lab)
      let node = lab.cluster.nodes[0]
      try lab.run { lab.status(of: node)?.problem?.contains("oldest segments are missing") == true }
      let inspector = try LogInspector(directory: Node.directory, fileSystem: node.disk)
      let log = try #require(node.server?.log)
      let state = CommittedState(log.derivedState, end: log.flushedEnd)
      #expect(try inspector.lostOldestSegments(of: state) { _, _, _ in Term(1) }?.kind == .damage)
      #expect(try inspector.lostOldestSegments(of: state) { _, _, _ in nil }?.kind == .damage)
    }
  }

  @Test func `The last voter that has the segments counts as the only copy`() throws {
    try RetentionLab().use { lab in
      _ = try loseSegments(of: [1, 2], in: lab) { try lab.changeHold(to: .requested) }
      try lab.run { lab.cluster.leader === lab.cluster.nodes[0] }
      try lab.letRetentionRun()
      let server = try #require(lab.cluster.nodes[0].server)
      let replica = server.replica
      let refusals = server.process.loop.enter {
        let informed = replica.refusalForFiles(of: .remove(replica.peer.id))
        // A new leader has no reports yet.
        replica.state.files.reports = [:]
        return [informed, replica.refusalForFiles(of: .remove(replica.peer.id))]
      }
      #expect(refusals == [.lacksFiles(NodeID(lab.cluster.nodes[1].name)), .changeInProgress])
    }
  }

  private func reviewLoss(in lab: RetentionLab, acceptingBefore end: LogIndex? = nil) throws -> LossReview {
    try lab.perform { try await $0.reviewLoss(acceptingBefore: end) }
  }

  private func isHealthy(_ lab: RetentionLab) -> Bool {
    lab.cluster.nodes.allSatisfy { lab.status(of: $0)?.problem == nil && $0.server?.log.merged.lacking.isEmpty == true }
  }

  @Test func `A reader keeps the last copy of the topic log, and cannot be removed`() throws {
    try RetentionLab(nodes: 2).use { lab in
      let reader = try lab.follower()
      let voter = try #require(lab.cluster.nodes.firstIndex { $0 !== reader })
      try lab.change(.demote(NodeID(reader.name))).get()
      try writeLog(in: lab)
      try removeOldestSegments(of: [voter], in: lab)
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("cluster promote \(reader.name)") == true }
      try lab.letRetentionRun()
      #expect(lab.state?.retainedFrom == Offset(0) && reader.server?.log.startOffset == Offset(0))
      #expect(throws: ChangeRefusal.self) { try lab.change(.remove(NodeID(reader.name))).get() }
      #expect(try reviewLoss(in: lab).outcome == .copiesExist(on: [reader.name]))

      try lab.change(.promote(NodeID(reader.name))).get()
      try lab.run { lab.cluster.leader === reader }
      try lab.run { isHealthy(lab) }
      let first = try lab.cluster.nodes[voter].server?.log.read(from: Offset(0), maximumBytes: 1).first
      #expect(first?.baseOffset == Offset(0))
    }
  }

  @Test func `A reader that was down keeps its records, although it cannot catch up`() throws {
    try RetentionLab(nodes: 2).use { lab in
      let reader = try lab.follower()
      let voter = try #require(lab.cluster.nodes.firstIndex { $0 !== reader })
      try lab.change(.demote(NodeID(reader.name))).get()
      try writeLog(in: lab)
      lab.cluster.end(reader, .kill)
      try writeLog(in: lab)
      try removeOldestSegments(of: [voter], in: lab)
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("too far behind") == true }
      try lab.letRetentionRun()
      #expect(reader.server?.log.startOffset == Offset(0))

      lab.cluster.end(reader, .kill)
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("start \(reader.name)") == true }
      #expect(try reviewLoss(in: lab, acceptingBefore: reviewLoss(in: lab).end).outcome == .accepted)
      lab.cluster.start(reader)
      try lab.run { isHealthy(lab) && reader.server?.log.flushedEnd.nextOffset == Offset(24) }
    }
  }

  @Test func `A loss is reported when the voter that keeps the last copy is needed for a quorum`() throws {
    try RetentionLab().use { lab in
      let leader = try lab.leader()
      let others = lab.cluster.nodes.filter { $0 !== leader }
      try writeLog(in: lab)
      lab.cluster.end(others[0], .kill)
      try writeLog(in: lab)
      try removeOldestSegments(of: [leader.host], in: lab)
      lab.cluster.end(others[1], .kill)
      try lab.run { lab.status(of: leader)?.problem?.contains("oldest segments are missing") == true }
      #expect(others[0].server?.log.startOffset == Offset(0))

      lab.cluster.start(others[1])
      try lab.run { isHealthy(lab) }
    }
  }

  @Test func `A reader that has only a part of the lost records can be promoted`() throws {
    try RetentionLab(nodes: 2).use { lab in
      let reader = try lab.follower()
      let voter = try #require(lab.cluster.nodes.firstIndex { $0 !== reader })
      try lab.change(.demote(NodeID(reader.name))).get()
      try writeLog(in: lab)
      try removeOldestSegments(of: [1 - voter], keeping: 4, in: lab)
      try removeOldestSegments(of: [voter], in: lab)
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("cluster promote") == true }
      let start = try #require(reader.server?.log.startOffset)
      try lab.change(.promote(NodeID(reader.name))).get()
      try lab.run { lab.cluster.leader === reader }
      #expect(try reviewLoss(in: lab, acceptingBefore: reviewLoss(in: lab).end).outcome == .accepted)
      let log = try #require(lab.cluster.nodes[voter].server?.log)
      try lab.run { isHealthy(lab) && (try? log.read(from: start, maximumBytes: 1))?.first?.baseOffset == start }
    }
  }

  @Test(arguments: [1, 3])
  func `The topic log starts after a loss only when an administrator accepts it`(nodes: Int) throws {
    try RetentionLab(nodes: nodes).use { lab in
      try writeLog(in: lab)
      #expect(try reviewLoss(in: lab).outcome == .nothingLost)
      try removeOldestSegments(of: Array(0..<nodes), in: lab)
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("cluster accept-loss") == true }
      try lab.letRetentionRun()
      let start = try #require(lab.cluster.leader?.server?.log.startOffset)
      let review = try reviewLoss(in: lab)
      #expect(review.outcome == .acceptable && review.missing.map(\.offsets) == [Offset(0)..<start])
      #expect(try reviewLoss(in: lab, acceptingBefore: review.end.advanced(by: 1)).outcome == .acceptable)
      #expect(lab.state?.retainedFrom == Offset(0))

      #expect(try reviewLoss(in: lab, acceptingBefore: review.end).outcome == .accepted)
      try lab.run { isHealthy(lab) }
      #expect(lab.state?.retainedFrom == start)
    }
  }

  @Test(arguments: [1, 3])
  func `An accepted loss keeps the records before and after it, and retention goes on`(nodes: Int) throws {
    try RetentionLab(nodes: nodes).use { lab in
      let forever = TopicSettings(retentionMilliseconds: .max, retentionBytes: TopicSettings.unlimited)
      let partition = try lab.createTopic(settings: forever).partition
      let expiring = try lab.createTopic(2).partition
      // The waste behind the first records has them merged.
      try lab.write(to: partition)
      for _ in 0..<2 { try lab.write(to: expiring) }
      try lab.letRetentionRun()
      try #require(lab.state?.manifest.files.isEmpty == false)
      try lab.changeHold(to: .requested)
      for _ in 0..<2 { try lab.write(to: partition) }
      try removeOldestSegments(of: Array(0..<nodes), in: lab)
      #expect(try reviewLoss(in: lab).outcome == .held)
      try lab.changeHold(to: .resumed)
      let review = try reviewLoss(in: lab)
      let lost = try #require(review.missing.first { $0.partition == partition }?.offsets)
      try #require(lost.lowerBound > Offset(0) && lost.upperBound < Offset(24))

      #expect(try reviewLoss(in: lab, acceptingBefore: review.end).outcome == .accepted)
      try lab.write(to: expiring)
      try lab.run { isHealthy(lab) && lab.state?.topics.partition(expiring)?.startOffset == Offset(24) }
      try lab.letRetentionRun()
      #expect(try reviewLoss(in: lab).outcome == .nothingLost)
      for log in lab.cluster.nodes.compactMap(\.server?.log) {
        var found: [UInt64] = []
        var next = Offset(0)
        while next < Offset(24) {
          let batches = try log.read(partition, from: next, maximumBytes: 1)
          found += batches.filter { $0.count > 0 }.map(\.baseOffset.rawValue)
          next = try #require(batches.last).nextOffset
        }
        #expect(found == (0..<24).filter { !lost.contains(Offset($0)) })
      }
    }
  }

  @Test(arguments: [false, true])
  func `A leader keeps the topic log for a voter that is down, and names it`(createsTopic: Bool) throws {
    try RetentionLab().use { lab in
      try writeLog(in: lab)
      try removeOldestSegments(of: [0, 1], in: lab)
      let holder = lab.cluster.nodes[2]
      lab.cluster.end(holder, .kill)
      if createsTopic {
        _ = try lab.leader()
        _ = try lab.createTopic()
      }
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("start \(holder.name)") == true }
      try lab.letRetentionRun()
      #expect(lab.state?.retainedFrom == Offset(0))
      let leader = try #require(lab.cluster.leader?.server)
      #expect(leader.process.loop.enter { leader.replica.refusalForFiles(of: .remove(NodeID(holder.name))) } != nil)
      lab.cluster.start(holder)
      try lab.run { lab.cluster.leader === holder }
      try lab.letRetentionRun()
      #expect(lab.state?.retainedFrom == Offset(0))
    }
  }

  @Test(arguments: [[0], [1], [2], [0, 1], [0, 2], [1, 2]])
  func `Members get the records back from the others`(victims: [Int]) throws {
    try RetentionLab().use { lab in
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
