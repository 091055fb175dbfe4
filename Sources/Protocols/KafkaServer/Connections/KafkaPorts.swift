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

/// Opens the ports of Kafka's listeners, and gives each connection its TLS or its way to the leader.
package struct KafkaPorts: Service {
  package struct Settings: Sendable {
    /// Where they listen.
    var host: String
    /// The host of the gRPC API, which a listener advertises unless it has another.
    var advertisedHost: String
    /// The security of a listener that does not choose its own.
    var usualSecurity: ListenerSecurity
    var rack: String?
    var shutdownTimeout: Duration
    /// Whether they also listen on `::1`, if they can. librdkafka takes any address of `localhost`, and kcat ends if that one refuses.
    var listensOnIPv6Loopback: Bool

    package init(
      host: String, advertisedHost: String, usualSecurity: ListenerSecurity, rack: String?, shutdownTimeout: Duration,
      listensOnIPv6Loopback: Bool
    ) {
      self.host = host
      self.advertisedHost = advertisedHost
      self.usualSecurity = usualSecurity
      self.rack = rack
      self.shutdownTimeout = shutdownTimeout
      self.listensOnIPv6Loopback = listensOnIPv6Loopback
    }
  }

  private typealias Connections = NIOLoopBound<KafkaConnections>

  private static let backlog: Int32 = 1024

  package let handlers: KafkaHandlers
  let settings: Settings
  /// nil: the node has no certificates, and so no listener has TLS.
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

  /// Without a listener it ends at once. The node still keeps groups and transactions.
  package func run() async throws {
    guard !handlers.listeners.isEmpty else { return advertise([:]) }
    let connections = try await eventLoop.submit { [eventLoop, handlers] in
      NIOLoopBound(KafkaConnections(handlers), eventLoop: eventLoop)
    }.get()
    var channels: [any Channel] = []
    var ports: [Int] = []
    for listener in handlers.listeners {
      let channel = try await open(listener, connections)
      let port = channel.localAddress?.port ?? listener.settings.port
      channels.append(channel)
      ports.append(port)
      if settings.listensOnIPv6Loopback,
        let second = try? await bootstrap(listener, connections).bind(host: "::1", port: port).get()
      {
        channels.append(second)
      }
    }
    try await eventLoop.submit { forwardingServer.value.findTunnelEnd = { tunnelEnd(at: $0, connections) } }.get()
    announce(ports)
    try await eventLoop.submit { connections.value.startChecks() }.get()
    try? await gracefulShutdown()
    for channel in channels { try? await channel.close() }
    try await eventLoop.submit { forwardingServer.value.findTunnelEnd = { _ in nil } }.get()
    try await eventLoop.flatSubmit { connections.value.drain(within: TimeAmount(settings.shutdownTimeout)) }.get()
  }

  /// - Parameter ports: are those that the listeners have got, in their order.
  private func announce(_ ports: [Int]) {
    let first = HostPort(host: settings.host, port: ports[0])
    var metadata: Logger.Metadata = ["kafka_addr": "\(first)"]
    var advertised: [String: HostPort] = [:]
    for (listener, port) in zip(handlers.listeners, ports) {
      metadata["\(listener.name)_port"] = "\(port)"
      switch listener.settings.addresses {
      case .own(let address?): advertised[listener.name] = address
      case .file where listener.name == KafkaListener.externalName: break
      // No client is told this address of the last two. It shows the other members that this node has the listener.
      case .own(nil), .shared, .file: advertised[listener.name] = HostPort(host: settings.advertisedHost, port: port)
      }
    }
    advertise(advertised)
    metadata["advertised"] = (handlers.listeners[0].sharedAddress ?? advertised[handlers.listeners[0].name]).map {
      "\($0)"
    }
    logger.info("serving Kafka's clients", metadata: metadata)
    onListening(first)
  }

  private func advertise(_ listeners: [String: HostPort]) {
    handlers.addresses.listen(
      at: KafkaAdvertisement(listeners: listeners, rack: settings.rack), rpcHost: settings.advertisedHost)
  }

  /// When nodes share a machine, the first gets the default port and tells clients where the others are.
  private func open(_ listener: ServedListener, _ connections: Connections) async throws -> any Channel {
    let port = listener.settings.port
    do {
      return try await bootstrap(listener, connections).bind(host: settings.host, port: port).get()
    } catch let error as IOError {
      let reason = String(cString: strerror(error.errnoCode))
      if let flag = listener.settings.portFlag {
        throw KafkaListenError(address: HostPort(host: settings.host, port: port), reason: reason, flag: flag)
      }
      logger.warning(
        "the default Kafka port is in use: listening on another one",
        metadata: ["port": "\(port)", "reason": "\(reason)", "what_to_do": "set --kafka-port"])
      return try await bootstrap(listener, connections).bind(host: settings.host, port: 0).get()
    }
  }

  private func bootstrap(_ listener: ServedListener, _ connections: Connections) -> ServerBootstrap {
    ServerBootstrap(group: eventLoop, childGroup: ioLoops ?? eventLoop)
      .serverChannelOption(.backlog, value: Self.backlog)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .serverChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture { try keeper.pace(channel, of: .kafka) }
      }
      .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
      .childChannelOption(.allowRemoteHalfClosure, value: true)
      .childChannelInitializer { socket in accept(socket, on: listener, connections) }
  }

  private func accept(
    _ socket: any Channel, on listener: ServedListener, _ connections: Connections
  ) -> EventLoopFuture<Void> {
    do {
      let lease = try keeper.accept(socket, on: .kafka)
      guard listener.sharedAddress != nil else { return keep(socket, lease, on: listener, connections) }
      let security = listener.settings.security
      let timeout =
        !security.usesTLS && security.admitsAnybody ? KafkaConnection.idleTimeout : KafkaConnection.loginTimeout
      try socket.pipeline.syncOperations.addHandler(
        DeferredRouteHandler(timeout: timeout) { route(socket, lease, on: listener, connections) })
      return socket.eventLoop.makeSucceededVoidFuture()
    } catch { return socket.eventLoop.makeFailedFuture(error) }
  }

  /// Gives a client of the one address to the leader. The socket is not read until this succeeds, and is closed if it fails.
  private func route(
    _ socket: any Channel, _ lease: ConnectionLease, on listener: ServedListener, _ connections: Connections
  ) -> EventLoopFuture<Void> {
    let target = TunnelTarget(listener: listener.name, security: listener.settings.security).text(
      usual: settings.usualSecurity)
    return eventLoop.flatSubmit { forwarder.value.tunnel(socket, to: target, lease: lease, keeper: keeper) }
      .hop(to: socket.eventLoop).flatMap { isTunnelled in
        if isTunnelled || !socket.isActive { return socket.eventLoop.makeSucceededVoidFuture() }
        if handlers.broker.takesWrites { return keep(socket, lease, on: listener, connections) }
        handlers.report(
          "this node has found no leader with the listener \(listener.name) to pass the connection on to: see "
            + "'logctl cluster status'", "no_quorum", lease.client)
        return socket.close()
      }
  }

  /// The leader's side of ``route(_:_:on:_:)``.
  private func tunnelEnd(at text: String?, _ connections: Connections) -> ForwardingServer.TunnelEnd? {
    guard let target = TunnelTarget(text, usual: settings.usualSecurity),
      let listener = handlers.listener(named: target.listener),
      let security = listener.settings.security.narrowed(by: target.security)
    else { return nil }
    return { try serve($0, keeper.admit($0, on: .kafka), on: listener, with: security, connections.value) }
  }

  private func secure(
    _ channel: any Channel, _ lease: ConnectionLease, on listener: ServedListener, with security: ListenerSecurity
  ) throws -> (() -> CertificateIdentity?)? {
    guard security.usesTLS else { return nil }
    guard let tls else { preconditionFailure("the listener \(listener.name) has TLS on a node without certificates") }
    return try tls.secureKafkaClient(channel, lease: lease, on: listener.name, as: security.caller)
  }

  /// Serves a channel of the node's event loop.
  private func serve(
    _ channel: any Channel, _ lease: ConnectionLease, on listener: ServedListener, with security: ListenerSecurity,
    _ connections: KafkaConnections
  ) throws {
    let certificate = try secure(channel, lease, on: listener, with: security)
    try connections.accept(channel, on: listener, with: security, lease: lease, scheduler: scheduler) {
      certificate?().flatMap(handlers.broker.gate.principal)
    }
  }

  /// Serves a socket on this node.
  private func keep(
    _ socket: any Channel, _ lease: ConnectionLease, on listener: ServedListener, _ connections: Connections
  ) -> EventLoopFuture<Void> {
    let security = listener.settings.security
    guard ioLoops != nil else {
      return eventLoop.makeCompletedFuture { try serve(socket, lease, on: listener, with: security, connections.value) }
    }
    let gate = handlers.broker.gate
    // The socket is not read until this succeeds.
    return socket.eventLoop.makeCompletedFuture {
      try BridgedChannel(socket, to: eventLoop, identify: try secure(socket, lease, on: listener, with: security))
    }
    .flatMap { channel in
      eventLoop.submit {
        try connections.value.accept(channel, on: listener, lease: lease, scheduler: scheduler) {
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
