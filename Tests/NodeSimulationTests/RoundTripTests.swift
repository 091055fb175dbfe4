import KafkaProtocol
import LogFormat
import NIOCore
import Raft
import ReplicaInterface
import ReplicatedState
import Replication
import SimulatorCore
import Testing

@testable import NodeSimulation

/// Counts in virtual time how long Kafka's requests wait for other members and for disks.
@Suite struct RoundTripTests {
  private static let roundTrip = TimeAmount.milliseconds(20)
  private static let partition = PartitionKey(topic: "orders", index: 0)

  @Test func `Five hundred pipelined requests share their rounds to a quorum`() throws {
    try withDelay { lab in
      let start = lab.scheduler.now
      let request = ListOffsetsRequest([Self.partition], time: ListOffsetsRequest.latest)
      let responses = try LabClient(lab).pipeline(Array(repeating: request, count: 500), version: 5)
      #expect(responses.allSatisfy { $0.offset(of: Self.partition) == 0 })
      #expect(lab.scheduler.now - start < Self.roundTrip * 25)
    }
  }

  @Test func `The topics of one request are created together`() throws {
    try withDelay { lab in
      let start = lab.scheduler.now
      var request = CreateTopicsRequest()
      request.topics = (0..<100).map { number in
        .with {
          $0.name = "topic-\(number)"
          $0.partitions = 1
          $0.replicationFactor = -1
        }
      }
      let results = try LabClient(lab).pipeline([request], version: 4).flatMap(\.topics)
      #expect(results.map(\.name) == request.topics.map(\.name))
      #expect(results.allSatisfy { $0.error == .none })
      #expect(lab.scheduler.now - start < Self.roundTrip * 25)
    }
  }

  @Test func `A leader whose disk is the slowest serves the record that it has acknowledged`() throws {
    try RetentionLab().use { lab in
      try createTopic(in: lab)
      let server = try #require(try lab.leader().server)
      server.process.diskMicroseconds = 50_000...50_000
      let record = TopicRecord(value: ByteBuffer(string: "order"), timestamp: Timestamp(milliseconds: 1))
      let written = try LabClient(lab).pipeline([ProduceRequest([record], to: Self.partition)], version: 9)
      #expect(written.first?.result?.baseOffset == 0)
      try #require(server.status.flushedIndex < server.status.commitIndex)
      let result = try LabClient(lab).fetchFromStart(of: Self.partition.topic)
      #expect(result.highWatermark == 1)
      #expect(result.records.parts?.contains { $0.readableBytes > 0 } == true)
    }
  }

  @Test func `A consumer stays at a quiet leader, is sent away by a busy one, and is served if it comes back`() throws {
    try RetentionLab().use { lab in
      try createTopic(in: lab)
      let client = try LabClient(lab)
      _ = try client.pipeline([ApiVersionsRequest.with { $0.software = "librdkafka" }], version: 3)
      let record = TopicRecord(value: ByteBuffer(repeating: 0, count: 1500), timestamp: Timestamp(milliseconds: 1))
      _ = try client.pipeline([ProduceRequest([record], to: Self.partition)], version: 9)
      func countMoves() throws -> Int {
        let end = lab.scheduler.now + .seconds(3)
        var moves = 0
        while lab.scheduler.now < end {
          if try client.fetchFromStart(of: Self.partition.topic, copies: 30).preferredReplica >= 0 { moves += 1 }
          let next = lab.scheduler.now + .milliseconds(20)
          try lab.run { lab.scheduler.now >= next }
        }
        return moves
      }
      #expect(try countMoves() == 0)
      lab.cluster.peers.delayMicroseconds = 10_000...10_000
      #expect(try countMoves() == 1)
    }
  }

  @Test func `A stored batch is acknowledged although a refusal beside it cannot be confirmed`() throws {
    try withDelay { lab in
      let leader = try lab.leader()
      let server = try #require(leader.server)
      let record = TopicRecord(value: ByteBuffer(string: "order"), timestamp: Timestamp(milliseconds: 1))
      var request = ProduceRequest([record], to: Self.partition)
      request.topics += ProduceRequest([record], to: PartitionKey(topic: "missing", index: 0)).topics
      let responses = try LabClient(lab).pipeline([request], version: 9) {
        try lab.run {
          server.process.loop.enter { server.replica.extent(of: PartitionNumber(1), .readUncommitted)?.end }
            == Offset(1)
        }
        for node in lab.cluster.nodes where node !== leader {
          lab.cluster.peers.block(from: leader.host, to: node.host)
          lab.cluster.peers.block(from: node.host, to: leader.host)
        }
      }
      #expect(responses.flatMap(\.topics).flatMap(\.partitions).map(\.error) == [.none, .notLeaderOrFollower])
    }
  }

  private func createTopic(in lab: RetentionLab) throws {
    let name = try TopicName(Self.partition.topic)
    try lab.submit(.topic(.create(id: TopicID(high: 1, low: 1), name: name, partitions: 1, settings: TopicSettings())))
  }

  private func withDelay(_ body: (RetentionLab) throws -> Void) throws {
    try RetentionLab().use { lab in
      try createTopic(in: lab)
      let microseconds = Int(Self.roundTrip.nanoseconds / 2000)
      lab.cluster.peers.delayMicroseconds = microseconds...microseconds
      try body(lab)
    }
  }
}
