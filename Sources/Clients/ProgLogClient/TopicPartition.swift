/// A partition of a topic, as users name it.
struct TopicPartition: Sendable, Hashable {
  let topic: String
  /// From 0.
  let partition: Int
}
