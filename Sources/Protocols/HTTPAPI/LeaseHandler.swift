import HTTPTypes
import NIOCore
import NIOHTTPTypes
import Transport

/// Holds the lease of an HTTP connection, and lets it rest between requests. Clients expect that a server closes an idle connection, and
/// behind a proxy the next request may be another user's.
final class LeaseHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPRequestPart
  typealias InboundOut = HTTPRequestPart
  typealias OutboundIn = HTTPResponsePart
  typealias OutboundOut = HTTPResponsePart

  private let lease: ConnectionLease
  /// Whether a request makes the connection active before anybody knows its caller.
  private let activatesAtOnce: Bool
  /// Requests whose answers the socket has not taken in full.
  private var unanswered = 0

  init(_ lease: ConnectionLease, activatesAtOnce: Bool) {
    self.lease = lease
    self.activatesAtOnce = activatesAtOnce
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if case .head = unwrapInboundIn(data) {
      unanswered += 1
      // A probe is answered even if it is over its share. It can only be displaced meanwhile.
      if activatesAtOnce { _ = lease.activate(user: nil) }
    }
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard case .end = unwrapOutboundIn(data) else { return context.write(data, promise: promise) }
    let written = promise ?? context.eventLoop.makePromise()
    written.futureResult.assumeIsolated().whenComplete { _ in
      self.unanswered -= 1
      if self.unanswered == 0 { self.lease.rest() }
    }
    context.write(data, promise: written)
  }
}
