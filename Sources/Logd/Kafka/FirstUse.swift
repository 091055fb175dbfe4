import CommitLog
import Logging
import NIOCore
@_spi(Topics) import ProgLogClient
import Synchronization

/// Creates topics that a client names first. Clients expect that of any broker, so a follower asks the leader.
final class FirstUse: Sendable {
  /// Each has a connection of its own. Clients of the others are told to ask again.
  private static let maximumCalls = 8

  let partitions: Int
  private let replica: Replica
  private let client: AdminClient
  private let logger: Logger
  private let underWay = Mutex<Set<TopicName>>([])

  init(partitions: Int, replica: Replica, security: ClientSecurity, logger: Logger) {
    self.partitions = partitions
    self.replica = replica
    client = AdminClient(timeout: .seconds(5), security: security)
    self.logger = logger
  }

  func change(_ name: TopicName) -> TopicChange {
    .create(id: .random(), name: name, partitions: partitions, settings: TopicSettings())
  }

  /// Call it on the replica's event loop. When `completion` runs there, this node has the topic, unless something went wrong.
  func create(_ name: TopicName, completion: @escaping () -> Void) {
    guard let leader = replica.refusalToProduce?.leader?.address else {
      return replica.change(change(name)) { _ in completion() }
    }
    guard underWay.withLock({ $0.count < Self.maximumCalls && $0.insert(name).inserted }) else { return completion() }
    // The client library is async and the event loop is not; the call's timeout ends the task.
    replica.eventLoop.makeFutureWithTask { [client, partitions] in
      _ = try await client.createTopic(name.rawValue, partitions: partitions, at: try NodeAddress(parsing: leader))
    }.assumeIsolated().whenComplete { [self] result in
      underWay.withLock { _ = $0.remove(name) }
      if case .failure(let error) = result {
        logger.notice(
          "the leader did not create a topic on its first use", metadata: ["topic": "\(name)", "why": "\(error)"])
      }
      replica.confirmEnd { _ in completion() }
    }
  }
}
