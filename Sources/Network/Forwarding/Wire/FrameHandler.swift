import Basics
import NIOCore
import PlantedFaults
import Transport

/// Reads and writes the frames of one connection. All frames of one turn of the event loop share a write.
final class FrameHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// This is enough for the longest names.
  private static let maximumGreetingBytes = 1 << 10
  /// Output of this size does not wait for the end of the turn, so that its buffer need not grow further.
  private static let promptWriteBytes = 256 << 10

  let channel: any Channel
  /// An error closes the connection.
  var onFrame: ((ForwardingFrame) throws -> Void)?
  /// Runs once, with the error if there was one.
  var onClose: (((any Error)?) -> Void)?
  /// Runs on a ``ConnectionEnding``.
  var onEnding: (() -> Void)?
  var assembler = FrameAssembler(maximumFrameBytes: maximumGreetingBytes)
  /// Only one end may set this, or both could wait for the other.
  var readsOnlyWhileWritable = false
  private var context: ChannelHandlerContext?
  private var output = ByteBuffer()
  /// They run when `output` has left.
  private var whenWritten: [() -> Void] = []
  private var holdsRead = false

  init(addedTo channel: any Channel) throws {
    self.channel = channel
    try channel.pipeline.syncOperations.addHandler(self)
    // The watch stays with the channel when it becomes a tunnel.
    if !PlantedNodeFault.silentConnectionKept.isPlanted { channel.closeWhenSilent(.forwarding) }
  }

  /// - Parameter onWritten: runs once the socket has taken the frame, or has closed.
  func send(_ frame: ForwardingFrame, onWritten: (() -> Void)? = nil) {
    guard let context else { return onWritten?() ?? () }
    if let onWritten { whenWritten.append(onWritten) }
    if output.readableBytes == 0 { context.eventLoop.assumeIsolated().execute { self.writeOutput() } }
    frame.write(to: &output, now: context.eventLoop.now)
    if output.readableBytes >= Self.promptWriteBytes { writeOutput() }
  }

  private func writeOutput() {
    guard output.readableBytes > 0 else { return }
    let bytes = exchange(&output, with: ByteBuffer())
    let actions = exchange(&whenWritten, with: [])
    let written = actions.isEmpty ? nil : channel.eventLoop.makePromise(of: Void.self)
    written?.futureResult.assumeIsolated().whenComplete { _ in for action in actions { action() } }
    guard let context else { return written?.fail(ChannelError.ioOnClosedChannel) ?? () }
    context.writeAndFlush(wrapOutboundOut(bytes), promise: written)
  }

  func close(_ error: (any Error)? = nil) {
    writeOutput()
    let wasOpen = context != nil
    end(error)
    if wasOpen { channel.close(promise: nil) }
  }

  /// Leaves the channel open for the bytes of a tunnel.
  func leavePipeline() {
    writeOutput()
    onClose = nil
    channel.pipeline.syncOperations.removeHandler(self, promise: nil)
  }

  private func end(_ error: (any Error)?) {
    context = nil
    onFrame = nil
    onEnding = nil
    onClose.take()?(error)
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) { end(nil) }

  func channelInactive(context: ChannelHandlerContext) { end(nil) }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { close(error) }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    if case ChannelEvent.inputClosed = event { close() }
    if event is ConnectionEnding { onEnding?() }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard onFrame != nil else { return }
    assembler.append(unwrapInboundIn(data))
    let now = context.eventLoop.now
    do {
      while let onFrame, let frame = try assembler.next() { try onFrame(ForwardingFrame(decoding: frame, now: now)) }
    } catch { close(error) }
  }

  func read(context: ChannelHandlerContext) {
    holdsRead = readsOnlyWhileWritable && !channel.isWritable
    if !holdsRead { context.read() }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if holdsRead { read(context: context) }
  }
}
