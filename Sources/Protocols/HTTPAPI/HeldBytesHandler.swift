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
    /// The next write has so many bytes. Its task holds them for as long as earlier answers fill the connection.
    case answer(Int, countedBy: MemoryHold?)
    /// The closure runs whenever the client has made progress with a large part of the present answer.
    case watchProgress(@Sendable () -> Void)
  }

  /// An answer up to this size is counted only once it is written. The socket usually takes it at once.
  static let smallAnswerBytes = 128 << 10
  /// To take so much of a large answer is progress, as it is to take all of an ordinary one.
  private static let progressBytes = 1 << 20
  /// Well below the time after which the memory budget takes a holder for stalled.
  private static let progressInterval = TimeAmount.milliseconds(500)

  private var hold: MemoryHold?
  private var user: String?
  private var requestBytes = 0
  private var answerBytes = 0
  private var expectedBytes = 0
  private var unanswered = 0
  /// The bytes of all answers so far, and how many of them the socket had taken at the last progress.
  private var writtenBytes = 0
  private var takenBytes = 0
  private var isWatching = false
  private var onProgress: (@Sendable () -> Void)?

  private var heldBytes: Int { requestBytes + answerBytes + expectedBytes }

  func handlerRemoved(context: ChannelHandlerContext) {
    hold = nil
    onProgress = nil
  }

  func triggerUserOutboundEvent(context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?) {
    switch event as? Event {
    case nil: return context.triggerUserOutboundEvent(event, promise: promise)
    case .caller(let user, let memory):
      self.user = user
      if hold == nil { hold = memory.makeHold { [channel = context.channel] in channel.closeAtOnce() } }
    case .expanded(let bytes): requestBytes += bytes
    case .answer(let bytes, let giver):
      expectedBytes = bytes
      if let giver { hold?.note(heldBytes, for: user, from: giver) }
    case .watchProgress(let action): onProgress = action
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
        expectedBytes = 0
        onProgress = nil
        count(madeProgress: false)
      }
      return context.write(data, promise: promise)
    }
    let bytes = body.readableBytes
    answerBytes += bytes
    writtenBytes += bytes
    expectedBytes = 0
    let written = promise ?? context.eventLoop.makePromise()
    written.futureResult.assumeIsolated().whenComplete { _ in
      self.answerBytes -= bytes
      self.count(madeProgress: true)
    }
    context.write(data, promise: written)
    count(madeProgress: false)
    watchProgress(context)
  }

  /// A write completes only as a whole, and a record of many MiB takes a healthy client longer than a holder may stall.
  private func watchProgress(_ context: ChannelHandlerContext) {
    guard answerBytes > Self.smallAnswerBytes, !exchange(&isWatching, with: true) else { return }
    context.eventLoop.assumeIsolated().scheduleTask(in: Self.progressInterval) { [self] in
      isWatching = false
      guard hold != nil else { return }
      let left = (try? context.channel.syncOptions?.getOption(ChannelOptions.bufferedWritableBytes)) ?? answerBytes
      if writtenBytes - left >= takenBytes + Self.progressBytes {
        takenBytes = writtenBytes - left
        count(madeProgress: true)
        onProgress?()
      }
      watchProgress(context)
    }
  }

  private func count(madeProgress: Bool) { hold?.note(heldBytes, for: user, madeProgress: madeProgress) }
}

extension Channel {
  /// Lets the connection count an answer that is about to be written to it, in place of `hold`.
  func expectAnswer(bytes: Int, countedBy hold: MemoryHold?) {
    guard bytes > HeldBytesHandler.smallAnswerBytes else { return }
    triggerUserOutboundEvent(HeldBytesHandler.Event.answer(bytes, countedBy: hold), promise: nil)
  }
}
