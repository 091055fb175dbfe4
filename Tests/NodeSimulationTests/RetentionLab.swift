import CommitLog
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore
import Synchronization
import Testing

@testable import NodeSimulation

/// Simulated nodes with their work on files, and with no faults but those that a test causes.
final class RetentionLab {
  struct Timeout: Error { let line: Int }

  private final class Outcome<Value: Sendable>: Sendable { let value = Mutex<Result<Value, any Error>?>(nil) }

  let scheduler = Scheduler(seed: 1)
  let cluster: Cluster
  let members: MemberAdministrator
  private let services: FileServices

  init(nodes: Int = 3) {
    var settings = NodeSettings(&scheduler.dice)
    settings.nodes = nodes
    settings.checksAccess = false
    settings.localBytes = 0
    settings.diskMicroseconds = 100...200
    settings.networkMicroseconds = 100...200
    settings.clockErrorMilliseconds = 0
    settings.oddClockError = .zero
    settings.hasOddSettings = false
    settings.log.maximumStoreBytes = 4096
    cluster = Cluster(settings, scheduler, Recorder(scheduler, transcript: nil))
    members = MemberAdministrator(cluster)
    services = FileServices(cluster, settings: FileSettings(), store: nil)
    cluster.onStart = services.nodeStarted
  }

  /// Forms the cluster, and takes it apart after `body`.
  func use(_ body: (RetentionLab) throws -> Void) throws {
    defer {
      scheduler.hasEnded = true
      cluster.onStart = nil
      for node in cluster.nodes { cluster.end(node, .kill) }
      while scheduler.runNext() {}
    }
    for node in cluster.nodes { cluster.start(node) }
    members.formCluster {}
    try run { members.unfinished == nil }
    try body(self)
    #expect(cluster.recorder.violation == nil)
  }

  func run(line: Int = #line, until isDone: () -> Bool) throws {
    let deadline = scheduler.now + .seconds(60)
    while !isDone() {
      guard scheduler.now < deadline, scheduler.runNext() else { throw Timeout(line: line) }
    }
  }

  /// Gives a leader the virtual time to delete what it wants to.
  func letRetentionRun() throws {
    _ = try leader()
    let end = scheduler.now + cluster.settings.retentionInterval * 3
    try run { scheduler.now >= end }
  }

  func status(of node: Node?) -> NodeStatus? {
    node?.server.map { server in server.process.loop.enter { server.replica.nodeStatus } }
  }

  /// The state on the leader's disk.
  var state: DerivedState? { cluster.leader?.server?.log.derivedState }

  /// Waits for a leader that knows the hold.
  func leader() throws -> Node {
    try run { status(of: cluster.leader)?.knowsHold == true }
    return try #require(cluster.leader)
  }

  func follower() throws -> Node {
    let leader = try leader()
    return try #require(cluster.nodes.first { $0 !== leader })
  }

  func control<Value>(_ body: (any RetentionControl) -> Value) throws -> Value {
    _ = try leader()
    let (server, files) = try #require(services.network.leader)
    return server.process.loop.enter { body(files) }
  }

  /// Runs a task in the leader's process.
  func perform<Value: Sendable>(_ body: @escaping @Sendable (NodeFiles) async throws -> Value) throws -> Value {
    _ = try leader()
    let (server, files) = try #require(services.network.leader)
    let result = Outcome<Value>()
    _ = server.process.spawn {
      let outcome: Result<Value, any Error>
      do { outcome = .success(try await body(files)) } catch { outcome = .failure(error) }
      result.value.withLock { $0 = outcome }
    }
    try run { result.value.withLock { $0 != nil } }
    return try #require(result.value.withLock { $0 }).get()
  }

  /// Returns when an administrator would get the answer.
  func changeHold(to state: RetentionHold.State, line: Int = #line) throws {
    let hold = try control { $0.changeHold(to: state, until: $0.retentionTime.milliseconds / 1000 + 3600) }
    try run(line: line) { status(of: cluster.leader)?.retention.shared?.hold == hold }
  }

  /// - Parameter node: nil stands for a leader that knows the hold.
  func ask<Answer>(at node: Node? = nil, _ request: (Replica, @escaping (Answer) -> Void) -> Void) throws -> Answer {
    let asked = try node ?? leader()
    let server = try #require(asked.server)
    var answer: Answer?
    server.process.loop.enter { request(server.replica) { answer = $0 } }
    try run { answer != nil }
    guard let answer else { throw Timeout(line: #line) }
    return answer
  }

  func change(_ change: MembershipChange) throws -> Result<Void, ChangeRefusal> {
    try ask { $0.change(change, completion: $1) }
  }

  func submit(_ command: Command) throws { _ = try ask { $0.submit(command, completion: $1) }.get() }

  /// Creates a topic of one partition. By default its records expire at once.
  func createTopic(
    _ number: UInt64 = 1, settings: TopicSettings = TopicSettings(retentionMilliseconds: 1)
  ) throws -> (id: TopicID, partition: PartitionNumber) {
    let id = TopicID(high: 1, low: number)
    try submit(.topic(.create(id: id, name: TopicName("t\(number)"), partitions: 1, settings: settings)))
    return (id, try #require(state?.topics.topic(id)?.partitions.first))
  }

  /// Writes a few segments.
  func write(to partition: PartitionNumber) throws {
    for _ in 0..<8 {
      let record = TopicRecord(value: ByteBuffer(repeating: 1, count: 1500), timestamp: Timestamp(milliseconds: 1))
      let write = TopicWrite(partition: partition, records: [record])
      _ = try ask { $0.produce([write], trace: nil, completion: $1) }.get()
    }
  }

  func hasExpired(_ partition: PartitionNumber) -> Bool {
    state?.topics.partition(partition).map { $0.startOffset > Offset(0) } ?? false
  }
}
