import Broker
import NIOCore
import NIOHTTPTypes
import Transport

/// Counts what a connection has in memory against its user's share: the body of a request until it is answered, and answers until the
/// socket has taken them. The connection is closed when the budget ends it.
final class HeldBytesHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPRequestPart
  typealias InboundOut = HTTPRequestPart
  typealias OutboundIn = HTTPResponsePart
  typealias OutboundOut = HTTPResponsePart

  /// Triggered on the channel by the handler of a request.
  enum Event {
    case caller(user: String?, ClientMemory)
    /// The body was decompressed to so many bytes.
    case expanded(Int)
  }

  private var hold: MemoryHold?
  private var user: String?
  private var requestBytes = 0
  private var answerBytes = 0
  private var unanswered = 0

  func handlerRemoved(context: ChannelHandlerContext) { hold = nil }

  func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
    switch event as? Event {
    case nil: return context.triggerUserOutboundEvent(event, promise: promise)
    case .caller(let user, let memory):
      self.user = user
      if hold == nil { hold = memory.makeHold { [channel = context.channel] in channel.closeAtOnce() } }
    case .expanded(let bytes): requestBytes += bytes
    }
    count(madeProgress: false)
    promise?.succeed()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head: unanswered += 1
    // The rest of a request that was refused is dropped as it comes.
    case .body where unanswered == 0: break
    case .body(let bytes):
      requestBytes += bytes.readableBytes
      count(madeProgress: false)
    case .end: count(madeProgress: true)
    }
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard case .body(let body) = unwrapOutboundIn(data) else {
      if case .end = unwrapOutboundIn(data) {
        unanswered -= 1
        requestBytes = 0
        count(madeProgress: false)
      }
      return context.write(data, promise: promise)
    }
    let bytes = body.readableBytes
    answerBytes += bytes
    let written = promise ?? context.eventLoop.makePromise()
    written.futureResult.assumeIsolated().whenComplete { _ in
      self.answerBytes -= bytes
      self.count(madeProgress: true)
    }
    context.write(data, promise: written)
    count(madeProgress: false)
  }

  private func count(madeProgress: Bool) {
    hold?.note(requestBytes + answerBytes, for: user, madeProgress: madeProgress)
  }
}
