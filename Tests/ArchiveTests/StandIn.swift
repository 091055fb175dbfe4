import LogFormat
import NIOCore
import NIOHTTP1
import NIOPosix
import Synchronization

@testable import Archive
@testable import S3

/// An HTTP server on loopback that answers as a test says, for as long as this object lives.
final class StandIn: Sendable {
  struct Request: Sendable {
    var method: String
    var target: String
    var headers: HTTPHeaders
    var body: ByteBuffer

    subscript(header: String) -> String? { headers.first(name: header) }
  }

  struct Reply: Sendable {
    var status = 200
    var headers: [String: String] = [:]
    var body = ""
    /// The body never ends: a space follows it again and again.
    var trickles = false

    static let stored = Reply(headers: ["etag": "\"a\""])

    static func error(_ status: Int, _ code: String, message: String = "m") -> Reply {
      Reply(
        status: status,
        body: "<?xml version=\"1.0\"?>\n<Error><Code>\(code)</Code><Message>\(message)</Message></Error>")
    }
  }

  /// With these, a store finds neither this machine's files nor its role.
  static let isolation = ["AWS_EC2_METADATA_DISABLED": "true", "HOME": "/dev/null"]
  static let keys = ["AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"]

  private final class Record: Sendable {
    let requests = Mutex<[Request]>([])
  }

  let port: Int
  private let channel: any Channel
  private let record: Record

  /// - Parameters:
  ///   - reads: if not, connections are accepted and no byte is taken from them.
  ///   - reply: gets the request and how many came before it; nil leaves it without an answer.
  init(reads: Bool = true, _ reply: @escaping @Sendable (Request, Int) -> Reply?) async throws {
    let record = Record()
    let answer: @Sendable (Request) -> Reply? = { request in
      let before = record.requests.withLock { requests in
        requests.append(request)
        return requests.count - 1
      }
      return reply(request, before)
    }
    let channel = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .childChannelOption(ChannelOptions.autoRead, value: reads)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          try channel.pipeline.syncOperations.configureHTTPServerPipeline(withPipeliningAssistance: false)
          try channel.pipeline.syncOperations.addHandler(Handler(answer))
        }
      }.bind(host: "127.0.0.1", port: 0).get()
    self.record = record
    self.channel = channel
    port = channel.localAddress?.port ?? 0
  }

  deinit { channel.close(promise: nil) }

  var url: String { "http://127.0.0.1:\(port)" }
  var requests: [Request] { record.requests.withLock { $0 } }

  /// The folder `s3://b/f` at this server, with pauses that take no time.
  func withStore(
    _ variables: [String: String] = StandIn.keys, silence: Duration = .seconds(60),
    now: @escaping @Sendable () -> Timestamp = { .now }, _ body: (S3Store) async throws -> Void
  ) async throws {
    let all = Self.isolation.merging(["AWS_ENDPOINT_URL_S3": url]) { $1 }.merging(variables) { $1 }
    let environment: S3Location.Environment = { all[$0] }
    try await S3Store.with(
      S3Location("s3://b/f", environment), environment: environment,
      policy: RetryPolicy(silence: silence, firstPause: .microseconds(1)), now: now, body)
    withExtendedLifetime(self) {}
  }

  private final class Handler: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    private let answer: @Sendable (Request) -> Reply?
    private var request: Request?

    init(_ answer: @escaping @Sendable (Request) -> Reply?) { self.answer = answer }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
      switch unwrapInboundIn(data) {
      case .head(let head):
        request = Request(method: head.method.rawValue, target: head.uri, headers: head.headers, body: ByteBuffer())
      case .body(let part): request?.body.writeImmutableBuffer(part)
      case .end:
        if let request, let reply = answer(request) { send(reply, to: context.channel) }
      }
    }

    private func send(_ reply: Reply, to channel: any Channel) {
      var headers = HTTPHeaders(reply.headers.map { ($0.key, $0.value) })
      if !reply.trickles { headers.add(name: "content-length", value: "\(reply.body.utf8.count)") }
      let head = HTTPResponseHead(version: .http1_1, status: .init(statusCode: reply.status), headers: headers)
      channel.write(HTTPServerResponsePart.head(head), promise: nil)
      channel.write(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(string: reply.body))), promise: nil)
      guard reply.trickles else { return channel.writeAndFlush(HTTPServerResponsePart.end(nil), promise: nil) }
      channel.eventLoop.scheduleRepeatedTask(initialDelay: .zero, delay: .milliseconds(20)) { task in
        guard channel.isActive else { return task.cancel() }
        channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(string: " "))), promise: nil)
      }
    }
  }
}

/// The description of the error that `work` throws; empty if there is none.
func problem(of work: () async throws -> Void) async -> String {
  do { try await work() } catch { return "\(error)" }
  return ""
}
