import Glibc
import NIOCore

/// Keeps a listener from accepting faster than other event loops count and close its connections, and from spinning when `accept`
/// fails.
///
/// NIO's `AcceptBackoffHandler` does not prevent the spin: it holds back the next `read`, but after a failed `accept` the last one is
/// still pending.
final class AcceptPacer: ChannelDuplexHandler {
  typealias InboundIn = any Channel
  typealias InboundOut = any Channel
  typealias OutboundIn = Never

  /// Another loop usually needs one turn.
  private static let settlingTime = TimeAmount.milliseconds(1)
  /// Short enough for a probe, which waits for a second.
  static let pauseAfterFailure = TimeAmount.milliseconds(100)
  /// After these errors the connection stays in the backlog, so the listener is ready again at once.
  private static let shortages = [EMFILE, ENFILE, ENOBUFS, ENOMEM]

  private let keeper: ConnectionKeeper
  private let port: ConnectionTable.Port?
  private var heldRead: Scheduled<Void>?
  private var pause: Scheduled<Void>?

  init(keeper: ConnectionKeeper, port: ConnectionTable.Port?) {
    self.keeper = keeper
    self.port = port
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    heldRead?.cancel()
    pause?.cancel()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    if let port { keeper.noteUnsettled(unwrapInboundIn(data), on: port) }
    context.fireChannelRead(data)
  }

  func read(context: ChannelHandlerContext) {
    guard heldRead == nil, pause == nil else { return }
    guard let port, !keeper.mayAccept(on: port) else { return context.read() }
    heldRead = context.eventLoop.assumeIsolated().scheduleTask(in: Self.settlingTime) {
      self.heldRead = nil
      self.read(context: context)
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard let failure = error as? IOError, Self.shortages.contains(failure.errnoCode) else {
      return context.fireErrorCaught(error)
    }
    keeper.acceptFailed(failure)
    guard pause == nil else { return }
    // Setting the option fails only on a listener that is closed. Turning it on again begins a read.
    try? context.channel.syncOptions?.setOption(.autoRead, value: false)
    pause = context.eventLoop.assumeIsolated().scheduleTask(in: Self.pauseAfterFailure) {
      self.pause = nil
      try? context.channel.syncOptions?.setOption(.autoRead, value: true)
    }
  }
}
