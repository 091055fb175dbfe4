import Authorization
import Basics
import Broker
import CoreMetrics
import Forwarding
import Glibc
import Gossip
import Logging
import NIOCore
import NIOPosix
import Peers
import ProgLogClient
import RPCServer
import Synchronization
import Transport

/// One port for peers and gRPC: the first bytes tell. With TLS, both are behind it, each with certificates of its own kind.
struct PortMultiplexer: Sendable {
  /// Why a connection is closed after its first bytes.
  private enum Refusal: Error, CustomStringConvertible {
    case plaintext
    case unexpectedTLS
    case unknownProtocol

    var description: String {
      switch self {
      case .plaintext: "it does not use TLS, which this node requires: give the client its certificates"
      case .unexpectedTLS:
        "it uses TLS, but this node does not: start the node with --server-tls-cert-file and the other TLS files"
      case .unknownProtocol: "it speaks neither gRPC nor the nodes' protocol"
      }
    }
  }

  /// For a curl that was given this port.
  private static let httpAnswer: ByteBuffer = {
    let text = "this port speaks gRPC; the HTTP API has its own port, 8080 unless --http-port says otherwise\n"
    return ByteBuffer(
      string:
        "HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain; charset=utf-8\r\ncontent-length: \(text.utf8.count)\r\n"
        + "connection: close\r\n\r\n\(text)")
  }()

  /// Between lines about connections that were refused.
  private static let interval = TimeAmount.seconds(10)

  private let peers: NIOLoopBound<PeerHub>
  private let forwarding: ForwardingService?
  private let keeper: ConnectionKeeper
  private let scheduler: FairScheduler?
  private let security: NodeSecurity?
  /// Where gRPC connections go on; nil: beside the peers, where they were accepted.
  private let ioLoops: (any EventLoopGroup)?
  private let firstByteTimeout: TimeAmount
  private let logger: Logger
  private let throttle = Throttle()
  private let silent = Counter(label: "proglog_port_silent_connections_total")
  private let refused = Counter(label: "proglog_port_refused_connections_total")
  private let plaintext = Counter(label: "proglog_port_plaintext_connections_total")
  private let unknown = Counter(label: "proglog_port_unknown_protocol_connections_total")

  /// - Parameter security: of the gRPC API; that of peers is the peers'.
  init(
    peers: NIOLoopBound<PeerHub>, forwarding: ForwardingService? = nil, keeper: ConnectionKeeper,
    scheduler: FairScheduler? = nil,
    security: NodeSecurity? = nil,
    ioLoops: (any EventLoopGroup)? = nil,
    firstByteTimeout: TimeAmount = .seconds(10), logger: Logger
  ) {
    self.peers = peers
    self.forwarding = forwarding
    self.keeper = keeper
    self.scheduler = scheduler
    self.security = security
    self.ioLoops = ioLoops
    self.firstByteTimeout = firstByteTimeout
    self.logger = logger
  }

  /// Takes each connection that the server accepts: for `RPCServer.start(onAccept:)`.
  @Sendable func accept(for server: RPCServer, _ channel: any Channel) throws {
    try accept(for: server, channel, keeper.accept(channel, on: .rpc))
  }

  private func accept(for server: RPCServer, _ channel: any Channel, _ lease: ConnectionLease) throws {
    do {
      if try server.beginWaiting(channel) { refused.increment() }
    } catch {
      refused.increment()
      throw error
    }
    let handler = FirstByteHandler(timeout: firstByteTimeout) { spoken in
      server.endWaiting(channel)
      try attach(channel, lease, spoken, to: server)
    } onSilence: {
      silent.increment()
    }
    if let ioLoops, channel.eventLoop === peers.eventLoop {
      handler.moveClient = { move(channel, lease, read: $0, to: ioLoops.next(), for: server) }
    }
    try channel.pipeline.syncOperations.addHandler(handler)
  }

