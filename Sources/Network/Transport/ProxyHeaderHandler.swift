import Basics
import NIOCore

/// Takes a ``ProxyHeader`` off the start of a connection, gives its address to the lease, and leaves the pipeline.
final class ProxyHeaderHandler: ChannelInboundHandler, RemovableChannelHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// A header that has begun must end within this time. The specification asks for at least 3 seconds, for a retransmission.
  static let timeout = TimeAmount.seconds(5)

  private enum State { case reading, passing, refused }

  private let policy: ProxyProtocol
  private let lease: ConnectionLease
  private var state = State.reading
  private var held: ByteBuffer?
  private var timer: LoopTimer?

  init(_ policy: ProxyProtocol, lease: ConnectionLease) {
    self.policy = policy
    self.lease = lease
  }

  func handlerRemoved(context: ChannelHandlerContext) { timer.take()?.cancel() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch state {
    case .reading:
      held.setOrWriteImmutableBuffer(unwrapInboundIn(data))
      if let input = held.take() { examine(input, context) }
    case .passing: context.fireChannelRead(data)
    case .refused: break
    }
  }

  private func examine(_ input: ByteBuffer, _ context: ChannelHandlerContext) {
    switch (ProxyHeader(parsing: input), isListed: policy.lists(lease.client)) {
    case (.absent, false), (.incomplete, false): pass(input, context)
    case (_, false): refuse(.unlisted, "its sender is not listed", context)
    case (.invalid(let reason), true): refuse(.invalid, reason, context)
    case (.absent, true):
      policy.reportAbsence(on: lease.port, of: lease.client)
      pass(input, context)
    case (.incomplete, true):
      held = input
      guard timer == nil else { return }
      timer = context.eventLoop.startTimer(in: Self.timeout) {
        self.refuse(.invalid, "it did not end in time", context)
      }
    case (.complete(let client, let bytes), true):
      policy.count(.accepted)
      if let client { lease.attribute(to: client) }
      var rest = input
      rest.moveReaderIndex(forwardBy: bytes)
      pass(rest.slice(), context)
    }
  }

  private func pass(_ input: ByteBuffer, _ context: ChannelHandlerContext) {
    state = .passing
    if input.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(input)) }
    context.pipeline.syncOperations.removeHandler(self, promise: nil)
  }

  private func refuse(_ outcome: ProxyProtocol.Outcome, _ reason: String, _ context: ChannelHandlerContext) {
    state = .refused
    policy.reportRefusal(outcome, of: lease.client, because: reason)
    context.close(promise: nil)
  }
}
