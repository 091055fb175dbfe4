package import NIOCore

extension FairScheduler {
  /// Makes the input of a client's connection wait for this scheduler. It does nothing for a channel of another event loop.
  ///
  /// - Parameter position: in the first, the TLS handshake waits too.
  package func scheduleReads(
    of channel: any Channel, for lease: ConnectionLease,
    at position: ChannelPipeline.SynchronousOperations.Position = .first
  ) throws {
    guard channel.eventLoop === eventLoop else { return }
    try channel.pipeline.syncOperations.addHandler(ScheduledReadHandler(self) { lease.owner }, position: position)
  }
}

/// Holds one round of reads while the event loop has no time for clients, and lets the socket keep the rest.
final class ScheduledReadHandler: ChannelDuplexHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = Never

  /// So many bytes are still read when the connection has closed, because a TLS alert says why the client has left.
  private static let lastWordsBytes = 1 << 10

  private let scheduler: FairScheduler
  private let party: () -> FairScheduler.Party
  private var context: ChannelHandlerContext?
  private var input = CircularBuffer<ByteBuffer>()
  /// Whether a step is scheduled or runs.
  private var isWaiting = false
  private var hasHeldRead = false
  private var hasHeldEnd = false
  private var owesReadComplete = false

  init(_ scheduler: FairScheduler, party: @escaping () -> FairScheduler.Party) {
    self.scheduler = scheduler
    self.party = party
  }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) { end() }

  func channelInactive(context: ChannelHandlerContext) {
    if input.count == 1, input.first?.readableBytes ?? 0 <= Self.lastWordsBytes, let bytes = takeInput() {
      context.fireChannelRead(wrapInboundOut(bytes))
      context.fireChannelReadComplete()
    }
    end()
    context.fireChannelInactive()
  }

  /// No request of a closed connection can be answered. One that needs no answer comes before a half close, which waits its turn.
  private func end() {
    while takeInput() != nil {}
    context = nil
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard isWaiting || !scheduler.hasTime else {
      owesReadComplete = true
      return context.fireChannelRead(data)
    }
    let bytes = unwrapInboundIn(data)
    input.append(bytes)
    scheduler.waitingBytes += bytes.readableBytes
    if !exchange(&isWaiting, with: true) { scheduler.schedule(for: party(), step) }
    guard scheduler.waitingBytes > scheduler.maximumWaitingBytes else { return }
    owesReadComplete = true
    while let bytes = takeInput() { context.fireChannelRead(wrapInboundOut(bytes)) }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    if exchange(&owesReadComplete, with: false) || !isWaiting { context.fireChannelReadComplete() }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard isWaiting, case ChannelEvent.inputClosed = event else { return context.fireUserInboundEventTriggered(event) }
    hasHeldEnd = true
  }

  func read(context: ChannelHandlerContext) {
    if isWaiting { hasHeldRead = true } else { context.read() }
  }

  private func takeInput() -> ByteBuffer? {
    guard let bytes = input.popFirst() else { return nil }
    scheduler.waitingBytes -= bytes.readableBytes
    return bytes
  }

  private func step() {
    if let bytes = takeInput() {
      context?.fireChannelRead(wrapInboundOut(bytes))
      context?.fireChannelReadComplete()
    }
    guard input.isEmpty else { return scheduler.schedule(for: party(), step) }
    isWaiting = false
    if exchange(&hasHeldEnd, with: false) { context?.fireUserInboundEventTriggered(ChannelEvent.inputClosed) }
    // Through the whole pipeline, because a handler may have stopped reading since it let that read pass.
    if exchange(&hasHeldRead, with: false) { context?.channel.read() }
  }
}
