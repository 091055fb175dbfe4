import GroupProtocols
import LogFormat
import ReplicaInterface
package import ReplicatedState

/// Decides which topics a queue has, and who gets their records.
extension QueueHandle {
  /// The topics in which the queue has started, by name, without deleted ones.
  package var topics: [CatalogTopic] {
    guard let numbers = coordinator.stored(name)?.partitions.keys else { return [] }
    return log.topics?.names(of: numbers).compactMap { queues.catalog.lookUp($0.topic.rawValue) } ?? []
  }

  /// Returns the topics from which a worker without a subscription gets jobs. Throws if it may read none of them.
  func readableTopics() throws(BrokerError) -> [CatalogTopic] {
    let all = topics
    let readable = all.filter { gate.allows(.readTopic, on: $0.name.rawValue, to: caller) }
    if let first = readable.first ?? all.first { try gate.permitAgain(.readTopic, on: first.name.rawValue, to: caller) }
    return readable
  }

  /// Whether the topic exists, and the queue has not started in it.
  func isNew(topic: String) -> Bool {
    let known = coordinator.stored(name)?.partitions
    return queues.catalog.lookUp(topic)?.partitions.allSatisfy { known?[$0] == nil } == true
  }

  /// Throws if the topic is new to the queue and must not join it.
  ///
  /// - Parameter changed: the settings that the same request writes, if any.
  func admit(topic: String, by cause: TopicAddition.Cause, changed: GroupSettings? = nil) throws(BrokerError) {
    guard isNew(topic: topic) else { return }
    var settings = changed ?? self.settings
    if !exists { settings.hasFixedTopics = false }
    let author = settings.deadLetterAuthor.flatMap(Caller.init(stored:))
    let addition = TopicAddition(
      cause,
      callerMayWriteDeadLetters: settings.deadLetterTopic.map { gate.allows(.writeTopic, on: $0, to: caller) } == true,
      authorMayReadTopic: author.map { gate.allows(.readTopic, on: topic, to: $0) })
    let reason: String
    switch addition.refusal(by: settings) {
    case nil: return
    case .topicsAreFixed:
      reason = "a subscription cannot add a topic: correct the subscription, or run 'logctl queues alter --add-topic'"
    case .callerMayNotWrite(let target):
      reason =
        "its failed jobs would go to \"\(target)\", to which you may not write: use another queue, or ask a user "
        + "with that right to add the topic"
    case .authorMayNotRead(let target):
      reason =
        "its failed jobs would go to \"\(target)\", which was chosen by a user who may not read them: use another "
        + "queue, or name the dead-letter topic yourself"
    }
    throw .queue(.topicRefused("queue \(name.debugDescription) does not have topic \"\(topic)\", and \(reason)"))
  }

  /// Returns the author of the dead-letter topic after a change of settings. The server copies records on that user's behalf.
  ///
  /// - Parameter isNamed: whether the request names the dead-letter topic, even if it is the same.
  func deadLetterAuthor(of new: GroupSettings, isNamed: Bool) throws(BrokerError) -> String? {
    guard let target = new.deadLetterTopic else { return nil }
    let old = settings
    // A deleted topic counts too, because it can be undeleted with its jobs.
    let sources = coordinator.stored(name)?.partitions.keys.map { (log.topics?.topic(of: $0)?.name ?? .log).rawValue }
    var needs: [(right: Right, topic: String)] = [(.writeTopic, target)]
    for source in Set(sources ?? []).sorted() { needs.append((.readTopic, source)) }
    if target != old.deadLetterTopic || new.copiesDeadLetters && !old.copiesDeadLetters {
      for need in needs { try gate.permit(need.right, on: need.topic, to: caller) }
    }
    let confirms = isNamed && needs.allSatisfy { gate.allows($0.right, on: $0.topic, to: caller) }
    return confirms ? caller.stored : old.deadLetterAuthor
  }
}
