package import Basics
import Broker
import Certificates
package import Forwarding
import Glibc
package import Logging
package import NIOCore
import NIOPosix
import ReplicaInterface
import ServiceLifecycle
package import Transport

/// The port for Kafka's clients.
package struct KafkaListener: Service {
  package struct Settings: Sendable {
    /// Where it listens.
    var host: String
    /// nil: it does not listen, though the node still keeps groups and transactions.
    var port: Int?
    /// Whether the port is the default, for which another will do.
    var isDefaultPort: Bool
    /// A second port, for clients outside the members' network.
    var externalPort: Int?
    /// Where clients reach it; nil: at `advertisedHost`, and the port that it listens on.
    var advertised: HostPort?
    var advertisedHost: String
    var rack: String?
    var shutdownTimeout: Duration
    /// Whether it also listens on `::1`, if it can. librdkafka takes any address of `localhost`, and kcat ends if that one refuses.
    var listensOnIPv6Loopback: Bool

    package init(
      host: String, port: Int? = nil, isDefaultPort: Bool, externalPort: Int? = nil, advertised: HostPort? = nil,
      advertisedHost: String, rack: String? = nil, shutdownTimeout: Duration, listensOnIPv6Loopback: Bool = false
    ) {
      self.host = host
      self.port = port
      self.isDefaultPort = isDefaultPort
      self.externalPort = externalPort
      self.advertised = advertised
      self.advertisedHost = advertisedHost
      self.rack = rack
      self.shutdownTimeout = shutdownTimeout
      self.listensOnIPv6Loopback = listensOnIPv6Loopback
    }
  }

  private static let backlog: Int32 = 1024

  package let handlers: KafkaHandlers
  let settings: Settings
  /// nil: connections have no TLS.
  let tls: NodeTLS?
  /// For sockets and TLS; nil: they are on the node's event loop.
  let ioLoops: (any EventLoopGroup)?
  let keeper: ConnectionKeeper
  let scheduler: FairScheduler
  let forwarder: NIOLoopBound<Forwarder>
  let forwardingServer: NIOLoopBound<ForwardingServer>
  let logger: Logger
  let onListening: @Sendable (HostPort) -> Void

  package init(
    handlers: KafkaHandlers, settings: Settings, tls: NodeTLS?, ioLoops: (any EventLoopGroup)?,
    keeper: ConnectionKeeper, scheduler: FairScheduler, forwarder: NIOLoopBound<Forwarder>,
    forwardingServer: NIOLoopBound<ForwardingServer>, logger: Logger,
    onListening: @escaping @Sendable (HostPort) -> Void
  ) {
    self.handlers = handlers
    self.settings = settings
    self.tls = tls
    self.ioLoops = ioLoops
    self.keeper = keeper
    self.scheduler = scheduler
    self.forwarder = forwarder
    self.forwardingServer = forwardingServer
    self.logger = logger
    self.onListening = onListening
  }

  private var eventLoop: any EventLoop { handlers.environment.eventLoop }

  package func run() async throws {
    guard let port = settings.port else { return }
    let connections = try await eventLoop.submit { [eventLoop, handlers] in
      NIOLoopBound(KafkaConnections(handlers), eventLoop: eventLoop)
    }.get()
    var listeners = [try await listenInside(on: port, connections)]
    if let port = settings.externalPort {
      listeners.append(try await listen(on: port, connections, isExternal: true))
      try await eventLoop.submit {
        forwardingServer.value.acceptTunnel = { tunnel in
          try serve(tunnel, keeper.admit(tunnel, on: .kafka), connections.value, isExternal: true)
        }
      }.get()
    }
    let bound = HostPort(host: settings.host, port: listeners[0].localAddress?.port ?? port)
    let advertised = settings.advertised ?? HostPort(host: settings.advertisedHost, port: bound.port)
    handlers.addresses.listen(at: advertised, rack: settings.rack)
    var metadata: Logger.Metadata = ["kafka_addr": "\(bound)", "advertised": "\(advertised)"]
    metadata["external_port"] = listeners.dropFirst().first?.localAddress?.port.map { "\($0)" }
    if settings.listensOnIPv6Loopback,
      let second = try? await bootstrap(connections, isExternal: false).bind(host: "::1", port: bound.port).get()
    {
      listeners.append(second)
    }
    logger.info("serving Kafka's clients", metadata: metadata)
    onListening(bound)
    try await eventLoop.submit { connections.value.startChecks() }.get()
    try? await gracefulShutdown()
    for listener in listeners { try? await listener.close() }
    try await eventLoop.submit { forwardingServer.value.acceptTunnel = nil }.get()
    try await eventLoop.flatSubmit { connections.value.drain(within: TimeAmount(settings.shutdownTimeout)) }.get()
  }

  /// Opens the internal listener. When nodes share a machine, the first gets the default port and tells clients where
  /// the others are.
  private func listenInside(on port: Int, _ connections: NIOLoopBound<KafkaConnections>) async throws -> any Channel {
    do {
      return try await listen(on: port, connections, isExternal: false)
    } catch let error as KafkaListenError where settings.isDefaultPort {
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
      return try await bootstrap(connections, isExternal: isExternal).bind(host: settings.host, port: port).get()
    } catch let error as IOError {
      throw KafkaListenError(
        address: HostPort(host: settings.host, port: port), reason: String(cString: strerror(error.errnoCode)),
        flag: isExternal ? "--kafka-external-port" : "--kafka-port")
    }
  }

  private func bootstrap(_ connections: NIOLoopBound<KafkaConnections>, isExternal: Bool) -> ServerBootstrap {
    ServerBootstrap(group: eventLoop, childGroup: ioLoops ?? eventLoop)
      .serverChannelOption(.backlog, value: Self.backlog)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture { try keeper.pace(channel, of: .kafka) }
      }
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { socket in accept(socket, connections, isExternal: isExternal) }
  }

  private func accept(
    _ socket: any Channel, _ connections: NIOLoopBound<KafkaConnections>, isExternal: Bool
  ) -> EventLoopFuture<Void> {
    do {
      let lease = try keeper.accept(socket, on: .kafka)
      guard isExternal, handlers.hasOneAddress else { return keep(socket, lease, connections, isExternal: isExternal) }
      let timeout = tls == nil && handlers.admitsAnybody ? KafkaConnection.idleTimeout : KafkaConnection.loginTimeout
      try socket.pipeline.syncOperations.addHandler(
        DeferredRouteHandler(timeout: timeout) { route(socket, lease, connections) })
      return socket.eventLoop.makeSucceededVoidFuture()
    } catch { return socket.eventLoop.makeFailedFuture(error) }
  }

  /// Gives a client of the one address to the leader. The socket is not read until this succeeds, and is closed if it fails.
  private func route(
    _ socket: any Channel, _ lease: ConnectionLease, _ connections: NIOLoopBound<KafkaConnections>
  ) -> EventLoopFuture<Void> {
    eventLoop.flatSubmit { forwarder.value.tunnel(socket, lease: lease, keeper: keeper) }
      .hop(to: socket.eventLoop).flatMap { isTunnelled in
        if isTunnelled || !socket.isActive { return socket.eventLoop.makeSucceededVoidFuture() }
        if handlers.broker.takesWrites { return keep(socket, lease, connections, isExternal: true) }
        handlers.report(
          "this node has found no leader to pass the connection on to: see 'logctl cluster status'", "no_quorum",
          lease.client)
        return socket.close()
      }
  }

  private func secure(
    _ channel: any Channel, _ lease: ConnectionLease, isExternal: Bool
  ) throws -> (() -> CertificateIdentity?)? {
    try tls?.secureKafkaClient(channel, lease: lease, takesLogins: !handlers.mechanisms.isEmpty, isExternal: isExternal)
  }

  /// Serves a channel of the node's event loop.
  private func serve(
    _ channel: any Channel, _ lease: ConnectionLease, _ connections: KafkaConnections, isExternal: Bool
  ) throws {
    let certificate = try secure(channel, lease, isExternal: isExternal)
    try connections.accept(channel, isExternal: isExternal, lease: lease, scheduler: scheduler) {
      certificate?().flatMap(handlers.broker.gate.principal)
    }
  }

  /// Serves a socket on this node.
  private func keep(
    _ socket: any Channel, _ lease: ConnectionLease, _ connections: NIOLoopBound<KafkaConnections>, isExternal: Bool
  ) -> EventLoopFuture<Void> {
    guard ioLoops != nil else {
      return eventLoop.makeCompletedFuture { try serve(socket, lease, connections.value, isExternal: isExternal) }
    }
    let gate = handlers.broker.gate
    // The socket is not read until this succeeds.
    return socket.eventLoop.makeCompletedFuture {
      try BridgedChannel(socket, to: eventLoop, identify: try secure(socket, lease, isExternal: isExternal))
    }
    .flatMap { channel in
      eventLoop.submit {
        try connections.value.accept(channel, isExternal: isExternal, lease: lease, scheduler: scheduler) {
          channel.identity.flatMap(gate.principal)
        }
      }
    }
  }
}

package struct KafkaListenError: Error, CustomStringConvertible {
  var address: HostPort
  var reason: String
  var flag: String

  package init(address: HostPort, reason: String, flag: String) {
    self.address = address
    self.reason = reason
    self.flag = flag
  }

  package var description: String {
    "cannot listen on \(address) for Kafka's clients: \(reason); choose another port with \(flag)"
  }
}
