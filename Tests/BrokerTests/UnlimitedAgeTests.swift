import Broker
import CommitLog
import ReplicatedState
import Testing

@Suite struct UnlimitedAgeTests {
  /// The first settings are stored as 0.5.0 did it, and the others are changes.
  @Test(arguments: [
    (["", "follow=true retention.ms=-1"], false),
    (["retention.ms=-1", "follow=true"], false),
    (["follow=true", "retention.ms=-1"], false),
    (["follow=true", "retention.ms=-1", "retention.ms=-1 segment.ms=5"], false),
    (["follow=true", "retention.ms=-1", "follow="], true),
    (["follow=true", "retention.ms=-1", "retention.ms=5", "retention.ms=-1"], true),
    (["follow=true retention.ms=-1"], true),
    (["follow=true retention.ms=-1", "follow=true retention.ms=-1 segment.ms=5"], true),
    (["follow=true retention.ms=-1", "retention.ms=", "retention.ms=-1"], false),
  ])
  func `An unlimited age keeps finished jobs only where an age has kept them, and always reads back`(
    steps: [String], keeps: Bool
  ) throws {
    var settings = try TopicSettings().editing(steps[0])
    for step in steps.dropFirst() { settings = try settings.editing(step).succeeding(settings) }
    #expect(settings.retentionMilliseconds == (keeps ? TopicSettings.unlimited : nil))
    #expect(settings.succeeding(settings) == settings)
    let shown = TopicConfigs.withKept(of: settings, TopicConfigs.all(of: settings, in: RetentionPolicy()))
    #expect(shown.contains(TopicConfigs.Entry(name: "retention.ms", value: "-1", source: .topic)))
  }

  @Test func `The age that protects a mirror's topic is not ignored`() throws {
    var settings = try TopicSettings().editing("follow=true retention.ms=-1").succeeding(nil)
    #expect(settings.ignoresUnlimitedAge)
    settings.retentionMilliseconds = TopicSettings.unlimited
    #expect(settings.keepsFinishedJobsForever)
  }

  @Test func `Settings that are full stay within their limit`() throws {
    var settings = try TopicSettings().editing("follow=true retention.ms=-1")
    settings.written["x"] = ""
    settings.written["x"] = String(repeating: "x", count: TopicSettings.maximumWrittenBytes - settings.writtenBytes)
    #expect(settings.succeeding(nil) == settings)
  }
}