  /// A channel cannot change its event loop, so its socket gets a second channel, which is accepted again.
  ///
  /// - Returns: false if the connection has to stay, for lack of descriptors.
  private func move(
    _ channel: any Channel, _ lease: ConnectionLease, read: ByteBuffer, to loop: any EventLoop, for server: RPCServer
  ) -> Bool {
    let socket = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
      fcntl($0, F_DUPFD_CLOEXEC, 0)
    }
    guard let socket, socket >= 0 else { return false }
    lease.detach()
    ClientBootstrap(group: loop).channelOption(.autoRead, value: false).withConnectedSocket(socket).whenComplete {
      result in
      guard case .success(let moved) = result else { return lease.release() }
      guard lease.attach(to: moved) else { return moved.close(promise: nil) }
      do {
        try accept(for: server, moved, lease)
        moved.pipeline.fireChannelRead(read)
        moved.pipeline.fireChannelReadComplete()
        try moved.syncOptions?.setOption(.autoRead, value: true)
      } catch { moved.close(promise: nil) }
    }
    return true
  }

  private func attach(
    _ channel: any Channel, _ lease: ConnectionLease, _ spoken: PortProtocol, to server: RPCServer
  ) throws {
    do {
      switch (spoken, security) {
      case (.peer, _): try peers.value.accept(channel, onGreeted: lease.release)
      case (.forwarding, _):
        guard let forwarding else { throw Refusal.unknownProtocol }
        try forwarding.accept(channel, lease)
      case (.plaintext, nil): try server.attach(to: channel, from: lease.client, admit: admission(by: lease))
      case (.tls, let security?), (.nodeCalls, let security?):
        try attach(channel, lease, security, isOfNode: spoken.isOfNode, to: server)
      case (.plaintext, .some): throw Refusal.plaintext
      case (.tls, nil), (.nodeCalls, nil): throw Refusal.unexpectedTLS
      case (.http1, _):
        channel.writeAndFlush(Self.httpAnswer, promise: nil)
        throw Refusal.unknownProtocol
      case (.unknown, _): throw Refusal.unknownProtocol
      }
      if !spoken.isOfNode { try scheduler?.scheduleReads(of: channel, for: lease) }
    } catch {
      report(error, lease.client)
      throw error
    }
  }

  private func attach(
    _ channel: any Channel, _ lease: ConnectionLease, _ security: NodeSecurity, isOfNode: Bool, to server: RPCServer
  ) throws {
    let certificate = try security.tls.secureClient(channel, lease: lease, isNode: isOfNode) {
      server.retire(channel, within: $0.timeLeft)
    }
    // TLS keeps what arrives while it verifies a certificate, and passes it on in a task of its own. That may be hundreds of calls.
    try scheduler?.scheduleReads(of: channel, for: lease, at: .last)
    try server.attach(
      to: channel, from: lease.client, identify: { certificate().flatMap(security.access.caller) },
      admit: admission(by: lease))
  }

  /// Counts a connection against the share of its first caller. Over that share its calls fail, but it stays until it is displaced:
  /// the client learns why, and does not connect again at once.
  private func admission(by lease: ConnectionLease) -> (RPCPeer) -> RPCStatus? {
    var isActive = false
    return { [hasLogins = security != nil] peer in
      guard !isActive else { return nil }
      let user = (peer.identity as? Principal)?.identity.subject.text
      // A health check needs no login, and earns no place.
      guard user != nil || !hasLogins else { return nil }
      if let refusal = lease.activate(user: user) { return RPCStatus(.unavailable, refusal.description) }
      isActive = true
      return nil
    }
  }

  private func report(_ error: any Error, _ client: SocketAddress?) {
    switch error as? Refusal {
    case .plaintext: plaintext.increment()
    case .unexpectedTLS: refused.increment()
    // Every day brings some: nodes that join, probes, scanners.
    case .unknownProtocol:
      unknown.increment()
      return logger.debug("closed a connection", metadata: metadata(error, client))
    case nil:
      refused.increment()
      return logger.debug("closed a connection", metadata: metadata(error, client))
    }
    guard let leftOut = throttle.admit() else { return }
    logger.notice(
      "refused a connection", metadata: metadata(error, client).merging(["left_out": "\(leftOut)"]) { $1 })
  }

  private func metadata(_ error: any Error, _ client: SocketAddress?) -> Logger.Metadata {
    ["peer": "\(client.map { "\($0)" } ?? "unknown")", "reason": "\(error)"]
  }

  /// A log throttle that all connections of the port share.
  private final class Throttle: Sendable {
    private let state = Mutex(LogThrottle(interval: PortMultiplexer.interval))

    func admit() -> Int? { state.withLock { $0.admit(at: .now()) } }
  }
}

