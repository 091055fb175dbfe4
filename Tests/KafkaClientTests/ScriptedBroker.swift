import KafkaClient
import KafkaProtocol
import NIOCore
import NIOPosix
import NIOSSL
import Synchronization

/// A broker on loopback that answers as a test says, or else as a cluster of one without topics.
final class ScriptedBroker: Sendable {
  enum Reply: Sendable {
    case bytes([ByteBuffer])
    case bytesAndClose([UInt8])
  }

  /// nil: the usual answer.
  typealias Script = @Sendable (KafkaAPI, RequestHeader, _ body: ByteBuffer, _ connection: Int) throws -> Reply?

  let connections = Atomic(0)
  let requests = Atomic(0)

  static func with(
    properties: String = "", tls: NIOSSLContext? = nil, _ script: @escaping Script,
    test: (KafkaSource, ScriptedBroker) async throws -> Void
  ) async throws {
    let broker = ScriptedBroker()
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).childChannelInitializer {
      channel in
      channel.eventLoop.makeCompletedFuture {
        let number = broker.connections.add(1, ordering: .relaxed).newValue
        if let tls { try channel.pipeline.syncOperations.addHandler(NIOSSLServerHandler(context: tls)) }
        try channel.pipeline.syncOperations.addHandler(Handler(broker: broker, number: number, script: script))
      }
    }.bind(host: "127.0.0.1", port: 0).get()
    defer { listener.close(promise: nil) }
    let source = KafkaSource(
      settings: try settings(properties, bootstrap: "127.0.0.1:\(listener.localAddress?.port ?? 0)"))
    try await test(source, broker)
    await source.close()
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let broker: ScriptedBroker
    private let number: Int
    private let script: Script
    private var received = ByteBuffer()

    init(broker: ScriptedBroker, number: Int, script: @escaping Script) {
      (self.broker, self.number, self.script) = (broker, number, script)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      let channel = context.channel
      received.writeImmutableBuffer(Self.unwrapInboundIn(data))
      guard var body = received.readLengthPrefixedSlice(as: Int32.self) else { return }
      guard let header = try? RequestHeader(decoding: &body), let api = KafkaAPI(rawValue: header.api),
        let reply = try? script(api, header, body, number) ?? usual(api, header, port: channel.localAddress?.port ?? 0)
      else { return channel.close(promise: nil) }
      broker.requests.add(1, ordering: .relaxed)
      switch reply {
      case .bytes(let parts): channel.writeAndFlush(parts.joined(), promise: nil)
      case .bytesAndClose(let bytes):
        channel.writeAndFlush(ByteBuffer(bytes: bytes)).whenComplete { _ in channel.close(promise: nil) }
      }
    }

    private func usual(_ api: KafkaAPI, _ header: RequestHeader, port: Int) -> Reply? {
      switch api {
      case .apiVersions: .bytes(ApiVersionsRequest.encode(.all, to: header))
      case .saslHandshake: .bytes(SaslHandshakeRequest.encode(.init(), to: header))
      case .metadata:
        .bytes(
          MetadataRequest.encode(
            .with { $0.brokers = [.init(id: 1, host: "127.0.0.1", port: Int32(port))] }, to: header))
      default: nil
      }
    }
  }
}
