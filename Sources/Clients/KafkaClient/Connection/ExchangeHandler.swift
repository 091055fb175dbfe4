import Basics
import NIOCore

/// Why a request has no answer, other than by an error of the socket or of TLS.
enum ExchangeFailure: Error {
  case closed
  case cut
  case silent(Duration)
  /// The four bytes that should be a length.
  case length(UInt32, limit: Int)
  case unasked
}

/// Sends one request at a time, and gathers its response. Any failure closes the connection.
final class ExchangeHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private struct Pending {
    let promise: EventLoopPromise<ByteBuffer>
    let limit: Int
    let timeout: Duration
    var lastHeard = NIODeadline.now()
    var length: Int?
  }

  private var pending: Pending?
  /// The bytes of the length until that is known, and then those behind it.
  private var frame = ByteBuffer()
  private var timer: LoopTimer?
  private var failure: (any Error)?

  /// - Parameters:
  ///   - request: with its length.
  ///   - limit: the most bytes of a response.
  ///   - timeout: the longest silence. It is no bound on the whole, or a large response would never get through a slow link.
  func exchange(
    _ request: ByteBuffer, on channel: any Channel, limit: Int, timeout: Duration
  ) -> EventLoopFuture<ByteBuffer> {
    if let failure { return channel.eventLoop.makeFailedFuture(failure) }
    guard channel.isActive else { return channel.eventLoop.makeFailedFuture(ExchangeFailure.closed) }
    precondition(pending == nil, "a connection was given to two calls")
    let promise = channel.eventLoop.makePromise(of: ByteBuffer.self)
    pending = Pending(promise: promise, limit: limit, timeout: timeout)
    watch(channel)
    channel.writeAndFlush(request, promise: nil)
    return promise.futureResult
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    var bytes = Self.unwrapInboundIn(data)
    guard var current = pending else { return fail(ExchangeFailure.unasked, context.channel) }
    current.lastHeard = .now()
    if current.length == nil {
      let missing = min(MemoryLayout<UInt32>.size - frame.readableBytes, bytes.readableBytes)
      frame.writeBytes(bytes.readBytes(length: missing) ?? [])
      if let length = frame.readInteger(as: UInt32.self) {
        guard length <= current.limit else {
          return fail(ExchangeFailure.length(length, limit: current.limit), context.channel)
        }
        current.length = Int(length)
        frame = context.channel.allocator.buffer(capacity: Int(length))
      }
    }
    pending = current
    guard let length = current.length else { return }
    guard frame.readableBytes + bytes.readableBytes <= length else {
      return fail(ExchangeFailure.unasked, context.channel)
    }
    frame.writeBuffer(&bytes)
    guard frame.readableBytes == length else { return }
    let response = frame
    reset()
    current.promise.succeed(response)
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) { fail(error, context.channel) }

  func channelInactive(context: ChannelHandlerContext) {
    fail(pending?.length == nil ? ExchangeFailure.closed : .cut, context.channel)
  }

  private func watch(_ channel: any Channel) {
    guard let current = pending else { return }
    let deadline = current.lastHeard + TimeAmount(current.timeout)
    guard deadline > .now() else { return fail(ExchangeFailure.silent(current.timeout), channel) }
    timer = channel.eventLoop.startTimer(at: deadline) { self.watch(channel) }
  }

  private func fail(_ error: any Error, _ channel: any Channel) {
    guard failure == nil else { return }
    failure = error
    let promise = pending?.promise
    reset()
    channel.close(promise: nil)
    promise?.fail(error)
  }

  private func reset() {
    timer?.cancel()
    (pending, frame, timer) = (nil, ByteBuffer(), nil)
  }
}
