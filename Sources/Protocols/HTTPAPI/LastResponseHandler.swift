import HTTPTypes
import NIOCore
import NIOHTTPTypes
import Transport

/// Asks the client of a connection that is about to end to send its next request on a new one (RFC 9112 §9.6).
final class LastResponseHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny
  typealias OutboundIn = HTTPResponsePart
  typealias OutboundOut = HTTPResponsePart

  private var isEnding = false

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if event is ConnectionEnding { isEnding = true }
    context.fireUserInboundEventTriggered(event)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard isEnding, case .head(var head) = unwrapOutboundIn(data) else { return context.write(data, promise: promise) }
    head.headerFields[.connection] = "close"
    context.write(wrapOutboundOut(.head(head)), promise: promise)
  }
}
