import Broker
import CommitLog
import LogFormat
import NIOCore
import PlantedFaults
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore
import Testing

@testable import NodeSimulation

/// A member that was paused while a tombstone came and went still has the deleted value.
@Suite struct StaleMemberTests {
  private struct Timeout: Error {}

  /// Three nodes that merge, with one compacted partition.
  private final class Lab {
    let scheduler = Scheduler(seed: 1)
    let cluster: Cluster
    private let partition = PartitionNumber(1)

    init() throws {
      var settings = NodeSettings(&scheduler.dice)
      (settings.nodes, settings.checksAccess, settings.localBytes) = (3, false, 0)
      (settings.diskMicroseconds, settings.networkMicroseconds) = (100...200, 100...200)
      (settings.clockErrorMilliseconds, settings.log.tailCacheBytes) = (0, 1 << 20)
      cluster = Cluster(settings, scheduler, Recorder(scheduler, transcript: nil))
      let files = FilesScenario(cluster, drill: .none)
      cluster.onStart = { files.nodeStarted($0, $1) }
      for node in cluster.nodes { cluster.start(node) }
      var isFormed = false
      MemberAdministrator(cluster).formCluster { isFormed = true }
      try run { isFormed }
      var topic = TopicSettings()
      (topic.cleanup, topic.maximumLagMilliseconds, topic.tombstoneMilliseconds) = (.compact, 200, 800)
      let change = TopicChange.create(
        id: TopicID(high: 1, low: 1), name: try TopicName("prices"), partitions: 1, settings: topic)
      _ = try ask(leader) { $0.submit(.topic(change), completion: $1) }.get()
    }

    func shutDown() {
      scheduler.hasEnded = true
      cluster.onStart = nil
      for node in cluster.nodes { cluster.end(node, .kill) }
      while scheduler.runNext() {}
    }

