import Basics
import KafkaProtocol
package import NIOCore
import NIOPosix
import Synchronization

/// Reads from a Kafka cluster. It connects when a call needs it, and again after a failure. A cancelled call throws `CancellationError`.
package final class KafkaSource: KafkaReader {
  /// The brokers and partition leaders from the latest metadata.
  struct Routes {
    var brokers: [Int32: BrokerAddress] = [:]
    var leaders: [String: [Int32?]] = [:]
  }

  let pool: ConnectionPool
  private let bootstrap: [BrokerAddress]
  private let known = Mutex<Routes?>(nil)
  /// Asked first, so that a broker that is away costs one timeout and not one for each call.
  private let lastAnswering = Mutex<BrokerAddress?>(nil)

  package init(settings: KafkaClientSettings, group: any EventLoopGroup = MultiThreadedEventLoopGroup.singleton) {
    pool = ConnectionPool(settings: settings, group: group)
    bootstrap = settings.bootstrap.map { BrokerAddress(address: $0) }
  }

  /// Calls under way and later ones fail.
  package func close() async { await pool.close() }

  package func cluster() async throws -> KafkaClusterView {
    let (view, brokers) = try await askAnyBroker { connection in
      let (response, brokers) = try await Self.metadata(ofAllTopics: true, &connection)
      var topics: [KafkaClusterView.Topic] = []
      for topic in response.topics {
        guard let name = topic.name, topic.error != .unknownTopicOrPartition, topic.error != .topicAuthorizationFailed
        else { continue }
        let partitions = topic.partitions.sorted { $0.index < $1.index }
        // Left out or shortened, it would pass for deleted.
        guard !partitions.isEmpty, partitions.enumerated().allSatisfy({ $0 == $1.index }) else {
          throw KafkaClientError(
            code: .leaderNotAvailable, isTransient: true,
            "\(connection.broker) does not know all partitions of topic \(name) yet: try again")
        }
        let id = [topic.id.high, topic.id.low].flatMap { withUnsafeBytes(of: $0.bigEndian) { Array($0) } }
        let leaders = partitions.map { brokers[$0.leader]?.id }
        // ProgLog marks its topic `log` as internal while it is unused, but a mirror may be copying it.
        topics.append(.init(name: name, id: id, isInternal: topic.isInternal && name != "log", leaders: leaders))
      }
      return (KafkaClusterView(id: response.clusterID ?? "", topics: topics.sorted { $0.name < $1.name }), brokers)
    }
    let routes = Routes(brokers: brokers, leaders: Dictionary(view.topics.map { ($0.name, $0.leaders) }) { $1 })
    known.withLock { $0 = routes }
    return view
  }

  static func metadata(
    ofAllTopics: Bool, _ connection: inout BrokerConnection
  ) async throws -> (response: MetadataRequest.Response, brokers: [Int32: BrokerAddress]) {
    let response = try await connection.send(
      MetadataRequest.with { ($0.topics, $0.createsTopics) = (ofAllTopics ? nil : [], false) })
    // A broker that is starting knows no brokers and no topics, which is not an empty cluster.
    if response.brokers.isEmpty { try connection.check(.brokerNotAvailable, "metadata") }
    let brokers = response.brokers.map {
      ($0.id, BrokerAddress(address: HostPort(host: $0.host, port: Int($0.port)), id: $0.id))
    }
    return (response, Dictionary(brokers) { $1 })
  }

  func routes() async throws -> Routes {
    if let routes = known.withLock({ $0 }) { return routes }
    _ = try await cluster()
    return known.withLock { $0 } ?? Routes()
  }

  /// Tries the brokers that the user and the cluster have named, until one answers.
  func askAnyBroker<Value>(_ ask: (inout BrokerConnection) async throws -> Value) async throws -> Value {
    let advertised = known.withLock { $0?.brokers.sorted { $0.key < $1.key }.map(\.value) } ?? []
    var (tried, errors) = (Set<HostPort>(), [KafkaClientError]())
    for broker in [lastAnswering.withLock { $0 }].compactMap(\.self) + bootstrap + advertised
    where tried.insert(broker.address).inserted {
      do {
        let value = try await pool.withConnection(to: broker, ask)
        lastAnswering.withLock { $0 = broker }
        return value
      } catch let error as KafkaClientError {
        // The others would say the same, and wrong passwords may be counted.
        if error.code != nil, !error.isTransient { throw error }
        errors.append(error)
      }
    }
    throw errors.first { !$0.isTransient } ?? errors[0]
  }

  /// Asks brokers at the same time, each for its keys. Those of a broker that fails get its error.
  ///
  /// - Throws: if no broker answers.
  func ask<Key: Hashable & Sendable, Value: Sendable>(
    _ shares: [BrokerAddress: [Key]],
    _ ask: @escaping @Sendable (inout BrokerConnection, [Key]) async throws -> [Key: Result<Value, KafkaClientError>]
  ) async throws -> [Key: Result<Value, KafkaClientError>] {
    typealias Results = [Key: Result<Value, KafkaClientError>]
    return try await withThrowingTaskGroup(of: (BrokerAddress, Result<Results, KafkaClientError>).self) { tasks in
      for (broker, keys) in shares {
        tasks.addTask {
          do {
            return (broker, .success(try await self.pool.withConnection(to: broker) { try await ask(&$0, keys) }))
          } catch let error as KafkaClientError { return (broker, .failure(error)) }
        }
      }
      var (results, errors) = (Results(), [KafkaClientError]())
      for try await (broker, answer) in tasks {
        if case .failure(let error) = answer { errors.append(error) }
        for key in shares[broker] ?? [] {
          results[key] = answer.flatMap { $0[key] ?? .failure(Self.omitted(key, by: broker)) }
        }
      }
      if let error = errors.first, errors.count == shares.count { throw error }
      return results
    }
  }

  static func omitted(_ key: some Any, by broker: BrokerAddress) -> KafkaClientError {
    KafkaClientError(isTransient: true, "\(broker) left \(key) out of its answer: try again")
  }
}

extension Array {
  /// In order, `size` at a time.
  package func pieces(of size: Int) -> [[Element]] {
    stride(from: 0, to: count, by: size).map { Array(self[$0..<Swift.min($0 + size, count)]) }
  }
}
