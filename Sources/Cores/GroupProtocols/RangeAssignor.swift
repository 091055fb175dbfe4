/// Kafka's assignor `range`, which its Java client, librdkafka, Sarama and kafka-go offer by default.
///
/// Each topic is divided among its subscribers in runs of consecutive partitions. Topics with the same subscribers and as many
/// partitions are divided alike, so one member gets the records of a key in all of them.
package enum RangeAssignor {
  package static let name = "range"

  package struct Subscriber {
    package var id: String
    /// The instance ID of a static member.
    package var instance: String?
    package var topics: Set<String>

    package init(id: String, instance: String? = nil, topics: Set<String>) {
      self.id = id
      self.instance = instance
      self.topics = topics
    }

    /// Static members come first, by instance: a restart changes their IDs, and is not to change their partitions.
    fileprivate var rank: (Int, String) { instance.map { (0, $0) } ?? (1, id) }
  }

  /// - Parameter partitionCount: of a topic; 0 for one that is missing.
  /// - Returns: by the member's ID, for those that get any partition.
  package static func assign(
    _ subscribers: [Subscriber], partitionCount: (String) -> Int
  ) -> [String: ConsumerProtocol.Assignment] {
    var readers: [String: [String]] = [:]
    for subscriber in subscribers.sorted(by: { $0.rank < $1.rank }) {
      for topic in subscriber.topics { readers[topic, default: []].append(subscriber.id) }
    }
    var assignments: [String: ConsumerProtocol.Assignment] = [:]
    for (topic, members) in readers {
      let count = partitionCount(topic)
      let (each, extra) = count.quotientAndRemainder(dividingBy: members.count)
      for (position, member) in members.prefix(count).enumerated() {
        let first = position * each + min(position, extra)
        assignments[member, default: [:]][topic] = Array(first..<first + each + (position < extra ? 1 : 0))
      }
    }
    return assignments
  }
}
