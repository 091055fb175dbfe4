import Broker
import CommitLog
import LogFormat
import ReplicatedState
import Testing

extension TopicSettings {
  /// Returns these settings with edits such as "retention.ms=5 follow=true". An empty value resets a setting.
  func editing(_ edits: String) throws -> TopicSettings {
    let names = ["follow": "proglog.retention.follow.queues", "letters": "errors.deadletterqueue.group.enable"]
    return try edits.split(separator: " ").reduce(into: self) { settings, edit in
      let parts = edit.split(separator: "=").map(String.init)
      try TopicConfigs.keep(names[parts[0]] ?? parts[0], as: parts.dropFirst().first, in: &settings)
    }
  }
}

@Suite struct RetentionExplanationTests {
  struct Example: Sendable, CustomTestStringConvertible {
    var settings: String
    var cluster = RetentionPolicy(maximumBytes: 300 << 20, maximumAge: .seconds(7 * 86_400))
    var hasQueue = true
    var mirror: String?
    var hold: Duration?
    var record = RetentionExplanation.Record(offset: Offset(5))
    var removal: String
    var reason: String
    var unused: [String] = []

    var testDescription: String { "\(settings): \(reason)" }
  }

  private static let size = ["retention.bytes"]
  private static let both = ["retention.bytes", "retention.ms"]
  private static let byQueues =
    "records are deleted when the topic's queues have finished them and its groups have read them"

  private static func record(keptFrom offset: UInt64, _ reason: KeptJob.Reason) -> RetentionExplanation.Record {
    RetentionExplanation.Record(offset: Offset(5), firstKept: KeptJob(Offset(offset), reason))
  }

  private static let examples: [Example] = [
    Example(
      settings: "", cluster: RetentionPolicy(),
      removal: "nothing deletes records, because no limit by age or size applies", reason: "no limit applies"),
    Example(
      settings: "retention.ms=-1", hold: .seconds(60),
      removal: "nothing deletes records, because no limit by age or size applies", reason: "no limit applies"),
    Example(
      settings: "",
      removal: "records are deleted when they are older than the cluster's retention of 7d, or when the topics that "
        + "share the cluster's retention exceed 300MiB", reason: "retention has not reached it yet"),
    Example(
      settings: "retention.bytes=-1",
      removal: "records are deleted when they are older than the cluster's retention of 7d",
      reason: "retention has not reached it yet"),
    Example(
      settings: "retention.ms=-1 retention.bytes=1000 cleanup.policy=compact,delete",
      removal:
        "records are deleted when the later ones of their partition take 1000 bytes, or when a newer one has their key",
      reason: "retention has not reached it yet"),
    Example(
      settings: "retention.ms=3600000", hold: .seconds(90_000),
      removal: "records are deleted when they are older than 1h; a hold pauses that for another 1d1h",
      reason: "the cluster is on hold"),
    Example(
      settings: "retention.ms=3600000", record: .init(offset: Offset(5), isCopy: true),
      removal: "records are deleted when they are older than 1h",
      reason: "the records that a mirror has copied expire together with the newest of them"),
    Example(
      settings: "cleanup.policy=compact retention.ms=1 follow=true",
      removal: "records are deleted when a newer one has their key", reason: "compaction has not replaced it",
      unused: both),
    Example(
      settings: "retention.ms=1 follow=true", mirror: "old", hold: .seconds(60),
      removal: #"records are deleted when the source of mirror "old" deletes them, until the topic is promoted"#,
      reason: "the mirror has not seen the source delete it", unused: both),
    Example(
      settings: "follow=true retention.bytes=1", record: record(keptFrom: 5, .unfinished(queue: "mine")),
      removal: byQueues, reason: #"queue "mine" has not finished it"#, unused: both),
    Example(
      settings: "follow=true", record: record(keptFrom: 5, .unread(group: "theirs")), removal: byQueues,
      reason: "a group that you may not see has not read it", unused: both),
    Example(
      settings: "follow=true retention.ms=60000", record: record(keptFrom: 6, .unfinished(queue: "mine")),
      removal: byQueues + ", if they are older than 1m", reason: "finished records stay for at least 1m", unused: size),
    Example(
      settings: "follow=true retention.ms=60000", hasQueue: false,
      removal: "nothing deletes records, because the topic follows its queues and has none: create one, or give it "
        + "ordinary retention with 'logctl topics alter t --config proglog.retention.follow.queues=false'",
      reason: "no queue can finish it", unused: both),
    Example(
      settings: "follow=true letters=true", hasQueue: false,
      removal: "records are deleted when 'logctl queues redrive' has sent them back",
      reason: "no redrive has sent it back", unused: both),
    Example(
      settings: "follow=false letters=true retention.ms=60000",
      removal: "records are deleted when they are older than 1m", reason: "retention has not reached it yet"),
    Example(
      settings: "follow=true retention.ms=-1",
      removal: "nothing deletes records, because retention.ms=-1 keeps all that the topic's queues have finished: "
        + "remove it with 'logctl topics alter t --config retention.ms=default'",
      reason: "the topic has retention.ms=-1", unused: size),
  ]

  @Test(arguments: examples)
  func `A topic says what removes its records and why one is kept`(example: Example) throws {
    let explanation = RetentionExplanation(
      of: "t", try TopicSettings().editing(example.settings), in: example.cluster, hasQueue: example.hasQueue,
      mirror: example.mirror, hold: example.hold)
    #expect(explanation.removal == example.removal)
    #expect(explanation.reason(forKeeping: example.record) { $0 == "mine" } == example.reason)
    #expect(explanation.unusedSettings == example.unused)
  }
}
