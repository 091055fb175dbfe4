import Basics
import CoreMetrics
import Glibc
import Logging
import NIOCore
import NIOPosix
import ServiceLifecycle

/// The port for Kafka's clients.
struct KafkaListener: Service {
  /// An idle one takes about 4 KiB.
  private static let maximumConnections = 16_384
  /// One timer serves all connections: NIO looks through all timers to cancel one, which every Fetch does.
  private static let sweepInterval = TimeAmount.seconds(5)
  private static let backlog: Int32 = 1024

  let handlers: KafkaHandlers
  let settings: KafkaSettings
  /// Where it listens, and where clients reach this node unless something else is said.
  let host: String
  /// nil: nobody listens, though the handlers still keep groups and transactions.
  let port: Int?
  let advertisedHost: String
  let security: NodeSecurity?
  let eventLoop: any EventLoop
  let shutdownTimeout: Duration
  let logger: Logger
  let onListening: @Sendable (HostPort) -> Void

  func run() async throws {
    guard let port else { return }
    let connections = try await eventLoop.submit { [eventLoop, handlers] in
      NIOLoopBound(KafkaConnections(handlers), eventLoop: eventLoop)
    }.get()
    var listeners = [try await listenInside(on: port, connections)]
    if let port = settings.externalPort {
      listeners.append(try await listen(on: port, connections, isExternal: true))
    }
    let bound = HostPort(host: host, port: listeners[0].localAddress?.port ?? port)
    let advertised = settings.advertised ?? HostPort(host: advertisedHost, port: bound.port)
    handlers.addresses.listen(at: advertised, rack: settings.rack)
    var metadata: Logger.Metadata = ["kafka_addr": "\(bound)", "advertised": "\(advertised)"]
    metadata["external_port"] = listeners.dropFirst().first?.localAddress?.port.map { "\($0)" }
    logger.info("serving Kafka's clients", metadata: metadata)
    onListening(bound)
    let sweep = eventLoop.scheduleRepeatedTask(initialDelay: Self.sweepInterval, delay: Self.sweepInterval) { _ in
      connections.value.closeOverdue(at: .now())
    }
    let interval = try await eventLoop.submit { [handlers] in handlers.leaderWatch.value.checkInterval }.get()
    let watch = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { [handlers] _ in
      if handlers.leaderWatch.value.check(hasClients: !connections.value.isEmpty) { connections.value.sendAway() }
    }
    // Only after the drain, which waits for requests that are held during an election.
    defer { watch.cancel() }
    try? await gracefulShutdown()
    sweep.cancel()
    for listener in listeners { try? await listener.close() }
    try await eventLoop.flatSubmit { [eventLoop, shutdownTimeout] in
      connections.value.drain(within: TimeAmount(shutdownTimeout), eventLoop)
    }.get()
  }

  /// Of several nodes on one machine the first gets the usual port, and tells clients where the others are.
  private func listenInside(on port: Int, _ connections: NIOLoopBound<KafkaConnections>) async throws -> any Channel {
    do {
      return try await listen(on: port, connections, isExternal: false)
    } catch let error as KafkaListenError where settings.port == nil {
      logger.warning(
        "the default Kafka port is in use: listening on another one",
        metadata: ["port": "\(port)", "reason": "\(error.reason)", "what_to_do": "set --kafka-port"])
      return try await listen(on: 0, connections, isExternal: false)
    }
  }

  private func listen(
    on port: Int, _ connections: NIOLoopBound<KafkaConnections>, isExternal: Bool
  ) async throws -> any Channel {
    do {
      return try await bootstrap(connections, isExternal: isExternal).bind(host: host, port: port).get()
    } catch let error as IOError {
      throw KafkaListenError(
        address: HostPort(host: host, port: port), reason: String(cString: strerror(error.errnoCode)),
        setting: isExternal ? .kafkaExternalPort : .kafkaPort)
    }
  }

