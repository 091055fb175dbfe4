import NIOCore
import Transport

/// Unwraps the frames of a ``TunnelLoginWriter``, and leaves the pipeline once the leader has named the client's user.
final class TunnelLoginReader: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// This is enough for the longest name, and bounds what a tunnel holds before it counts for anybody.
  static let maximumFrameBytes = 16 << 10

  private let onLogin: (_ user: String?) throws -> Void
  private var assembler = FrameAssembler(maximumFrameBytes: maximumFrameBytes)
  private var hasFailed = false

  /// - Parameter onLogin: throws to close the tunnel.
  init(onLogin: @escaping (_ user: String?) throws -> Void) { self.onLogin = onLogin }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard !hasFailed else { return }
    assembler.append(unwrapInboundIn(data))
    do {
      while let frame = try assembler.next() {
        switch try ForwardingFrame(decoding: frame, now: context.eventLoop.now) {
        case .message(_, let bytes): context.fireChannelRead(wrapInboundOut(bytes))
        case .login(let user):
          try onLogin(user)
          let rest = assembler.takeRest()
          if rest.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(rest)) }
          return context.pipeline.syncOperations.removeHandler(self, promise: nil)
        default: throw ForwardingViolation("the leader has sent a frame out of turn")
        }
      }
    } catch {
      hasFailed = true
      // TLS would keep both sockets, and the refused client, for five seconds.
      context.channel.closeAtOnce()
    }
  }
}
