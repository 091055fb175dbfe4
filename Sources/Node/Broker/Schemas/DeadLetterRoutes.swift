import GroupProtocols
import LogFormat
import ReplicatedState
import Synchronization

/// Tells where queues copy the records of each topic, for one request. It searches only when it is first asked, on any
/// thread.
final class DeadLetterRoutes: Sendable {
  private let queues: QueueTable
  private let topics: TopicTable
  private let found = Mutex<[String: Set<String>]?>(nil)

  init(_ queues: QueueTable, _ topics: TopicTable) {
    self.queues = queues
    self.topics = topics
  }

  /// A queue gets a route only from a user who may read the topic, so a name alone opens nothing.
  func deadLetterTopics(of topic: String) -> Set<String> {
    found.withLock { routes in
      if routes == nil { routes = search() }
      return routes?[topic] ?? []
    }
  }

  private func search() -> [String: Set<String>] {
    var routes: [String: Set<String>] = [:]
    for group in queues.groups.values {
      let settings = GroupSettings(group.settings)
      guard settings.copiesDeadLetters, let target = settings.deadLetterTopic else { continue }
      for number in group.partitions.keys {
        if let source = topics.topic(of: number) { routes[source.name.rawValue, default: []].insert(target) }
      }
    }
    return routes
  }
}
