import Broker
import CommitLog
import LogFormat
import ReplicatedState
import Testing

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

  /// Each setting of a topic in Kafka 4.3 that has no effect here, with its default.
  private static let defaults = """
    compression.gzip.level=-1 compression.lz4.level=9 compression.type=producer compression.zstd.level=3 file.delete.delay.ms=60000 \
    flush.messages=9223372036854775807 flush.ms=9223372036854775807 follower.replication.throttled.replicas= index.interval.bytes=4096 \
    leader.replication.throttled.replicas= local.retention.bytes=-2 local.retention.ms=-2 max.message.bytes=1048588 \
    message.timestamp.after.max.ms=3600000 message.timestamp.before.max.ms=9223372036854775807 message.timestamp.type=CreateTime \
    min.cleanable.dirty.ratio=0.5 min.insync.replicas=1 preallocate=false remote.log.copy.disable=false \
    remote.log.delete.on.disable=false remote.storage.enable=false segment.bytes=1073741824 segment.index.bytes=10485760 \
    segment.jitter.ms=0 segment.ms=604800000 unclean.leader.election.enable=false
    """

  @Test func `Each of Kafka's settings takes its default and refuses nonsense`() throws {
    for pair in Self.defaults.split(separator: " ").map({ $0.split(separator: "=").map(String.init) }) {
      #expect(try settings([pair[0]: pair.count > 1 ? pair[1] : ""]) == TopicSettings())
      let refusal = #expect(throws: TopicConfigs.Refusal.self) { try settings([pair[0]: "abc"]) }
      #expect(refusal?.description.hasPrefix("\(pair[0]) is \"abc\": write ") == true)
    }
  }

  @Test(arguments: [
    ("segment.ms", "0", false), ("segment.ms", " 5 ", true), ("segment.bytes", "2147483648", false),
    ("compression.zstd.level", "-7", true), ("compression.zstd.level", "23", false),
    ("compression.gzip.level", "0", false),
    ("min.cleanable.dirty.ratio", "1.5", false), ("min.cleanable.dirty.ratio", "nan", false),
    ("local.retention.ms", "3600000", true), ("local.retention.ms", "-3", false), ("retention.bytes", "-2", true),
    ("remote.storage.enable", "FALSE", true), ("remote.storage.enable", "true", false),
    ("message.timestamp.type", "LogAppendTime", false), ("leader.replication.throttled.replicas", "0:1, 2:3", true),
    ("leader.replication.throttled.replicas", "*", true), ("leader.replication.throttled.replicas", "0:", false),
    ("of.another.broker", "1", false),
  ])
  func `Values are checked as Kafka checks them`(name: String, value: String, isTaken: Bool) {
    #expect(((try? settings([name: value])) != nil) == isTaken)
  }

  @Test func `A setting that is not known can be deleted`() throws {
    var settings = TopicSettings(retentionMilliseconds: 5)
    try TopicConfigs.set("of.a.later.kafka", to: nil, in: &settings)
    #expect(settings == TopicSettings(retentionMilliseconds: 5))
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
