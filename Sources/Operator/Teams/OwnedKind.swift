import KubernetesClient

/// A kind of object in a log that a team's resource can own, and have deleted with it. The raw value is its noun.
enum OwnedKind: String, Sendable, CustomStringConvertible {
  case topic
  case queue

  var description: String { rawValue }

  var resourceType: ResourceType {
    switch self {
    case .topic: .progLogTopic
    case .queue: .progLogQueue
    }
  }

  /// The annotation of a ProgLog that calls deletions off.
  var keepAnnotation: String {
    switch self {
    case .topic: Names.keepTopicsAnnotation
    case .queue: Names.keepQueuesAnnotation
    }
  }

  /// The field of a ProgLog's status that announces deletions. Readers of `pendingDeletions` expect a topic in each entry.
  var pendingField: String {
    switch self {
    case .topic: LogSchema().pendingDeletions.key
    case .queue: LogSchema().pendingQueueDeletions.key
    }
  }

  /// The noun for the data that is lost with an object.
  var contents: String {
    switch self {
    case .topic: "records"
    case .queue: "progress"
    }
  }

  /// The first word of the reasons of events, as in `TopicKept`.
  var reasonPrefix: String {
    switch self {
    case .topic: "Topic"
    case .queue: "Queue"
    }
  }
}
