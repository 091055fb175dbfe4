import Basics
import CommitLog
import FoundationEssentials
import HTTPTypes
import LogFormat
import ProgLogAPI
import ProgLogClient
import ReplicatedState

/// Topics as the caller may see them. The page turns counts into rates.
struct TopicsSource: Sendable {
  struct Summary: Encodable, Sendable {
    let name: String
    let id: String
    let partitions: Int
    let records: UInt64
    let keptBytes: UInt64?
    /// Since the topic was created.
    let writtenRecords: UInt64
    /// `nil`: the topic `log` has no such count.
    let writtenBytes: UInt64?
    let cleanup: String
    /// In the following settings, `nil` means the default.
    let retentionMilliseconds: Int64?
    let retentionBytes: UInt64?
    let minimumLagMilliseconds: Int64?
    let maximumLagMilliseconds: Int64?
    let tombstoneMilliseconds: Int64?
    let owner: String?
    /// The mirror that alone may write to it.
    let mirror: String?
    let followsQueues: Bool
  }

  struct Deleted: Encodable, Sendable {
    let name: String
    let id: String
    let partitions: UInt32
    let deletedMilliseconds: Int64
    let remainingMilliseconds: UInt64
  }

  struct Question: Decodable, Sendable {
    let name: String
  }

  struct Detail: Encodable, Sendable {
    struct Partition: Encodable, Sendable {
      let earliest: UInt64
      let latest: UInt64
      let keptBytes: UInt64?
    }

    /// The records and bytes that a server has sent to consumers since it started.
    struct Sent: Encodable, Sendable {
      let records: UInt64
      let bytes: UInt64
    }

    let summary: Summary
    let partitions: [Partition]
    /// By server. `nil` unless all have answered, because the sum of some would be wrong.
    let sent: [String: Sent]?
  }

  struct OffsetsQuestion: Decodable, Sendable {
    let topic: String
    /// Milliseconds since 1970.
    let time: Int64?
  }

  /// The offsets of one partition.
  struct Offsets: Encodable, Sendable {
    let earliest: UInt64
    let latest: UInt64
    /// The offset of the first record that was appended at the requested time or later.
    var atTime: UInt64?
  }

  let client: ProgLogClient
  let leader: LeaderCall
  private let shared = SharedAnswer<[Summary]>(lifetime: ClusterMonitor.freshness)

  init(client: ProgLogClient, leader: LeaderCall) {
    self.client = client
    self.leader = leader
  }

  func list() async throws -> [Summary] {
    try await self.shared.value { try await self.client.topicsWithUsage().map(Summary.init) }
  }

  @Sendable func detail(_ question: Question) async throws -> Detail {
    async let sent = try? self.sent(of: question.name)
    guard let topic = try await self.client.topicsWithUsage([question.name]).first else {
      throw PageError(.notFound, "there is no topic \"\(question.name)\"")
    }
    let partitions = topic.partitions.map {
      Detail.Partition(earliest: $0.offsets.lowerBound, latest: $0.offsets.upperBound, keptBytes: $0.keptBytes)
    }
    return Detail(summary: Summary(topic), partitions: partitions, sent: await sent)
  }

  @Sendable func settings(_ question: Question) async throws -> [TopicSetting] {
    try await self.leader { try await $0.settings(ofTopic: question.name, at: $1) }
  }

  @Sendable func removal(_ question: Question) async throws -> TopicRemoval {
    try await self.leader { try await $0.removal(inTopic: question.name, at: $1) }
  }

  func deleted() async throws -> [Deleted] {
    try await self.leader { try await $0.deletedTopics(at: $1) }.map {
      Deleted(
        name: $0.name, id: $0.id, partitions: $0.partitions, deletedMilliseconds: $0.deletedMilliseconds,
        remainingMilliseconds: $0.remainingMilliseconds)
    }
  }

  /// Any server serves reads, and counts only its own.
  private func sent(of topic: String) async throws -> [String: Detail.Sent]? {
    let admin = AdminClient(
      timeout: ClusterMonitor.timeout, connectionTimeout: ClusterMonitor.timeout, security: self.leader.security,
      pin: self.leader.pin)
    let servers = try await self.client.servers()
    let counts = try await servers.map(width: RecordSearch.width) { server in
      try await admin.ask(server.id, at: NodeAddress(parsing: server.address), orThrough: self.leader.seeds) {
        try await $0.topics([topic], withUsage: true, at: $1).first?.traffic
      }
    }
    var sent: [String: Detail.Sent] = [:]
    for (server, traffic) in zip(servers, counts) {
      guard let traffic else { return nil }
      sent[server.id] = Detail.Sent(records: traffic.recordsOut, bytes: traffic.bytesOut)
    }
    return sent
  }

  /// By partition.
  @Sendable func offsets(_ question: OffsetsQuestion) async throws -> [Offsets] {
    let ranges = try await self.client.offsets(topic: question.topic)
    let time = question.time.map { Date(timeIntervalSince1970: Double($0) / 1_000) }
    return try await Array(ranges.enumerated()).map(width: RecordSearch.width) { partition, range in
      var offsets = Offsets(earliest: range.lowerBound, latest: range.upperBound)
      guard let time else { return offsets }
      let found = try await self.client.offset(at: time, topic: question.topic, partition: partition)
      offsets.atTime = min(max(found, range.lowerBound), range.upperBound)
      return offsets
    }
  }
}

extension TopicsSource.Summary {
  fileprivate init(_ topic: TopicDescription) {
    self.init(
      name: topic.name, id: topic.id, partitions: topic.partitions.count,
      records: topic.partitions.reduce(0) { $0 + UInt64($1.offsets.count) },
      keptBytes: topic.keptBytes, writtenRecords: topic.partitions.reduce(0) { $0 + $1.offsets.upperBound },
      writtenBytes: topic.name == TopicName.log.rawValue ? nil : topic.partitions.reduce(0) { $0 + $1.appendedBytes },
      cleanup: topic.cleanup.policy.rawValue, retentionMilliseconds: topic.retention.age?.wholeMilliseconds,
      retentionBytes: topic.retention.bytes, minimumLagMilliseconds: topic.cleanup.minimumLag?.wholeMilliseconds,
      maximumLagMilliseconds: topic.cleanup.maximumLag?.wholeMilliseconds,
      tombstoneMilliseconds: topic.cleanup.tombstoneAge?.wholeMilliseconds, owner: topic.owner, mirror: topic.mirror,
      followsQueues: topic.config?["proglog.retention.follow.queues"] == "true")
  }
}
