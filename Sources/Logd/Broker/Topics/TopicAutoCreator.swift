import CommitLog
import Logging
import NIOCore
@_spi(Topics) import ProgLogClient

/// Creates topics on first use. Kafka's clients expect that of any broker, so a follower asks the leader.
///
/// Make and call it on the replica's event loop.
final class TopicAutoCreator: Sendable {
  /// Calls to the leader at a time, each with a connection of its own. Further clients are told to ask again.
  private static let maximumCalls = 8

  let partitions: Int
  private let replica: Replica
  private let limiter: UsageLimiter?
  private let client: AdminClient
  private let logger: Logger
  /// The requests that wait for each creation under way.
  private let waiters: NIOLoopBoundBox<[TopicName: [() -> Void]]>

  init(partitions: Int, replica: Replica, limiter: UsageLimiter?, security: ClientSecurity, logger: Logger) {
    self.partitions = partitions
    self.replica = replica
    self.limiter = limiter
    client = AdminClient(timeout: .seconds(5), security: security)
    self.logger = logger
    waiters = NIOLoopBoundBox([:], eventLoop: replica.eventLoop)
  }

  /// Why a missing topic cannot be created; nil: it can. The caller checks the client's rights.
  func obstacle(to name: TopicName) -> String? {
    guard let table = replica.topics else { return "\(EndUnconfirmed.noLeader)" }
    guard replica.clusterVersion >= .topics else { return "\(TopicLookupError.unsupported(replica.clusterVersion))" }
    let change = change(name)
    if case .refused(let refusal) = table.verdict(on: change) { return "\(refusal)" }
    do throws(UsageRefusal) { try limiter?.check(change, in: table) } catch { return "\(error)" }
    return nil
  }

  /// When `completion` runs, this node has the topic, unless something went wrong.
  func create(_ name: TopicName, completion: @escaping () -> Void) {
    guard waiters.value[name] == nil else { return waiters.value[name, default: []].append(completion) }
    let leader = replica.refusalToProduce?.leader?.address
    guard leader == nil || waiters.value.count < Self.maximumCalls else { return completion() }
    waiters.value[name] = [completion]
    guard let leader else {
      return replica.change(change(name)) { self.finish(name, $0.mapError { $0 }) }
    }
    // The client library is async and the event loop is not; the call's timeout ends the task.
    replica.eventLoop.makeFutureWithTask { [client, partitions] in
      _ = try await client.createTopic(name.rawValue, partitions: partitions, at: try NodeAddress(parsing: leader))
    }.assumeIsolated().whenComplete { result in
      self.replica.confirmEnd { _ in self.finish(name, result) }
    }
  }

  private func change(_ name: TopicName) -> TopicChange {
    .create(id: .random(), name: name, partitions: partitions, settings: TopicSettings())
  }

  private func finish(_ name: TopicName, _ result: Result<Void, any Error>) {
    switch result {
    case .success:
      logger.notice("created a topic on its first use", metadata: ["topic": "\(name)", "partitions": "\(partitions)"])
    case .failure(let error):
      logger.notice("could not create a topic on its first use", metadata: ["topic": "\(name)", "why": "\(error)"])
    }
    for waiter in waiters.value.removeValue(forKey: name) ?? [] { waiter() }
  }
}
