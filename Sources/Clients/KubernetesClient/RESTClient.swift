import AsyncHTTPClient
import Basics
package import CoreMetrics
package import Logging
import NIOCore
import NIOHTTP1
import Synchronization

/// The API server over HTTP. One for each process; `shutdown` closes its connections.
package final class RESTClient: KubernetesAPI {
  package let configuration: ClusterConfiguration
  let options: Options
  let logger: Logger
  let metrics: any MetricsFactory
  let credentials: CredentialCache
  /// Lists, reads and writes.
  let requests: HTTPClient
  /// Watches have connections of their own, so that many of them never keep a short request waiting.
  let watches: HTTPClient
  let limiter: Mutex<TokenBucket>
  /// Whether the server has refused to stream a list; it is not asked again.
  let refusesStreamedLists = Atomic(false)

  package init(
    _ configuration: ClusterConfiguration, options: Options = .defaults, logger: Logger,
    metrics: any MetricsFactory = MetricsSystem.factory
  ) throws(KubernetesError) {
    self.configuration = configuration
    self.options = options
    self.logger = logger
    self.metrics = metrics
    for warning in configuration.warnings { logger.warning("\(warning)") }
    credentials = try CredentialCache(
      configuration,
      exec: configuration.execPlugin.map { ExecCredentialSource($0, for: configuration, logger: logger) },
      maximumAge: options.credentialLifetime, logger: logger)
    limiter = Mutex(TokenBucket(rate: options.requestsPerSecond, burst: options.burst))
    requests = Self.httpClient(
      configuration, readTimeout: options.requestTimeout, connections: options.requestConnections,
      userAgent: options.userAgent)
    watches = Self.httpClient(
      configuration, readTimeout: options.watchIdleTimeout, connections: options.watchConnections,
      userAgent: options.userAgent)
  }

  /// Ends every request and closes the connections; the client is of no use afterwards.
  package func shutdown() async {
    for client in [requests, watches] {
      do {
        try await client.shutdown()
      } catch {
        logger.debug("the HTTP client was shut down already", metadata: ["error": "\(error)"])
      }
    }
  }

  private static func httpClient(
    _ configuration: ClusterConfiguration, readTimeout: Duration, connections: Int, userAgent: String
  ) -> HTTPClient {
    var settings = HTTPClient.Configuration()
    // HTTP/2 has no ping here: one dead connection would time out every request until TCP gives up after 15 minutes
    // (kubernetes/client-go#374). An HTTP/1.1 connection whose request timed out is closed.
    settings.httpVersion = .http1Only
    settings.http1_1ConnectionDebugInitializer = { $0.closeWhenSilent(.kubernetes) }
    settings.redirectConfiguration = .disallow  // A bearer token follows no redirect.
    // The client would trace every request, watches included; see `follow`.
    settings.tracing.tracer = nil
    settings.timeout = .init(connect: .seconds(10), read: TimeAmount(readTimeout))
    // A refused connection or certificate is told at once; whoever asked knows how long to wait.
    settings.connectionPool.retryConnectionEstablishment = false
    settings.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = connections
    if let name = configuration.tlsServerName {
      settings.dnsOverride = [name: configuration.server.host]
    }
    if let proxy = configuration.proxy {
      settings.proxy = .server(
        host: proxy.host, port: proxy.port,
        authorization: proxy.login.map { .basic(username: $0.user, password: $0.password) },
        connectHeaders: ["User-Agent": userAgent])
    }
    return HTTPClient(eventLoopGroupProvider: .singleton, configuration: settings)
  }
}

extension RESTClient {
  /// Limits of the client; `defaults` suits a controller.
  package struct Options: Sendable, Hashable {
    package var userAgent = "swift-kubernetes-client"
    /// Whether writes are only tried: the server checks and answers as if, and stores nothing.
    package var isDryRun = false
    /// Whether an informer's first list comes as a watch where the server can do that (WatchList): it saves the server
    /// from building the whole list in memory, at the very moment when everybody relists.
    package var streamsLists = true
    /// From the first byte sent to the last byte received, watches excepted.
    package var requestTimeout = Duration.seconds(30)
    /// How long the server is asked to keep a watch; up to a tenth is taken off so that watches end apart.
    package var watchDuration = Duration.seconds(290)
    /// Without a byte for so long a watch's connection counts as dead. Longer than a watch lasts: bookmarks come about once
    /// a minute, but from old servers (1.20) not for a collection in which nothing changes.
    package var watchIdleTimeout = Duration.seconds(310)
    /// Requests a second on the average, and at once; controller-runtime's numbers. Watches are not counted.
    package var requestsPerSecond = 20.0
    package var burst = 30
    /// Objects in one page of a list.
    package var pageSize = 500
    /// Bytes of one answer. A page of the largest objects that etcd takes (1.5 MiB) is cut off: no sane list has it.
    package var maximumBodyBytes = 64 << 20
    /// Bytes of one event of a watch: the largest object that etcd takes, with space for its JSON form.
    package var maximumEventBytes = 8 << 20
    /// How old a token, certificate or CA from a file may be before the file is read again.
    package var credentialLifetime = Duration.seconds(60)
    /// Connections for requests and for watches.
    package var requestConnections = 16
    package var watchConnections = 256

    package static let defaults = Options()
  }
}
