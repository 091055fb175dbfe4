import Basics
import NIOCore

/// Writes what one channel reads to another of the same event loop, and reads only while that is writable.
final class TunnelHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// A side that does not take its last bytes within this time is closed without them.
  private static let lingerTime = TimeAmount.seconds(5)

  private let isClient: Bool
  private var partner: TunnelHandler?
  private var context: ChannelHandlerContext?
  private var holdsRead = false

  private init(isClient: Bool) { self.isClient = isClient }

  static func join(_ client: any Channel, _ leader: any Channel) throws {
    let ofClient = TunnelHandler(isClient: true)
    let ofLeader = TunnelHandler(isClient: false)
    do {
      try client.pipeline.syncOperations.addHandler(ofClient)
      try leader.pipeline.syncOperations.addHandler(ofLeader)
    } catch {
      leader.close(promise: nil)
      throw error
    }
    ofClient.partner = ofLeader
    ofLeader.partner = ofClient
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) {
    self.context = nil
    partner.take()?.closeAfterOutput()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) { partner?.context?.write(data, promise: nil) }

  func channelReadComplete(context: ChannelHandlerContext) { partner?.context?.flush() }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

  /// A client that has sent its last request may still wait for answers. The leader only ever closes both directions.
  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case ChannelEvent.inputClosed = event else { return }
    if isClient { partner?.afterOutput { $0.close(mode: .output, promise: nil) } } else { context.close(promise: nil) }
  }

  func read(context: ChannelHandlerContext) {
    holdsRead = partner?.context?.channel.isWritable == false
    if !holdsRead { context.read() }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if let partner, partner.holdsRead, let other = partner.context { partner.read(context: other) }
  }

  private func afterOutput(_ action: @escaping (ChannelHandlerContext) -> Void) {
    context?.writeAndFlush(wrapOutboundOut(ByteBuffer())).assumeIsolated().whenComplete { _ in
      if let context = self.context { action(context) }
    }
  }

  private func closeAfterOutput() {
    guard let channel = context?.channel else { return }
    let timer = channel.eventLoop.startTimer(in: Self.lingerTime) { channel.close(promise: nil) }
    channel.closeFuture.assumeIsolated().whenComplete { _ in timer.cancel() }
    afterOutput { $0.close(promise: nil) }
  }
}
