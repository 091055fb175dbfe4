import Basics
import KafkaProtocol
import NIOCore
import Synchronization

/// Lends each call a connection of its own, so that none waits behind another, or fails because another was cancelled.
final class ConnectionPool: Sendable {
  /// For each broker and purpose; more calls than a mirror makes at once.
  private static let maximumIdleConnections = 4
  /// Load balancers forget a quiet connection without telling, Azure's after four minutes.
  private static let maximumIdleTime = Duration.seconds(180)

  private struct Key: Hashable {
    var address: HostPort
    var fetches: Bool
  }

  private struct State {
    var idle: [Key: [(connection: BrokerConnection, since: ContinuousClock.Instant)]] = [:]
    /// Idle and lent ones.
    var channels: [ObjectIdentifier: any Channel] = [:]
    /// The cluster of the first broker that named one.
    var clusterID: String?
    var isProven = false
    var isClosed = false
  }

  private static let closed = KafkaClientError(isTransient: false, "the Kafka client was closed")

  private let settings: KafkaClientSettings
  private let group: any EventLoopGroup
  private let state = Mutex(State())

  init(settings: KafkaClientSettings, group: any EventLoopGroup) { (self.settings, self.group) = (settings, group) }

  deinit { for channel in state.withLock({ $0.channels.values }) { channel.close(promise: nil) } }

  func withConnection<Value>(
    to broker: BrokerAddress, fetches: Bool = false, _ body: (inout BrokerConnection) async throws -> Value
  ) async throws -> Value {
    let key = Key(address: broker.address, fetches: fetches)
    var connection = if let idle = takeIdle(key) { idle } else { try await open(broker) }
    connection.broker = broker
    do {
      let value = try await body(&connection)
      let isKept = state.withLock { [connection] in
        $0.isProven = true
        guard $0.idle[key, default: []].count < Self.maximumIdleConnections else { return false }
        $0.idle[key, default: []].append((connection, .now))
        return true
      }
      if !isKept { connection.channel.close(promise: nil) }
      return value
    } catch {
      connection.channel.close(promise: nil)
      throw state.withLock { $0.isClosed } ? Self.closed : error
    }
  }

  func close() async {
    let channels = state.withLock {
      ($0.isClosed, $0.idle) = (true, [:])
      return Array($0.channels.values)
    }
    for channel in channels { channel.close(promise: nil) }
    for channel in channels { try? await channel.closeFuture.get() }
  }

  private func takeIdle(_ key: Key) -> BrokerConnection? {
    while let (connection, since) = state.withLock({ $0.idle[key]?.popLast() }) {
      let end = since + Self.maximumIdleTime
      if connection.channel.isActive, .now < min(end, connection.expiry ?? end) { return connection }
      connection.channel.close(promise: nil)
    }
    return nil
  }

  /// From here an advertised address may lead to another cluster, and any address may change hands.
  private func checkCluster(of connection: inout BrokerConnection) async throws {
    let request = MetadataRequest.with {
      $0.topics = []
      $0.createsTopics = false
    }
    guard let found = try await connection.send(request).clusterID, !found.isEmpty else { return }
    let pinned = state.withLock { state in
      state.clusterID = state.clusterID ?? found
      return state.clusterID ?? found
    }
    guard found != pinned else { return }
    throw KafkaClientError(
      isTransient: connection.broker.id != nil,
      "\(connection.broker) belongs to cluster \(found), not to cluster \(pinned), which was reached first: check where "
        + "that address leads from here, and the brokers' advertised.listeners")
  }

  private func open(_ broker: BrokerAddress) async throws -> BrokerConnection {
    let (isClosed, isProven) = state.withLock { ($0.isClosed, $0.isProven) }
    guard !isClosed else { throw Self.closed }
    try Task.checkCancellation()
    var connection = try await BrokerConnection(to: broker, settings: settings, group: group, isProven: isProven)
    let channel = connection.channel
    let id = ObjectIdentifier(channel)
    state.withLock { $0.channels[id] = channel }
    channel.closeFuture.whenComplete { [weak self] _ in self?.state.withLock { $0.channels[id] = nil } }
    do {
      guard !state.withLock({ $0.isClosed }) else { throw Self.closed }
      try await connection.greet()
      try await checkCluster(of: &connection)
      return connection
    } catch {
      channel.close(promise: nil)
      throw state.withLock { $0.isClosed } ? Self.closed : error
    }
  }
}
