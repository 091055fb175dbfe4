import ProgLogAPI
import Testing

@testable import ProgLogClient

@Suite("Administration of topics and of the cluster's version", .timeLimit(.minutes(5)))
struct TopicAdminTests {
  private let backOff = BackOff(initial: .milliseconds(1), maximum: .milliseconds(5))

  private func leader(of log: FakeLog, from node: Int = 1) throws -> LeaderCall {
    LeaderCall(
      seeds: [try NodeAddress(parsing: log.state.addresses[node])], timeout: .seconds(60), backOff: self.backOff,
      connectionTimeout: .seconds(60))
  }

  @Test("a topic is created, changed and deleted at the leader, even when answers are lost")
  func changes() async throws {
    let log = FakeLog()
    try await log.serve(nodes: 2) { _ in
      let leader = try self.leader(of: log)
      let retention = TopicRetention(age: .seconds(7), bytes: 1 << 40)
      log.update { $0.lostAnswers = 1 }
      var topic = try await leader {
        try await $0.createTopic("a", partitions: 2, retention: retention, at: $1)
      }
      #expect(topic.name == "a" && topic.partitions.count == 2 && topic.retention == retention)
      topic = try await leader { try await $0.alterTopic("a", partitions: 5, at: $1) }
      #expect(topic.partitions.count == 5 && topic.retention == retention)
      topic = try await leader { try await $0.alterTopic("a", retention: TopicRetention(bytes: 3), at: $1) }
      #expect(topic.partitions.count == 5 && topic.retention == TopicRetention(bytes: 3))
      let listed = try await leader { try await $0.topics(at: $1) }
      #expect(listed == [topic])
      _ = try await leader { try await $0.deleteTopic("a", id: "another", at: $1) }
      #expect(log.state.topics.count == 1)
      log.update { $0.lostAnswers = 1 }
      _ = try await leader { try await $0.deleteTopic("a", id: topic.id, at: $1) }
      #expect(log.state.topics.isEmpty)
    }
  }

  @Test("what the server refuses is passed on with its words")
  func refusal() async throws {
    let log = FakeLog()
    try await log.serve { _ in
      let leader = try self.leader(of: log, from: 0)
      let error = await #expect(throws: AdminError.self) {
        try await leader { try await $0.alterTopic("b", partitions: 5, at: $1) }
      }
      #expect(error?.description == "\(log.state.addresses[0]) refused: there is no topic \"b\"")
    }
  }

  @Test("a server that lacks a method is named as an older release")
  func oldRelease() async throws {
    let log = FakeLog()
    log.update { $0.hasTopics = false }
    try await log.serve { _ in
      let error = await #expect(throws: AdminError.self) {
        try await self.leader(of: log, from: 0)({ try await $0.createTopic("b", at: $1) })
      }
      #expect(error?.description.hasSuffix(": it runs an older release, so upgrade all servers") == true)
    }
  }

  @Test("the version is raised once all members have said that they support it")
  func version() async throws {
    let log = FakeLog()
    try await log.serve(nodes: 3) { _ in
      let leader = try self.leader(of: log)
      log.update { $0.supportedVersions[2] = 0 }
      var versions = try await leader { try await $0.versions(at: $1) }
      #expect(versions.present == 1 && versions.members.map(\.supported) == [2, 2, 1])
      #expect(versions.members.map(\.identity.name) == ["node-0", "node-1", "node-2"])
      let error = await #expect(throws: AdminError.self) {
        try await leader { try await $0.raiseVersion(to: 2, at: $1) }
      }
      #expect(error?.description == "\(log.state.addresses[0]) refused: node-2 cannot")
      log.update { $0.supportedVersions = [:] }
      #expect(try await leader { try await $0.raiseVersion(to: 2, at: $1) } == 2)
      versions = try await leader { try await $0.versions(at: $1) }
      #expect(versions.present == 2)
    }
  }

  @Test("a member that does not answer has no version")
  func silentMember() async throws {
    let log = FakeLog()
    try await log.serve(nodes: 2) { _ in
      log.update { $0.down = [1] }
      let versions = try await self.leader(of: log, from: 0)({ try await $0.versions(at: $1) })
      #expect(versions.members.map(\.supported) == [2, nil])
    }
  }
}
