import NIOCore
import ReplicatedState

/// Decides which missing topics to log. Kafka's clients ask for one in silence until they time out, so the log must say why; they
/// ask many times a second, so it says so once.
struct MissingTopicReports {
  /// Lines in one period, which also bounds the names that are remembered: at most 64 KiB.
  static let maximumTopics = 256
  /// How long a full list stays closed. Only a client that makes up names fills it.
  static let period = TimeAmount.hours(1)

  private var reported: Set<TopicName> = []
  private var fullSince: NIODeadline?

  /// Whether to log this topic now.
  mutating func admit(_ topic: TopicName, at now: NIODeadline) -> Bool {
    if let fullSince {
      guard now >= fullSince + Self.period else { return false }
      self = Self()
    }
    guard reported.insert(topic).inserted else { return false }
    if reported.count == Self.maximumTopics { fullSince = now }
    return true
  }
}
