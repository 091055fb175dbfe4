import Basics
import HTTPTypes
import NIOCore
import NIOHTTPTypes

/// Closes the connection of a client that does not send what it has begun, or does not take what it is answered: `ClientPace` decides.
final class ClientPaceHandler: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPRequestPart
  typealias InboundOut = HTTPRequestPart
  typealias OutboundIn = HTTPResponsePart
  typealias OutboundOut = HTTPResponsePart

  private let interval: TimeAmount
  private var pace = ClientPace()
  private var timer: LoopTimer?
  private var requests = 0
  /// The bytes received so far of the current request body, or nil if no body is arriving.
  private var received: Int?
  /// Whether the answer that is being written has no length, and so perhaps no end.
  private var isStreaming = false
  /// Answers and parts of streams that were written and are not in the socket, and those that are.
  private var (untaken, taken) = (0, 0)

  /// - Parameter interval: a client that does nothing is closed after one to two of these.
  init(interval: TimeAmount = .seconds(30)) { self.interval = interval }

  func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

  func channelInactive(context: ChannelHandlerContext) {
    timer?.cancel()
    context.fireChannelInactive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    switch unwrapInboundIn(data) {
    case .head:
      requests += 1
      received = 0
      lookLater(context)
    case .body(let bytes): received = received.map { $0 + bytes.readableBytes }
    case .end: received = nil
    }
    context.fireChannelRead(data)
  }

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    switch unwrapOutboundIn(data) {
    case .head(let head):
      isStreaming = head.headerFields[.contentLength] == nil
      return context.write(data, promise: promise)
    case .body where !isStreaming: return context.write(data, promise: promise)
    case .body, .end: break
    }
    untaken += 1
    lookLater(context)
    let written = promise ?? context.eventLoop.makePromise()
    written.futureResult.assumeIsolated().whenComplete { _ in
      self.untaken -= 1
      self.taken += 1
    }
    context.write(data, promise: written)
  }

  private func lookLater(_ context: ChannelHandlerContext) {
    guard timer == nil else { return }
    timer = context.eventLoop.startTimer(in: interval) {
      self.timer = nil
      let turn = self.turn(context)
      if self.pace.isTooSlow(turn) { return context.close(promise: nil) }
      if turn != .server { self.lookLater(context) }
    }
  }

  private func turn(_ context: ChannelHandlerContext) -> ClientPace.Turn {
    if untaken > 0 {
      // Without an answer to that it is as if nothing moved.
      let left = try? context.channel.syncOptions?.getOption(ChannelOptions.bufferedWritableBytes)
      return .taking(write: taken, bytesLeft: left ?? 0)
    }
    return received.map { .sending(request: requests, bytes: $0) } ?? .server
  }
}

/// Whether the client of an HTTP connection keeps going when it is its turn. A value: it is told now and then how things stand.
struct ClientPace {
  enum Turn: Equatable {
    /// Nobody waits for the client.
    case server
    /// The body of a request is on its way, so many bytes of it have come.
    case sending(request: Int, bytes: Int)
    /// An answer or a part of a stream is written, and so many bytes have not been taken.
    case taking(write: Int, bytesLeft: Int)
  }

  /// The fewest bytes that a client must send or read between two checks. No usable network is this slow.
  static let minimumBytes = 16 << 10

  private var last = Turn.server

  /// Whether the client has had its turn since the last look, and did next to nothing with it.
  mutating func isTooSlow(_ turn: Turn) -> Bool {
    defer { last = turn }
    switch (last, turn) {
    case (.sending(let before, let then), .sending(let request, let bytes)):
      return request == before && bytes - then < Self.minimumBytes
    case (.taking(let before, let then), .taking(let write, let bytesLeft)):
      return write == before && then - bytesLeft < Self.minimumBytes
    default: return false
    }
  }
}