  private func bootstrap(_ connections: NIOLoopBound<KafkaConnections>, isExternal: Bool) -> ServerBootstrap {
    ServerBootstrap(group: eventLoop)
      .serverChannelOption(.backlog, value: Self.backlog)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          // Running out of descriptors must not spin on accept.
          try channel.pipeline.syncOperations.addHandler(AcceptBackoffHandler())
        }
      }
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { [handlers, security] channel in
        channel.eventLoop.makeCompletedFuture {
          guard connections.value.count < Self.maximumConnections else {
            handlers.report("\(Self.maximumConnections) are open already", "too_many", channel.remoteAddress)
            throw ChannelError.eof
          }
          let certificate = try security?.tls.secureKafkaClient(
            channel, hasPasswords: handlers.users != nil, isExternal: isExternal)
          let connection = connections.value.add(channel, isExternal: isExternal) {
            certificate?().flatMap { security?.access.caller($0) }
          }
          try channel.pipeline.syncOperations.addHandler(connection)
        }
      }
  }
}

/// Those that are open.
final class KafkaConnections {
  /// All connections together may hold so many requests of the largest size: 256 MiB unless batches may be very large.
  private static let largestRequests = 16

  private let handlers: KafkaHandlers
  private var open: [Int: (connection: KafkaConnection, channel: any Channel)] = [:] {
    didSet { handlers.metrics.connections.record(open.count) }
  }
  private var lastNumber = 0
  private var budget: ConnectionBudget
  /// Succeeds when none is left.
  private var drained: EventLoopPromise<Void>?

  init(_ handlers: KafkaHandlers) {
    self.handlers = handlers
    budget = ConnectionBudget(maximumBytes: Self.largestRequests * handlers.maximumRequestBytes)
  }

  var count: Int { open.count }

  func add(_ channel: any Channel, isExternal: Bool, identify: @escaping () -> Principal?) -> KafkaConnection {
    lastNumber += 1
    let number = lastNumber
    let session = KafkaSession(number: number, isExternal: isExternal, identify: identify)
    let connection = KafkaConnection(handlers: handlers, session: session) { bytes, madeProgress in
      for stalled in self.budget.note(number, holds: bytes, madeProgress: madeProgress) {
        self.open[stalled]?.connection.refuse(
          "connections hold too much memory, and this one has stalled for longest", "memory")
      }
    }
    open[number] = (connection, channel)
    channel.closeFuture.assumeIsolated().whenComplete { _ in
      self.open[number] = nil
      if self.open.isEmpty { self.drained?.succeed() }
    }
    return connection
  }

  func closeOverdue(at now: NIODeadline) { for (connection, _) in open.values { connection.closeIfOverdue(at: now) } }

  var isEmpty: Bool { open.isEmpty }

  /// Also the clients that are idle or wait for records, which would not ask in time. Requests that wait for a quorum get no answer.
  func sendAway() {
    for (_, channel) in open.values {
      handlers.reportSendingAway(channel.remoteAddress)
      channel.close(promise: nil)
    }
  }

  /// Succeeds when all requests that had begun are answered, or the time is over, and no connection is left.
  func drain(within time: TimeAmount, _ eventLoop: any EventLoop) -> EventLoopFuture<Void> {
    let promise = eventLoop.makePromise(of: Void.self)
    drained = promise
    guard !open.isEmpty else {
      promise.succeed()
      return promise.futureResult
    }
    for (connection, _) in open.values { connection.drain() }
    let timer = eventLoop.assumeIsolated().scheduleTask(in: time) {
      for (_, channel) in self.open.values { channel.close(promise: nil) }
    }
    promise.futureResult.assumeIsolated().whenComplete { _ in timer.cancel() }
    return promise.futureResult
  }
}

struct KafkaListenError: Error, CustomStringConvertible {
  var address: HostPort
  var reason: String
  var setting: SettingKey

  var description: String {
    "cannot listen on \(address) for Kafka's clients: \(reason); choose another port with --\(setting.rawValue)"
  }
}
