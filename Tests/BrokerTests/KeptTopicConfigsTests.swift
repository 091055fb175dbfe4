import Broker
import CommitLog
import LogFormat
import ReplicatedState
import Testing

@Suite struct KeptTopicConfigsTests {
  private func settings(_ configs: [String: String]) throws -> TopicSettings {
    var settings = TopicSettings()
    for (name, value) in configs { try TopicConfigs.keep(name, as: value, in: &settings) }
    return settings
  }

  private func own(_ settings: TopicSettings) -> [String: String] {
    let all = TopicConfigs.withKept(of: settings, TopicConfigs.all(of: settings, in: RetentionPolicy()))
    return Dictionary(uniqueKeysWithValues: all.filter { $0.source == .topic }.map { ($0.name, $0.value) })
  }

  @Test(arguments: [
    ["cleanup.policy": "delete,compact", "segment.ms": "1000", "compression.type": "zstd", "retention.ms": "5"],
    [
      "cleanup.policy": "delete", "retention.bytes": "-2", "retention.ms": "\(Int64.max)",
      "remote.storage.enable": "false",
    ],
    [
      "message.timestamp.type": "LogAppendTime", "leader.replication.throttled.replicas": "1:2,0:1",
      "min.compaction.lag.ms": "-1",
    ],
  ])
  func `Settings come back as they were written, and deleting them leaves nothing`(configs: [String: String]) throws {
    var settings = try settings(configs)
    #expect(own(settings) == configs)
    for name in configs.keys { try TopicConfigs.keep(name, as: nil, in: &settings) }
    #expect(settings == TopicSettings())
  }

  @Test func `A spelling is not shown once gRPC has changed its setting`() throws {
    var settings = try settings(["cleanup.policy": "delete,compact"])
    settings.cleanup = .compact
    #expect(own(settings) == ["cleanup.policy": "compact"])
    #expect(TopicConfigs.list("cleanup.policy", in: settings, .with, "delete, compact") == "compact,delete")
  }

  @Test func `A bound on timestamps overrides the older setting for both`() throws {
    let settings = try settings([
      "message.timestamp.difference.max.ms": "5", "message.timestamp.after.max.ms": "\(Int64.max)",
    ])
    #expect(settings.timestampBeforeMilliseconds == 5 && settings.timestampAfterMilliseconds == nil)
  }

  @Test(arguments: [
    ["leader.replication.throttled.replicas": (0..<500).map { "\($0):1" }.joined(separator: ",")],
    ["message.timestamp.type": "Now"], ["remote.storage.enable": "true"], ["no.such": "1"],
  ])
  func `A setting that cannot be kept is refused by its name`(configs: [String: String]) throws {
    let refusal = try #require(throws: TopicConfigs.Refusal.self) { try settings(configs) }
    #expect(configs.keys.allSatisfy { refusal.description.contains($0) })
  }
}