/// The protocol of a connection to the shared port, detected from its first bytes.
enum PortProtocol: Hashable, Sendable {
  /// Another node.
  case peer
  /// Another node, which passes on what its clients send.
  case forwarding
  /// Another node, which calls the gRPC API with the certificates of nodes.
  case nodeCalls
  /// TLS: the type of its first record, a handshake (RFC 8446 §5.1).
  case tls
  /// gRPC without TLS: HTTP/2's preface, or as much of it as there is. HTTP/2's handler sees to the rest.
  case plaintext
  /// HTTP/1.1, as of a curl that was given this port: the name of a method.
  case http1
  /// Nothing that is spoken here. Gossip, for one: a node that joins tries it at every address that it was given.
  case unknown

  private static let tlsHandshake: UInt8 = 0x16
  /// RFC 9113, 3.4.
  private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)
  /// From GET to OPTIONS.
  private static let methodLengths = 3...7

  /// Nil when there are none.
  init?(firstBytes bytes: ByteBufferView) {
    switch bytes.first {
    case nil: return nil
    case PeerConnection.protocolByte: self = .peer
    case ForwardingServer.protocolByte: self = .forwarding
    case NodeCalls.protocolByte: self = .nodeCalls
    case Self.tlsHandshake: self = .tls
    default:
      if Self.preface.starts(with: bytes.prefix(Self.preface.count)) {
        self = .plaintext
      } else {
        self = Self.isMethod(bytes) ? .http1 : .unknown
      }
    }
  }

  /// The first byte of these only names the protocol, and is not passed on.
  var isOfNode: Bool { self == .peer || self == .forwarding || self == .nodeCalls }

  private static func isMethod(_ bytes: ByteBufferView) -> Bool {
    let word = bytes.prefix { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) }
    return methodLengths.contains(word.count) && bytes.dropFirst(word.count).first == UInt8(ascii: " ")
  }
}

/// Waits for the first bytes of a connection, has the handlers added that speak what they tell, and is gone: gRPC pays
/// one cast and nothing after it.
final class FirstByteHandler: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  private let timeout: TimeAmount
  /// Adds the handlers to the pipeline; throws to have the connection closed.
  private let onFirstByte: (PortProtocol) throws -> Void
  /// The time was over.
  private let onSilence: () -> Void
  /// Gets the first bytes of a gRPC connection; true if another channel has taken the socket over.
  var moveClient: ((ByteBuffer) -> Bool)?
  private var deadline: LoopTimer?

  init(
    timeout: TimeAmount, onFirstByte: @escaping (PortProtocol) throws -> Void, onSilence: @escaping () -> Void
  ) {
    self.timeout = timeout
    self.onFirstByte = onFirstByte
    self.onSilence = onSilence
  }

  func handlerAdded(context: ChannelHandlerContext) {
    let channel = context.channel
    deadline = context.eventLoop.startTimer(in: timeout) { [weak self] in
      self?.onSilence()
      channel.close(promise: nil)
    }
  }

  func handlerRemoved(context: ChannelHandlerContext) { deadline?.cancel() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = unwrapInboundIn(data)
    guard let spoken = PortProtocol(firstBytes: bytes.readableBytesView) else { return }
    if spoken == .tls || spoken == .plaintext, moveClient?(bytes) == true { return context.close(promise: nil) }
    if spoken.isOfNode { bytes.moveReaderIndex(forwardBy: 1) }
    let pipeline = context.pipeline.syncOperations
    do {
      try onFirstByte(spoken)
    } catch {
      return context.close(promise: nil)
    }
    // From the front, as for every read after this one. The handlers were not there when the channel became active.
    pipeline.removeHandler(context: context, promise: nil)
    pipeline.fireChannelActive()
    if bytes.readableBytes > 0 { pipeline.fireChannelRead(NIOAny(bytes)) }
  }
}
