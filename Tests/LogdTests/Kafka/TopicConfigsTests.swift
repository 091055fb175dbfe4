import CommitLog
import Testing

@testable import Logd

@Suite struct TopicConfigsTests {
  private static let cluster = RetentionPolicy(maximumBytes: 4 << 20, maximumAge: .seconds(60))

  private func settings(_ configs: [String: String]) throws -> TopicSettings {
    var settings = TopicSettings()
    for (name, value) in configs { try TopicConfigs.set(name, to: value, in: &settings) }
    return settings
  }

  private func retention(_ configs: [String: String], in cluster: RetentionPolicy = Self.cluster) throws -> [String] {
    TopicConfigs.all(of: try settings(configs), in: cluster).filter { $0.name.hasPrefix("retention.") }
      .map { "\($0.value) \($0.source)" }
  }

  @Test func `A size of -1 exempts a topic from the cluster's limit until it is deleted`() throws {
    var settings = try settings(["retention.bytes": "-1"])
    #expect(!settings.followsCluster && settings.keptBytes == nil)
    // Earlier releases know no other way to say it.
    #expect(settings.retentionBytes == UInt64(Int64.max))
    try TopicConfigs.set("retention.bytes", to: nil, in: &settings)
    #expect(settings.followsCluster)
  }

  @Test func `A time of -1 is no limit, not the default`() throws {
    let settings = try settings(
      ["delete.retention.ms": "-1", "max.compaction.lag.ms": "-1", "min.compaction.lag.ms": "-1"])
    #expect(settings.tombstoneMilliseconds == TopicSettings.unlimited)
    #expect(settings.maximumLagMilliseconds == TopicSettings.unlimited && settings.minimumLagMilliseconds == nil)
  }

  @Test func `The retention that is reported is the one in force`() throws {
    #expect(try retention([:]) == ["4194304 cluster", "60000 cluster"])
    #expect(try retention([:], in: RetentionPolicy()) == ["-1 byDefault", "-1 byDefault"])
    #expect(try retention(["retention.bytes": "-1"]) == ["-1 topic", "60000 cluster"])
    #expect(try retention(["retention.ms": "5"]) == ["-1 byDefault", "5 topic"])
    #expect(try retention(["cleanup.policy": "compact"]) == ["-1 byDefault", "-1 byDefault"])
    #expect(try retention(["cleanup.policy": "compact,delete"]) == ["4194304 cluster", "60000 cluster"])
    #expect(TopicConfigs.all(of: Self.cluster).map(\.name) == ["log.retention.bytes", "log.retention.ms"])
  }
}
