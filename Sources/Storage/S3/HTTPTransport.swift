import Archive
import AsyncHTTPClient
import Basics
import NIOCore
import NIOHTTP1
import NIOSSL
import Synchronization

struct HTTPCall: Sendable {
  var method: String
  var endpoint: Endpoint
  /// The path and the query, encoded.
  var target: String
  var headers: [String: String]
  var body = ByteBuffer()
  /// The maximum size of the response body.
  var maximumBytes: Int
  var mayUseProxy = true

  /// Nil: none. Only for TLS: through plain HTTP a proxy would read records and tokens.
  func proxy(_ environment: @escaping S3Location.Environment) throws(ArchiveError) -> ProxyServer? {
    guard mayUseProxy, let url = HTTPURL(endpoint.origin), url.usesTLS else { return nil }
    switch ProxyEnvironment(environment).route(to: url) {
    case .direct: return nil
    case .through(let proxy): return proxy
    case .unknown(let variable):
      throw ArchiveError("\(variable) must be http://HOST:PORT; correct it, or add \(url.host) to NO_PROXY")
    }
  }
}

/// Carries calls to the store and to the issuers of credentials, directly or through a proxy.
final class HTTPTransport: Sendable {
  /// A connection that takes longer has lost several packets.
  private static let connectTimeout = Duration.seconds(10)
  /// To one host. A call beyond these would wait for a connection, and that would look like a hang.
  private static let maximumConnections = 64
  /// The chunk size of a request body: the step in which its progress is seen.
  private static let chunkBytes = 64 << 10
  /// Common firewalls refuse a request without this header.
  private static let userAgent: HTTPHeaders = ["user-agent": "proglog"]

  /// The settings that the HTTP client takes once for all requests, not per request.
  private struct Way: Hashable {
    var proxy: ProxyServer?
    var connectTimeout: Duration
  }

  /// Collects an answer, and tells the watchdog of each part that the socket has taken or given. The client's async interface
  /// does not show that: it takes a whole body into its own queue at once.
  private final class Exchange: HTTPClientResponseDelegate {
    typealias Response = HTTPAnswer

    private let maximumBytes: Int
    private let watchdog: Watchdog
    private let answer = Mutex(HTTPAnswer(status: 0, headers: [:], body: ByteBuffer()))

    init(maximumBytes: Int, _ watchdog: Watchdog) { (self.maximumBytes, self.watchdog) = (maximumBytes, watchdog) }

    func didSendRequestPart(task: HTTPClient.Task<HTTPAnswer>, _ part: IOData) { watchdog.moved(part.readableBytes) }

    func didReceiveHead(task: HTTPClient.Task<HTTPAnswer>, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
      watchdog.moved(0)
      var body = ByteBuffer()
      body.reserveCapacity(min(maximumBytes, head.headers.first(name: "content-length").flatMap { Int($0) } ?? 0))
      answer.withLock { [body] in $0 = HTTPAnswer(status: head.status.code, headers: head.headers, body: body) }
      return task.eventLoop.makeSucceededVoidFuture()
    }

    func didReceiveBodyPart(task: HTTPClient.Task<HTTPAnswer>, _ part: ByteBuffer) -> EventLoopFuture<Void> {
      watchdog.moved(part.readableBytes)
      guard answer.withLock({ $0.body.readableBytes }) + part.readableBytes <= maximumBytes else {
        return task.eventLoop.makeFailedFuture(
          AttemptFailure(description: "the answer is longer than \(maximumBytes) bytes", mayPass: false))
      }
      answer.withLock { _ = $0.body.writeImmutableBuffer(part) }
      return task.eventLoop.makeSucceededVoidFuture()
    }

    func didFinishRequest(task: HTTPClient.Task<HTTPAnswer>) -> HTTPAnswer { answer.withLock { $0 } }
  }

  private let environment: S3Location.Environment
  private let clients = Mutex<[Way: HTTPClient]>([:])
  /// Told of each new connection. Set it before the first call.
  let connections = Mutex<OpenConnections?>(nil)

  /// ``shutDown()`` must follow.
  init(_ environment: @escaping S3Location.Environment) { self.environment = environment }

  func shutDown() async throws {
    for client in clients.withLock({ Array($0.values) }) { try await client.shutdown() }
  }

  /// One attempt.
  ///
  /// - Throws: ``AttemptFailure`` if no whole answer has come.
  func send(_ call: HTTPCall, _ watchdog: Watchdog) async throws -> HTTPAnswer {
    let proxy = try call.proxy(environment)
    let client = client(for: Way(proxy: proxy, connectTimeout: min(Self.connectTimeout, watchdog.policy.silence)))
    do { return try await watchdog.watch { try await Self.exchange(call, client, watchdog) } } catch {
      try Task.checkCancellation()
      let way = proxy.map { " (through the proxy \($0.host):\($0.port))" } ?? ""
      throw AttemptFailure(description: "\(error)\(way)", mayPass: (error as? AttemptFailure)?.mayPass ?? true)
    }
  }

  private static func exchange(_ call: HTTPCall, _ client: HTTPClient, _ watchdog: Watchdog) async throws -> HTTPAnswer
  {
    var request = try HTTPClient.Request(
      url: call.endpoint.origin + call.target, method: HTTPMethod(rawValue: call.method),
      headers: HTTPHeaders(call.headers.map { ($0, $1) }))
    request.headers.add(contentsOf: userAgent)
    if call.body.readableBytes > 0 {
      request.body = .stream(contentLength: Int64(call.body.readableBytes)) { writer in
        // The chunks share the body's memory, so none needs to wait for the one before.
        var rest = call.body
        while rest.readableBytes > chunkBytes, let chunk = rest.readSlice(length: chunkBytes) {
          _ = writer.write(.byteBuffer(chunk))
        }
        return writer.write(.byteBuffer(rest))
      }
    }
    let task = client.execute(request: request, delegate: Exchange(maximumBytes: call.maximumBytes, watchdog))
    return try await withTaskCancellationHandler {
      try await task.get()
    } onCancel: {
      task.cancel()
    }
  }

  private func client(for way: Way) -> HTTPClient {
    clients.withLock { clients in
      if let client = clients[way] { return client }
      var tls = TLSConfiguration.makeClientConfiguration()
      let mounted = environment(CredentialSource.directoryVariable).map { "\($0)/ca.crt" }.flatMap {
        SmallFile.exists($0) ? $0 : nil
      }
      if let path = mounted ?? AWSSettings(environment).authoritiesPath { tls.additionalTrustRoots = [.file(path)] }
      // A signature or a token is for one host.
      var settings = HTTPClient.Configuration(tlsConfiguration: tls, redirectConfiguration: .disallow)
      settings.timeout.connect = TimeAmount(way.connectTimeout)
      settings.connectionPool.retryConnectionEstablishment = false
      settings.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = Self.maximumConnections
      settings.httpVersion = .http1Only
      settings.http1_1ConnectionDebugInitializer = { [open = connections.withLock { $0 }] channel in
        open?.add(channel)
        return channel.closeWhenSilent(.s3)
      }
      if let proxy = way.proxy {
        settings.proxy = .server(
          host: proxy.host, port: proxy.port,
          authorization: proxy.login.map { .basic(username: $0.user, password: $0.password) },
          connectHeaders: Self.userAgent)
      }
      let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: settings)
      clients[way] = client
      return client
    }
  }
}
