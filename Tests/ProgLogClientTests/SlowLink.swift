import Glibc
import NIOCore
import NIOPosix
import Synchronization

@testable import ProgLogClient

/// A proxy before the first node of a ``FakeLog``, which then advertises it. Its buffers are small, so a sender feels its rate.
final class SlowLink: Sendable {
  private struct State {
    var bytesPerSecond = Int.max
    var budget = Int.max
    var channels: [any Channel] = []
    var port = 0
  }

  private let state = Mutex(State())

  var address: NodeAddress { NodeAddress(host: "127.0.0.1", port: self.state.withLock { $0.port }) }

  /// The rate of each connection and direction.
  func limit(bytesPerSecond: Int) { self.state.withLock { $0.bytesPerSecond = bytesPerSecond } }

  /// Carries nothing after about so many more bytes, and closes nothing.
  func stop(after bytes: Int) { self.state.withLock { $0.budget = bytes } }

  func closeConnections() {
    for channel in self.state.withLock({ $0.channels }) { channel.close(promise: nil) }
  }

  static func to<Result>(_ log: FakeLog, _ body: (SlowLink) async throws -> Result) async throws -> Result {
    let link = SlowLink()
    let target = try NodeAddress(parsing: log.state.addresses[0])
    // An odd size, so that reads seldom end where frames do.
    let reads = FixedSizeRecvByteBufferAllocator(capacity: 4_001)
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(.socketOption(.so_rcvbuf), value: 8 << 10)
      .serverChannelOption(.tcpOption(.init(rawValue: TCP_MAXSEG)), value: 1_400)
      .childChannelOption(.autoRead, value: false)
      .childChannelOption(.maxMessagesPerRead, value: 1)
      .childChannelOption(.recvAllocator, value: reads)
      .childChannelInitializer { client in
        ClientBootstrap(group: client.eventLoop)
          .channelOption(.autoRead, value: false)
          .channelOption(.maxMessagesPerRead, value: 1)
          .channelOption(.recvAllocator, value: reads)
          .channelInitializer { server in link.relay(from: server, to: client) }
          .connect(host: target.host, port: target.port)
          .flatMap { server in link.relay(from: client, to: server) }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    defer {
      listener.close(promise: nil)
      link.closeConnections()
    }
    link.state.withLock { $0.port = listener.localAddress?.port ?? 0 }
    log.update { $0.advertised[0] = link.address.description }
    return try await body(link)
  }

  private func relay(from source: any Channel, to sink: any Channel) -> EventLoopFuture<Void> {
    self.state.withLock { $0.channels.append(source) }
    return source.eventLoop.makeCompletedFuture {
      try source.pipeline.syncOperations.addHandler(Relay(link: self, sink: sink))
    }
  }

  /// Returns the time that the bytes take, or nil if nothing follows them.
  private func carry(_ bytes: Int) -> TimeAmount? {
    self.state.withLock { state in
      state.budget -= bytes
      return state.budget > 0 ? .microseconds(Int64(bytes * 1_000_000 / state.bytesPerSecond)) : nil
    }
  }

  private final class Relay: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let link: SlowLink
    private let sink: any Channel
    private var bytesRead = 0

    init(link: SlowLink, sink: any Channel) {
      self.link = link
      self.sink = sink
    }

    func channelActive(context: ChannelHandlerContext) { context.read() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let bytes = self.unwrapInboundIn(data)
      self.bytesRead += bytes.readableBytes
      self.sink.writeAndFlush(bytes, promise: nil)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
      defer { self.bytesRead = 0 }
      guard let time = self.link.carry(self.bytesRead) else { return }
      let channel = context.channel
      context.eventLoop.scheduleTask(in: time) { channel.read() }
    }

    func channelInactive(context: ChannelHandlerContext) { self.sink.close(promise: nil) }
  }
}
