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

  private func removeOldestSegments(of victims: [Int], in lab: RetentionLab) throws {
    for node in lab.cluster.nodes { lab.cluster.end(node, .kill) }
    for node in victims.map({ lab.cluster.nodes[$0] }) {
      let stores = try node.disk.names(inDirectory: Node.directory).filter { $0.hasSuffix(".store") }.sorted()
      for name in stores.dropLast(2) { try node.disk.remove("\(Node.directory)/\(name)") }
    }
    for node in lab.cluster.nodes { lab.cluster.start(node) }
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
      let replica = server.replica
      let refusals = server.process.loop.enter {
        let informed = replica.refusalForFiles(of: .remove(replica.peer.id))
        // A new leader has no reports yet.
        replica.state.files.reports = [:]
        return [informed, replica.refusalForFiles(of: .remove(replica.peer.id))]
      }
      #expect(refusals.allSatisfy { $0 == .lacksFiles(NodeID(lab.cluster.nodes[1].name)) })
    }
  }

  @Test func `Missing records of the topic log count as lost only while retention would keep them`() throws {
    try RetentionLab(.newest, nodes: 1).use { lab in
      try writeLog(in: lab)
      try removeOldestSegments(of: [0], in: lab)
      let log = try #require(lab.cluster.nodes[0].server?.log)
      let later = Ages(at: log.derivedState.maximumAppendTime.advanced(by: .seconds(100)))
      let bytes = try log.segments(ages: later).reduce(0) { $0 + $1.bytes }
      func lacksRecords(from offset: Offset = Offset(0), _ policy: RetentionPolicy) throws -> Bool {
        try log.lacksRecords(from: offset, keptBy: policy, ages: later)
      }
      #expect(try lacksRecords(RetentionPolicy()))
      #expect(try lacksRecords(RetentionPolicy(maximumBytes: 10 * bytes, maximumAge: .seconds(1000))))
      #expect(try !lacksRecords(RetentionPolicy(maximumAge: .seconds(50))))
      #expect(try !lacksRecords(RetentionPolicy(maximumBytes: bytes)))
      #expect(try !lacksRecords(from: log.start.nextOffset, RetentionPolicy()))
    }
  }

  @Test func `Missing records of other topics count as lost before the first plan, whatever the policy`() throws {
    try RetentionLab(.newest, nodes: 1).use { lab in
      _ = try lab.leader()
      let unplanned = try #require(lab.state)
      try #require(unplanned.topics.neededFrom == LogIndex(0))
      _ = try loseSegments(of: [0], in: lab)
      let log = try #require(lab.cluster.nodes[0].server?.log)
      let later = Ages(at: log.derivedState.maximumAppendTime.advanced(by: .seconds(100)))
      let expiring = RetentionPolicy(maximumAge: .seconds(1))
      #expect(try log.lacksRetainedRecords(of: unplanned, keptBy: expiring, ages: later))
    }
  }

  @Test(arguments: [false, true])
  func `A leader keeps the topic log for a voter that is down, and names it`(createsTopic: Bool) throws {
    try RetentionLab(.newest).use { lab in
      try writeLog(in: lab)
      try removeOldestSegments(of: [0, 1], in: lab)
      let holder = lab.cluster.nodes[2]
      lab.cluster.end(holder, .kill)
      if createsTopic {
        _ = try lab.leader()
        _ = try lab.createTopic()
      }
      try lab.run { lab.status(of: lab.cluster.leader)?.problem?.contains("\(holder.name) can lead") == true }
      try lab.letRetentionRun()
      #expect(lab.state?.retainedFrom == Offset(0))
      let leader = try #require(lab.cluster.leader?.server)
      #expect(leader.process.loop.enter { leader.replica.refusalForFiles(of: .remove(NodeID(holder.name))) } == nil)
      lab.cluster.start(holder)
      try lab.run { lab.cluster.leader === holder }
      try lab.letRetentionRun()
      #expect(lab.state?.retainedFrom == Offset(0))
    }
  }

  @Test func `The first plan after an upgrade is made by a voter that has the records`() throws {
    try RetentionLab(VersionPlan(.log, raisedTo: .version4)).use { lab in
      try writeLog(in: lab)
      try removeOldestSegments(of: [0, 1], in: lab)
      let holder = lab.cluster.nodes[2]
      lab.cluster.end(holder, .kill)
      _ = try lab.leader()
      lab.cluster.start(holder)
      try lab.letRetentionRun()
      try #require(lab.cluster.leader !== holder)
      try lab.raiseToVersion4()
      try lab.run { lab.state.map { $0.topics.neededFrom.rawValue > 0 } == true }
      #expect(lab.state?.retainedFrom == Offset(0) && lab.state?.topics.neededFrom == LogIndex(1))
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
