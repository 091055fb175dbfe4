import NIOCore

/// Tells a waiting request that its client has left. Hummingbird does not cancel the request's task, and keeps a connection open that
/// the client has closed, because it may have closed only its own direction.
final class DepartureHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = NIOAny
  typealias OutboundIn = NIOAny

  /// Triggered on the channel by the handler of a request. It replaces that of the request before.
  struct Watch {
    let onDeparture: @Sendable () -> Void
  }

  private var watch: Watch?
  private var hasLeft = false

  func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
    guard let watch = event as? Watch else { return context.triggerUserOutboundEvent(event, promise: promise) }
    if hasLeft { watch.onDeparture() } else { self.watch = watch }
    promise?.succeed()
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case ChannelEvent.inputClosed = event { noteDeparture() }
    context.fireUserInboundEventTriggered(event)
  }

  func channelInactive(context: ChannelHandlerContext) {
    noteDeparture()
    context.fireChannelInactive()
  }

  private func noteDeparture() {
    hasLeft = true
    watch.take()?.onDeparture()
  }
}

extension Channel {
  /// Runs `action` on the channel's event loop when the client leaves, or has left.
  func whenClientLeaves(_ action: @escaping @Sendable () -> Void) {
    // A closed channel has no handlers, and fails the event.
    triggerUserOutboundEvent(DepartureHandler.Watch(onDeparture: action)).whenFailure { _ in action() }
  }
}
