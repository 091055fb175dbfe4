/// A request that would give a queue a topic that it does not have, with the rights that decide it.
///
/// The server copies failed jobs into the dead-letter topic. So a topic may join only if somebody who may read it has chosen that
/// destination.
package struct TopicAddition: Sendable {
  package enum Cause: Equatable, Sendable {
    /// A Kafka client subscribes to the topic or sets offsets in it. It needs only the right to use the group.
    case subscription
    case mirror
    /// A user who may change the queue names the topic, and perhaps the dead-letter topic with it.
    case administration(namesDeadLetterTopic: Bool)
  }

  package enum Refusal: Equatable, Sendable {
    case topicsAreFixed
    case callerMayNotWrite(deadLetterTopic: String)
    case authorMayNotRead(deadLetterTopic: String)
  }

  private let cause: Cause
  private let callerMayWriteDeadLetters: Bool
  private let authorMayReadTopic: Bool?

  /// - Parameter authorMayReadTopic: the right of the user who named the dead-letter topic, or nil if that user is not known.
  package init(_ cause: Cause, callerMayWriteDeadLetters: Bool, authorMayReadTopic: Bool?) {
    self.cause = cause
    self.callerMayWriteDeadLetters = callerMayWriteDeadLetters
    self.authorMayReadTopic = authorMayReadTopic
  }

  package func refusal(by settings: GroupSettings) -> Refusal? {
    if cause == .subscription, settings.hasFixedTopics { return .topicsAreFixed }
    guard let target = settings.deadLetterTopic else { return nil }
    // As in Kafka, workers need no right to the dead-letter topic. They act on its author's decision.
    let reliesOnAuthor = (cause == .subscription || cause == .mirror) && authorMayReadTopic != nil
    guard reliesOnAuthor || callerMayWriteDeadLetters else { return .callerMayNotWrite(deadLetterTopic: target) }
    if cause == .administration(namesDeadLetterTopic: true) { return nil }
    return authorMayReadTopic == false ? .authorMayNotRead(deadLetterTopic: target) : nil
  }
}
