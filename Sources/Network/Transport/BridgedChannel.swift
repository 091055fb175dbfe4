package import Certificates
import Glibc
package import NIOCore
import NIOTLS

/// A connection whose socket and TLS are on one event loop, as a channel of another. Its handlers work as they do on a socket.
///
/// It has no queue of its own for input: after each round of reads the socket waits until the pipeline asks for more. Output counts
/// against the high watermark until the socket has taken it.
package final class BridgedChannel: Channel, @unchecked Sendable {  // Only `eventLoop` touches what can change.
  /// From the socket's loop.
  fileprivate enum Event {
    case secured(CertificateIdentity?)
    case read([ByteBuffer])
    case inputClosed
    case ending(ConnectionEnding)
    case failed(any Error)
  }

  private struct Writes {
    var buffers: [ByteBuffer] = []
    var promises: [EventLoopPromise<Void>] = []
    var bytes = 0
  }

  package let eventLoop: any EventLoop
  package let localAddress: SocketAddress?
  package let remoteAddress: SocketAddress?
  /// The owner of the other side's certificate, once the handshake is through.
  package private(set) var identity: CertificateIdentity?
  package private(set) var isActive = true
  package private(set) var isWritable = true

  fileprivate let socket: any Channel
  private let socketEnd: SocketEnd
  private let closed: EventLoopPromise<Void>
  private var storedPipeline: ChannelPipeline?
  private var unflushed = Writes()
  /// Written, and not yet taken by the socket.
  private var pendingBytes = 0
  /// NIO's default.
  private var watermark = ChannelOptions.Types.WriteBufferWaterMark(low: 32 << 10, high: 64 << 10)

  /// Call it on the socket's loop, with TLS in the pipeline. What arrives before the new channel has handlers is lost.
  ///
  /// - Parameters:
  ///   - client: the address at the far end of a tunnel, which replaces the socket's.
  ///   - identify: is called on the socket's loop.
  package init(
    _ socket: any Channel, to loop: any EventLoop, from client: SocketAddress? = nil,
    identify: (() -> CertificateIdentity?)?
  ) throws {
    socketEnd = SocketEnd(identify: identify)
    try socket.pipeline.syncOperations.addHandler(socketEnd)
    (self.socket, eventLoop) = (socket, loop)
    localAddress = socket.localAddress
    remoteAddress = client ?? socket.remoteAddress
    closed = loop.makePromise()
    storedPipeline = ChannelPipeline(channel: self)
    socketEnd.channel = self
    socket.closeFuture.whenComplete { _ in loop.execute { self.end() } }
  }

  fileprivate func handle(_ event: Event) {
    guard isActive else { return }
    switch event {
    case .secured(let identity): self.identity = identity
    case .read(let buffers):
      for buffer in buffers where isActive { pipeline.fireChannelRead(buffer) }
      pipeline.fireChannelReadComplete()
      pipeline.read()
    case .inputClosed: pipeline.fireUserInboundEventTriggered(ChannelEvent.inputClosed)
    case .ending(let ending): pipeline.fireUserInboundEventTriggered(ending)
    case .failed(let error): pipeline.fireErrorCaught(error)
    }
  }

  private func end() {
    deactivate(ChannelError.ioOnClosedChannel)
    pipeline.fireChannelInactive()
    removeHandlers(pipeline: pipeline)
    closed.succeed()
  }

  private func deactivate(_ error: any Error) {
    isActive = false
    for promise in exchange(&unflushed, with: Writes()).promises { promise.fail(error) }
  }

  private func changePendingBytes(by bytes: Int) {
    pendingBytes += bytes
    guard isActive, isWritable ? pendingBytes > watermark.high : pendingBytes < watermark.low else { return }
    isWritable.toggle()
    pipeline.fireChannelWritabilityChanged()
  }

  package var allocator: ByteBufferAllocator { ByteBufferAllocator() }
  package var closeFuture: EventLoopFuture<Void> { closed.futureResult }
  package var parent: (any Channel)? { nil }
  // swift-format-ignore: NoLeadingUnderscores
  package var _channelCore: any ChannelCore { self }

  package var pipeline: ChannelPipeline {
    guard let storedPipeline else { preconditionFailure("a channel is used before it is initialized") }
    return storedPipeline
  }
}

extension Channel {
  /// Returns the bytes that the kernel has taken and the other side has not acknowledged (`SIOCOUTQ` in tcp(7)).
  package func unacknowledgedBytes() -> EventLoopFuture<Int> {
    let socket: any Channel = (self as? BridgedChannel)?.socket ?? self
    return socket.eventLoop.submit {
      var bytes: Int32 = 0
      _ = try socket.pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
        ioctl($0, UInt(TIOCOUTQ), &bytes)
      }
      return Int(bytes)
    }.hop(to: eventLoop)
  }

  /// Closes the socket in a later turn, and drops what waits for it. From any thread.
  ///
  /// With `close`, TLS would keep all that for seconds while it tries to say goodbye to a client that does not read.
  package func closeAtOnce() {
    let socket: any Channel = (self as? BridgedChannel)?.socket ?? self
    socket.eventLoop.execute {
      if socket.isActive { socket._channelCore.close0(error: ChannelError.ioOnClosedChannel, mode: .all, promise: nil) }
    }
  }
}

// MARK: - Options

extension BridgedChannel {
  private struct Options: NIOSynchronousChannelOptions {
    let channel: BridgedChannel

