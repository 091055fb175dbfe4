import Logging
import NIOCore
import NIOEmbedded
import NIOHPACK
import Synchronization

@testable import RPCServer

/// A connection to a server with two methods: one answers at once, the other leaves it to the test.
final class EmbeddedConnection {
  let eventLoop = EmbeddedEventLoop()
  let handler: RPCConnectionHandler
  var waiting: [RPCCall] { calls.withLock { $0.map(\.value) } }
  private let calls: Calls
  private let channel: EmbeddedChannel
  private let server: RPCServer
  private var decoder = HPACKDecoder(allocator: ByteBufferAllocator())

  final class Calls: Sendable {
    private let calls = Mutex<[NIOLoopBound<RPCCall>]>([])
    func withLock<Value>(_ body: (inout [NIOLoopBound<RPCCall>]) -> Value) -> Value { calls.withLock { body(&$0) } }
  }

  init(_ configuration: RPCServer.Configuration = .defaults) throws {
    let calls = Calls()
    let eventLoop = eventLoop
    self.calls = calls
    server = RPCServer(
      configuration: configuration,
      router: RPCRouter([
        .unary("/t/Echo") { request, call in call.respond(request) },
        .unary("/t/Wait") { _, call in
          calls.withLock { $0.append(NIOLoopBound(call, eventLoop: eventLoop)) }
        },
      ]), eventLoopGroup: eventLoop, logger: Logger(label: "test"))
    channel = EmbeddedChannel(loop: eventLoop)
    try server.attach(to: channel)
    handler = try channel.pipeline.syncOperations.handler(type: RPCConnectionHandler.self)
    try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
    beginRead(RawConnection.preface)
    endRead()
    _ = try writes()
  }

  func beginRead(_ bytes: ByteBuffer) { channel.pipeline.fireChannelRead(bytes) }

  func endRead() {
    channel.pipeline.fireChannelReadComplete()
    eventLoop.run()
  }

  /// Returns the buffers flushed to the socket since the last call.
  func writes() throws -> [ByteBuffer] {
    var writes: [ByteBuffer] = []
    while let data = try channel.readOutbound(as: IOData.self) {
      if case .byteBuffer(let bytes) = data { writes.append(bytes) }
    }
    return writes
  }

  /// Returns the statuses of the trailers in `writes`, in order.
  func statuses(_ writes: [ByteBuffer]) throws -> [String] {
    let received = Received()
    for bytes in writes { received.append(bytes) }
    var statuses: [String] = []
    for frame in received.frames where frame.kind == .headers {
      var block = frame.payload
      statuses += try decoder.decodeHeaders(from: &block)["grpc-status"]
    }
    return statuses
  }

  func close() throws {
    calls.withLock { $0 = [] }
    _ = try channel.finish(acceptAlreadyClosed: true)
  }
}
