import ArgumentParser
import KafkaProtocol
import ProgLogClient

/// Gives a dead-letter topic ordinary retention by age. The servers have no rule of their own for that.
struct LetterLifetime {
  private typealias Name = TopicConfig.Name

  let age: Duration
  /// Whether a person at a terminal must confirm the loss of letters.
  let asks: Bool

  /// Whether the topic has been given a lifetime. An age alone does not show that, because mirrors and Kafka's tools set one.
  static func isSet(on topic: TopicDescription) -> Bool {
    topic.config?[Name.takesDeadLetters] == "true" && topic.config?[Name.followsQueues] == "false"
      && topic.retention.age?.isUnlimited == false
  }

  func apply(to topic: TopicDescription, by leader: LeaderCall, _ configuration: ClientConfiguration) async throws {
    guard topic.cleanup.policy != .compact else {
      throw CommandFailure(
        "topic \(topic.name) is only compacted, so no age applies: run 'logctl topics alter' with --cleanup compact,delete"
      )
    }
    // Both change in one call, so that no former age applies to the letters in between.
    let values = [Name.age: "\(self.age.wholeMilliseconds)", Name.followsQueues: "false"]
    let change = SettingsChange(of: topic, by: try SettingOptions.parse(values.map { "--config=\($0)=\($1)" }))
    try await TopicsAlterCommand.confirm(
      await change.preview(by: leader, configuration), of: topic.name, by: self.asks ? Confirmation() : nil)
    try await leader { try await $0.setConfig(values, ofTopic: topic.name, at: $1) }
    if let owner = topic.owner { Terminal.complain("\(owner) manages topic \(topic.name) and may undo the change") }
  }
}