    var leader: Server { get throws { try #require(cluster.leader?.server) } }

    func run(until isDone: () throws -> Bool) throws {
      let deadline = scheduler.now + .seconds(60)
      while try !isDone() {
        guard scheduler.now < deadline, scheduler.runNext() else { throw Timeout() }
      }
    }

    /// A paused server gets the request before anything else as it wakes.
    private func ask<Answer>(
      _ server: Server, _ request: (Replica, @escaping (Answer) -> Void) -> Void
    ) throws -> Answer {
      var answer: Answer?
      server.process.loop.enter { request(server.replica) { answer = $0 } }
      server.process.loop.resume()
      try run { answer != nil }
      guard let answer else { throw Timeout() }
      return answer
    }

    func write(_ key: String, _ value: String?) throws {
      let record = TopicRecord(
        key: ByteBuffer(string: key), value: value.map { ByteBuffer(string: $0) }, timestamp: Timestamp(milliseconds: 1)
      )
      let write = TopicWrite(partition: partition, records: [record])
      _ = try ask(leader) { $0.produce([write], trace: nil, completion: $1) }.get()
    }

    func end(at server: Server) -> Offset? {
      server.process.loop.enter { server.replica.extent(of: partition, .readUncommitted)?.end }
    }

    /// Reads once as every protocol does: from memory, or else from the log.
    func read(at server: Server, from offset: Offset, into table: inout [String: String]) throws -> Offset {
      let result: Result<[StoredRecords], any Error> = try ask(server) { replica, done in
        if let cached = replica.cachedBatches(of: partition, from: offset, maximumBytes: .max) {
          return done(.success(cached))
        }
        replica.batches(of: partition, from: offset, maximumBytes: .max).assumeIsolated().whenComplete(done)
      }
      let batches = try result.get()
      for batch in batches where !batch.isHidden {
        var records = try batch.open()
        while let (_, record) = records.next() {
          table[String(buffer: record.key ?? ByteBuffer())] = record.value.map { String(buffer: $0) }
        }
      }
      return try #require(batches.last).nextOffset
    }

    func run(for time: TimeAmount) throws {
      let end = scheduler.now + time
      try run { scheduler.now > end }
    }

    /// Returns a follower that has one record, and reaches nobody.
    func cutOffFollower() throws -> Server {
      let leader = try self.leader
      let node = try #require(cluster.nodes.first { $0.server !== leader })
      let server = try #require(node.server)
      try write("kept", "1")
      try run { end(at: server) == Offset(1) }
      for other in cluster.nodes where other !== node {
        cluster.peers.block(from: node.host, to: other.host)
        cluster.peers.block(from: other.host, to: node.host)
      }
      return server
    }

    func admitsReader(at server: Server) throws -> Bool {
      try ask(server) { _, done in
        server.broker.catalog.findPartition(0, of: "prices", for: Caller(identity: nil, address: nil)) {
          done((try? $0.get()) != nil)
        }
      }
    }

    /// Whether the leader's files have nothing but the record that stays.
    var hasTombstoneExpired: Bool {
      guard let log = cluster.leader?.server?.log, !log.merged.files.isEmpty else { return false }
      let batches = (try? log.read(partition, from: Offset(0), maximumBytes: .max)) ?? []
      return log.derivedState.topics.neededFrom > LogIndex(0) && batches.reduce(0) { $0 + $1.count } == 1
        && (try? log.read(partition, from: Offset(2), maximumBytes: .max))?.allSatisfy { $0.count == 0 } == true
    }
  }

  /// - Returns: the table of a reader that begins at the member as it wakes, and goes on at the leader.
  private func table(pausingLeader: Bool) throws -> [String: String] {
    let lab = try Lab()
    defer { lab.shutDown() }
    let first = try lab.leader
    let paused = pausingLeader ? first : try #require(lab.cluster.nodes.first { $0.server !== first }?.server)
    try lab.write("kept", "1")
    try lab.write("deleted", "2")
    try lab.run { lab.end(at: paused) == Offset(2) }
    // The member has a lease when it is paused.
    var table: [String: String] = [:]
    _ = try lab.read(at: paused, from: Offset(0), into: &table)
    #expect(table == ["kept": "1", "deleted": "2"])

    paused.process.loop.pause()
    try lab.run { lab.cluster.leader.map { $0.server !== paused } ?? false }
    try lab.write("deleted", nil)
    try lab.run { lab.hasTombstoneExpired }

    table = [:]
    var next = Offset(0)
    do { next = try lab.read(at: paused, from: next, into: &table) } catch let error as LogError {
      // The member may have caught up with the entries before the files.
      #expect(error.isTemporary)
    }
    while next < Offset(3) { next = try lab.read(at: lab.leader, from: next, into: &table) }
    return table
  }

  @Test("a reader that begins at a member as it wakes ends without the deleted key", arguments: [false, true])
  func waking(pausingLeader: Bool) throws {
    #expect(try table(pausingLeader: pausingLeader) == ["kept": "1"])
  }

  @Test("without the leader's confirmation it would keep the key", arguments: [false, true])
  func unconfirmed(pausingLeader: Bool) throws {
    let found = try PlantedNodeFault.$planted.withValue(.compactedReadsUnconfirmed) {
      try table(pausingLeader: pausingLeader)
    }
    #expect(found == ["kept": "1", "deleted": "2"])
  }

  @Test("a member that is cut off sends readers of a compacted topic elsewhere")
  func cutOff() throws {
    let lab = try Lab()
    defer { lab.shutDown() }
    let server = try lab.cutOffFollower()
    // The lease of a compacted topic is over by then, and that of the others is not.
    try lab.run(for: .seconds(1))
    let error = #expect(throws: LogError.self) {
      var table: [String: String] = [:]
      _ = try lab.read(at: server, from: Offset(0), into: &table)
    }
    #expect(error?.isTemporary == true)
  }

  @Test(
    "a member that is cut off admits readers only while its lease lasts",
    arguments: [nil, PlantedNodeFault.endlessLease])
  func lease(fault: PlantedNodeFault?) throws {
    try PlantedNodeFault.$planted.withValue(fault) {
      let lab = try Lab()
      defer { lab.shutDown() }
      try lab.run(for: lab.cluster.settings.maximumStaleness)
      let server = try lab.cutOffFollower()
      #expect(try lab.admitsReader(at: server))
      try lab.run(for: lab.cluster.settings.maximumStaleness)
      #expect(try lab.admitsReader(at: server) == (fault != nil))
    }
  }
}
