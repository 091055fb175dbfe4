import NIOCore

/// A Kafka connection sends this event towards its socket once it knows its caller, before it confirms a login.
package struct ClientLogin: Sendable {
  let user: String?

  /// - Parameter user: nil on a node without logins.
  package init(user: String?) { self.user = user }
}

/// Tells the relaying member whose tunnel this is. Until then it puts the client's bytes into frames, so that the member can tell
/// the two apart. It then leaves the pipeline, and records pass without frames.
final class TunnelLoginWriter: ChannelOutboundHandler, RemovableChannelHandler {
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// Half of the member's limit leaves room for the head of a frame.
  private static let chunkBytes = TunnelLoginReader.maximumFrameBytes / 2

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    var rest = unwrapOutboundIn(data)
    var frames = ByteBuffer()
    while rest.readableBytes > 0, let chunk = rest.readSlice(length: min(rest.readableBytes, Self.chunkBytes)) {
      ForwardingFrame.message(0, chunk).write(to: &frames, now: context.eventLoop.now)
    }
    context.write(wrapOutboundOut(frames), promise: promise)
  }

  func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
    guard let login = event as? ClientLogin else { return context.triggerUserOutboundEvent(event, promise: promise) }
    var frame = ByteBuffer()
    ForwardingFrame.login(user: login.user).write(to: &frame, now: context.eventLoop.now)
    context.write(wrapOutboundOut(frame), promise: promise)
    context.pipeline.syncOperations.removeHandler(self, promise: nil)
    context.channel.flush()
  }
}
