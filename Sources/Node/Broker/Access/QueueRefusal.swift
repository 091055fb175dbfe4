/// The reason why a request to a queue, or about the settings of a group, was refused.
package enum QueueRefusal: Hashable, Sendable, CustomStringConvertible {
  case notFound(String)
  /// The name belongs to a consumer group.
  case isConsumerGroup(String)
  /// The name belongs to a queue, and the request is for consumer groups.
  case isQueue(String)
  case invalidName(String)
  case invalidSetting(String)
  case hasWorkers
  /// The queue has no topic, because they were deleted, or because no worker has fetched yet.
  case noTopics(String)
  /// The topic must not join the queue, or must not get its results; the text says why.
  case topicRefused(String)
  case lockEnded
  case renewalDisabled
  /// A limit of the table or of a partition is reached; the text says which.
  case full(String)

  package var description: String {
    switch self {
    case .notFound(let name): "there is no queue \(name.debugDescription): create it with 'logctl queues create'"
    case .isConsumerGroup(let name): "\(name.debugDescription) is a consumer group, and not a queue: use another name"
    case .isQueue(let name): "\(name.debugDescription) is a queue, and not a consumer group: use another name"
    case .invalidName(let text), .invalidSetting(let text), .full(let text), .topicRefused(let text): text
    case .hasWorkers: "the queue has workers or locked records: stop the workers, and wait until their locks have ended"
    case .noTopics(let name):
      "queue \(name.debugDescription) has no topic: undelete its topic, or add one with 'logctl queues alter --add-topic'"
    case .lockEnded:
      "the lock has ended: it expired, or the record was acknowledged already. "
        + "A record that is not finished is delivered again"
    case .renewalDisabled: "the queue does not allow renewals: set share.renew.acknowledge.enable to true"
    }
  }
}
