import Basics
import NIOCore

/// Routes a connection only once its client has sent something. Its PROXY header is known by then, and a TCP health check costs
/// no tunnel and no line in the log.
final class DeferredRouteHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = Never

  private enum State { case silent, routing, routed }

  private let timeout: TimeAmount
  private let route: () -> EventLoopFuture<Void>
  private var state = State.silent
  /// This holds one round of reads, because the socket is not read while the route is chosen.
  private var input: [ByteBuffer] = []
  private var isInputClosed = false
  private var timer: LoopTimer?

  /// - Parameters:
  ///   - timeout: closes a connection that has sent nothing for this long.
  ///   - route: adds the handlers that serve the connection. A failure closes it.
  init(timeout: TimeAmount, route: @escaping () -> EventLoopFuture<Void>) {
    self.timeout = timeout
    self.route = route
  }

  func handlerAdded(context: ChannelHandlerContext) {
    timer = context.eventLoop.startTimer(in: timeout) {
      context.close(promise: nil)
    }
  }

  func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

  func read(context: ChannelHandlerContext) {
    if state != .routing { context.read() }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    input.append(unwrapInboundIn(data))
    guard state == .silent else { return }
    state = .routing
    route().hop(to: context.eventLoop).assumeIsolated().whenComplete { result in
      guard case .success = result, context.channel.isActive else { return context.channel.close(promise: nil) }
      self.replay(context)
    }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
    isInputClosed = true
    if state == .silent { context.close(promise: nil) }
  }

  private func replay(_ context: ChannelHandlerContext) {
    state = .routed
    for bytes in exchange(&input, with: []) { context.fireChannelRead(wrapInboundOut(bytes)) }
    context.fireChannelReadComplete()
    if isInputClosed { context.fireUserInboundEventTriggered(ChannelEvent.inputClosed) }
    context.pipeline.syncOperations.removeHandler(self, promise: nil)
    context.channel.read()
  }
}