    /// The socket's options take effect a moment later.
    func setOption<Option: ChannelOption>(_ option: Option, value: Option.Value) {
      if let watermark = value as? ChannelOptions.Types.WriteBufferWaterMark {
        channel.watermark = watermark
      } else {
        _ = channel.socket.setOption(option, value: value)
      }
    }

    func getOption<Option: ChannelOption>(_ option: Option) throws -> Option.Value {
      // The TLS inside a tunnel asks whether the client may close one direction.
      guard channel.socket.eventLoop.inEventLoop, let options = channel.socket.syncOptions else {
        throw ChannelError.operationUnsupported
      }
      return try options.getOption(option)
    }
  }

  package var syncOptions: (any NIOSynchronousChannelOptions)? { Options(channel: self) }

  package func setOption<Option: ChannelOption>(_ option: Option, value: Option.Value) -> EventLoopFuture<Void> {
    eventLoop.submit { Options(channel: self).setOption(option, value: value) }
  }

  package func getOption<Option: ChannelOption>(_ option: Option) -> EventLoopFuture<Option.Value> {
    eventLoop.makeFailedFuture(ChannelError.operationUnsupported)
  }
}

// MARK: - What the pipeline asks for

extension BridgedChannel: ChannelCore {
  package func read0() {
    if isActive { socket.eventLoop.execute { self.socketEnd.resumeReading() } }
  }

  package func write0(_ data: NIOAny, promise: EventLoopPromise<Void>?) {
    guard isActive else { return promise?.fail(ChannelError.ioOnClosedChannel) ?? () }
    let buffer = unwrapData(data, as: ByteBuffer.self)
    unflushed.buffers.append(buffer)
    unflushed.bytes += buffer.readableBytes
    if let promise { unflushed.promises.append(promise) }
    changePendingBytes(by: buffer.readableBytes)
  }

  package func flush0() {
    guard let last = unflushed.buffers.last else { return }
    let writes = exchange(&unflushed, with: Writes())
    socket.eventLoop.execute { [socket, buffers = writes.buffers, promises = writes.promises, bytes = writes.bytes] in
      for buffer in buffers.dropLast() { socket.write(buffer, promise: nil) }
      socket.writeAndFlush(last).whenComplete { result in
        self.eventLoop.execute {
          self.changePendingBytes(by: -bytes)
          for promise in promises { promise.completeWith(result) }
        }
      }
    }
  }

  package func close0(error: any Error, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    guard mode == .all else { return promise?.fail(ChannelError.operationUnsupported) ?? () }
    closeFuture.cascade(to: promise)
    guard isActive else { return }
    deactivate(error)
    socket.close(promise: nil)
  }

  package func localAddress0() throws -> SocketAddress { try Self.known(localAddress) }
  package func remoteAddress0() throws -> SocketAddress { try Self.known(remoteAddress) }

  private static func known(_ address: SocketAddress?) throws -> SocketAddress {
    guard let address else { throw ChannelError.unknownLocalAddress }
    return address
  }

  package func register0(promise: EventLoopPromise<Void>?) { promise?.succeed() }

  package func bind0(to: SocketAddress, promise: EventLoopPromise<Void>?) {
    promise?.fail(ChannelError.operationUnsupported)
  }

  package func connect0(to: SocketAddress, promise: EventLoopPromise<Void>?) {
    promise?.fail(ChannelError.operationUnsupported)
  }

  package func triggerUserOutboundEvent0(_ event: Any, promise: EventLoopPromise<Void>?) {
    // Only a tunnel has handlers that take events, and its socket is on the same loop.
    guard socket.eventLoop === eventLoop else { return promise?.fail(ChannelError.operationUnsupported) ?? () }
    socket.pipeline.syncOperations.triggerUserOutboundEvent(event, promise: promise)
  }

  package func channelRead0(_ data: NIOAny) {}
  package func errorCaught0(error: any Error) {}
}

/// The last handler of the socket's pipeline.
private final class SocketEnd: ChannelDuplexHandler, @unchecked Sendable {  // Only the socket's loop touches its state.
  typealias InboundIn = ByteBuffer
  typealias OutboundIn = ByteBuffer

  /// nil once the socket is closed.
  var channel: BridgedChannel?
  private var identify: (() -> CertificateIdentity?)?
  private var context: ChannelHandlerContext?
  private var input: [ByteBuffer] = []
  /// The other loop has input, and has not asked for more.
  private var isPaused = false

  init(identify: (() -> CertificateIdentity?)?) { self.identify = identify }

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }

  func handlerRemoved(context: ChannelHandlerContext) { (self.context, channel, identify) = (nil, nil, nil) }

  func read(context: ChannelHandlerContext) {
    if !isPaused { context.read() }
  }

  func resumeReading() {
    isPaused = false
    context?.read()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) { input.append(unwrapInboundIn(data)) }

  func channelReadComplete(context: ChannelHandlerContext) { postInput() }

  func channelInactive(context: ChannelHandlerContext) { postInput() }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    postInput()
    post(.failed(error))
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    postInput()
    if case TLSUserEvent.handshakeCompleted = event { post(.secured(identify?())) }
    if case ChannelEvent.inputClosed = event { post(.inputClosed) }
    if let ending = event as? ConnectionEnding { post(.ending(ending)) }
  }

  private func postInput() {
    guard !input.isEmpty else { return }
    isPaused = true
    post(.read(exchange(&input, with: [])))
  }

  private func post(_ event: BridgedChannel.Event) {
    if let channel { channel.eventLoop.execute { channel.handle(event) } }
  }
}
