import ProgLogClient
import Testing

@testable import Logctl

@Suite("What logctl says before it changes a topic")
struct SettingsChangeTests {
  private static let (hour, day) = (TopicRetention(age: .seconds(3600)), TopicRetention(age: .seconds(86_400)))

  /// Two partitions with 100 records of 10 bytes each.
  private func topic(
    _ retention: TopicRetention = TopicRetention(), _ policy: TopicCleanup.Policy = .delete
  )
    -> TopicDescription
  {
    TopicDescription(
      name: "t", id: "", partitions: [0..<100, 50..<150].map { .init(offsets: $0, appendedBytes: 10 * $0.upperBound) },
      retention: retention, cleanup: TopicCleanup(policy: policy))
  }

  private func losses(
    _ topic: TopicDescription, _ retention: TopicRetention, _ policy: TopicCleanup.Policy = .delete,
    youngFrom: [UInt64]? = [20, 60]
  ) -> [String] {
    SettingsChange(of: topic, to: retention, policy).losses(youngFrom: youngFrom)
  }

  @Test func `A tighter limit says how many records go`() {
    #expect(
      losses(topic(), TopicRetention(bytes: 10)) == [
        "about 198 of the 200 records of topic t exceed 10 B per partition and will be deleted"
      ])
    #expect(
      losses(topic(Self.day), Self.hour) == ["30 of the 200 records of topic t are older than 1h and will be deleted"])
    #expect(
      losses(topic(), Self.hour, youngFrom: nil) == [
        "those of the 200 records of topic t that are older than 1h will be deleted"
      ])
  }

  @Test func `So does another policy, and a return to the cluster's retention`() {
    #expect(losses(topic(Self.hour, .compact), Self.hour, .compactAndDelete).count == 1)
    #expect(losses(topic(), Self.hour, .compact).map { $0.prefix(10) } == ["compaction"])
    for before in [topic(Self.day), topic(TopicRetention(bytes: 5000)), topic(TopicRetention(), .compact)] {
      #expect(losses(before, TopicRetention()).map { $0.prefix(13) } == ["the cluster's"])
    }
  }

  @Test func `A change that deletes nothing says nothing`() {
    #expect(losses(topic(), TopicRetention()) == [] && losses(topic(Self.hour), Self.day) == [])
    #expect(losses(topic(), TopicRetention(bytes: 1000)) == [] && losses(topic(), Self.hour, youngFrom: [0, 0]) == [])
    #expect(losses(topic(TopicRetention(), .compact), TopicRetention(bytes: 1), .compact) == [])
  }

  @Test func `Only a person is asked, and only when records go`() async throws {
    let person = Confirmation(isTerminal: true, write: { _ in }, read: { "no\n" })
    await #expect(throws: Confirmation.Refused()) { try await TopicsAlterCommand.confirm(["all"], of: "t", by: person) }
    try await TopicsAlterCommand.confirm([], of: "t", by: person)
    try await TopicsAlterCommand.confirm(["all"], of: "t", by: Confirmation(isTerminal: false))
  }

  @Test func `A setting without effect is named`() {
    #expect(
      SettingsChange.unusedSettings(of: topic(Self.hour, .compact)) == [
        "--retention-age has no effect, because topic t has --cleanup compact; use --cleanup compact,delete to apply it"
      ])
    #expect(
      SettingsChange.unusedSettings(of: topic(Self.hour)) == []
        && SettingsChange.unusedSettings(of: topic(Self.hour, .compactAndDelete)) == [])
  }
}
