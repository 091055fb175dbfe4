import LogFormat
import Logging
package import NIOCore
import ReplicaInterface
package import ReplicatedState

/// Asks another node to create a topic.
package protocol RemoteTopicCreator: Sendable {
  /// Completes on the node's event loop, within seconds.
  ///
  /// - Parameter leader: the host and port of its gRPC API.
  func createTopic(_ name: TopicName, partitions: Int, at leader: String) -> EventLoopFuture<Void>
}

/// Creates topics on first use. Kafka's clients expect that of any broker, so a follower asks the leader.
package final class TopicAutoCreator: Sendable {
  package struct Settings: Sendable {
    package var partitions: Int
    /// Whether appends over gRPC and HTTP create topics too, as in development mode. Otherwise only Kafka's Metadata does.
    package var createsOnAppend: Bool
    /// nil: only the leader creates topics.
    package var remote: (any RemoteTopicCreator)?

    package init(partitions: Int, createsOnAppend: Bool, remote: (any RemoteTopicCreator)?) {
      self.partitions = partitions
      self.createsOnAppend = createsOnAppend
      self.remote = remote
    }
  }

  /// Calls to the leader at a time, each with a connection of its own. Further clients are told to ask again.
  package static let maximumCalls = 8

  package let settings: Settings
  private let log: any ReplicatedLog
  private let gate: Gate
  private let logger: Logger
  /// The requests that wait for each creation under way.
  private let waiters: NIOLoopBoundBox<[TopicName: [() -> Void]]>

  init(_ settings: Settings, log: any ReplicatedLog, gate: Gate, logger: Logger) {
    self.settings = settings
    self.log = log
    self.gate = gate
    self.logger = logger
    waiters = NIOLoopBoundBox([:], eventLoop: log.environment.eventLoop)
  }

  /// Why a missing topic cannot be created; nil: it can. The caller checks the client's rights.
  package func obstacle(to name: TopicName) -> BrokerError? {
    guard let table = log.topics else { return .unconfirmed(.noLeader) }
    do throws(BrokerError) { try creation(of: name).check(in: table, gate, log.batchLimits) } catch { return error }
    return nil
  }

  /// When `completion` runs, this node has the topic, unless something went wrong.
  ///
  /// - Parameter caller: for the administration log, which names the first of those that wait for one topic.
  package func create(_ name: TopicName, for caller: Caller, completion: @escaping () -> Void) {
    guard waiters.value[name] == nil else { return waiters.value[name, default: []].append(completion) }
    let leader = log.refusalToProduce?.leader?.address
    guard leader == nil || waiters.value.count < Self.maximumCalls else { return completion() }
    waiters.value[name] = [completion]
    let operation = creation(of: name)
    func finish(_ error: (any Error)?) {
      gate.audit("\(operation.text) on its first use", by: caller, refusal: error.map { "\($0)" })
      self.finish(name, error)
    }
    guard let leader, let remote = settings.remote else {
      // Other creations may be under way, and count against the limits too.
      do throws(BrokerError) {
        if let table = log.latestTopics { try operation.checkLimits(in: table, gate, log.batchLimits) }
      } catch {
        return finish(error)
      }
      return log.submit(.topic(operation.change)) { result in
        if case .failure(let failure) = result { finish(BrokerError(failure)) } else { finish(nil) }
      }
    }
    remote.createTopic(name, partitions: settings.partitions, at: leader).assumeIsolated().whenComplete { result in
      self.log.confirmEnd { _ in
        if case .failure(let error) = result { finish(error) } else { finish(nil) }
      }
    }
  }

  private func creation(of name: TopicName) -> TopicOperation {
    .create(name, id: log.environment.randomTopicID(), partitions: settings.partitions, settings: TopicSettings())
  }

  private func finish(_ name: TopicName, _ error: (any Error)?) {
    if let error {
      logger.notice("could not create a topic on its first use", metadata: ["topic": "\(name)", "why": "\(error)"])
    } else {
      logger.notice(
        "created a topic on its first use", metadata: ["topic": "\(name)", "partitions": "\(settings.partitions)"])
    }
    for waiter in waiters.value.removeValue(forKey: name) ?? [] { waiter() }
  }
}
