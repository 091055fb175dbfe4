import HTTPTypes
package import HummingbirdCore
package import Logging
package import NIOCore
import NIOHTTPTypes
package import Transport

/// HTTP/1.1 within the node's budget of connections. Certificates may be replaced: each connection takes those that are there when it comes.
package struct NodeHTTPChannel: ServerChildChannel {
  package struct Value: ServerChildChannelValue {
    let http: HTTP1Channel.Value
    let lease: ConnectionLease

    package var channel: any Channel { http.channel }
  }

  /// The lease of the connection that the current task serves. Hummingbird gives a request only its channel, which forgets its
  /// handlers and its address when it closes.
  @TaskLocal static var lease: ConnectionLease?

  let responder: HTTPChannelHandler.Responder
  /// nil: plaintext.
  let tls: NodeTLS?
  let keeper: ConnectionKeeper
  let port: ConnectionTable.Port
  /// Whether clients need no certificate, because they can log in with a password.
  package var takesPasswords = false

  package init(
    responder: @escaping HTTPChannelHandler.Responder, tls: NodeTLS?, keeper: ConnectionKeeper,
    port: ConnectionTable.Port
  ) {
    self.responder = responder
    self.tls = tls
    self.keeper = keeper
    self.port = port
  }

  package func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
    let configured = channel.eventLoop.makeCompletedFuture {
      let lease = try keeper.accept(channel, on: port)
      try tls?.secureHTTPClient(channel, lease: lease, takesPasswords: takesPasswords)
      return lease
    }.flatMap { (lease: ConnectionLease) in
      HTTP1Channel(responder: responder, configuration: .node(lease, activatesAtOnce: port == .ops))
        .setup(channel: channel, logger: logger).map { Value(http: $0, lease: lease) }
    }
    // Hummingbird leaves a channel open if its setup fails.
    configured.whenFailure { _ in channel.close(promise: nil) }
    return configured
  }

  package func handle(value: Value, logger: Logger) async {
    await Self.$lease.withValue(value.lease) {
      await HTTP1Channel(responder: responder).handle(value: value.http, logger: logger)
    }
  }
}

extension HTTP1Channel.Configuration {
  /// Longer than load balancers and clients keep a connection that nobody uses, so that it is they who close it.
  private static let idleTimeout = TimeAmount.minutes(10)

  /// Every HTTP port of a node has these handlers.
  fileprivate static func node(_ lease: ConnectionLease, activatesAtOnce: Bool) -> Self {
    Self(
      additionalChannelHandlers: [
        LeaseHandler(lease, activatesAtOnce: activatesAtOnce), ContinueHandler(), ClientPaceHandler(),
        HeldBytesHandler(), DepartureHandler(), LastResponseHandler(),
      ], idleTimeout: idleTimeout)
  }
}

/// Tells a client that asked before it sends a large body (`Expect: 100-continue`, RFC 9110 §10.1.1) to go on, once the body is
/// wanted. A request that is refused before that is answered at once, and its body stays where it is.
final class ContinueHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPRequestPart
  typealias InboundOut = HTTPRequestPart
  typealias OutboundIn = HTTPResponsePart
  typealias OutboundOut = HTTPResponsePart

  /// Triggered on the channel by the handler that is about to read the body of the request that is being answered.
  struct BodyIsWanted {}

  /// Whether the request whose head came last is waiting for `100 Continue`.
  private var isAsked = false
  /// Requests that came and have no answer yet. A client may send more than one, and only the last one can be waiting.
  private var unanswered = 0

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head(let request):
      unanswered += 1
      isAsked = request.headerFields[.expect]?.lowercased() == "100-continue"
    case .body, .end: isAsked = false
    }
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    if case .end = unwrapOutboundIn(data) { unanswered -= 1 }
    context.write(data, promise: promise)
  }

  func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
    guard event is BodyIsWanted else { return context.triggerUserOutboundEvent(event, promise: promise) }
    if isAsked, unanswered == 1 {
      isAsked = false
      context.writeAndFlush(wrapOutboundOut(.head(HTTPResponse(status: .continue))), promise: nil)
    }
    promise?.succeed()
  }
}
