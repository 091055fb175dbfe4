import Basics
import KafkaProtocol
import NIOCore
import NIOPosix
import NIOSSL

/// Where a broker is said to be.
struct BrokerAddress: Hashable, Sendable, CustomStringConvertible {
  var address: HostPort
  /// nil: the user has named the address, not the cluster.
  var id: Int32?

  var description: String { id.map { "Kafka broker \($0) at \(address)" } ?? "Kafka at \(address)" }
}

/// A connection that one call has to itself.
struct BrokerConnection: Sendable {
  /// The maximum size of a response beyond the requested records: enough for the metadata of a million partitions, or a
  /// batch larger than any broker's default.
  static let maximumResponseBytes = 256 << 20
  /// Versions and logins take a few hundred bytes. So low a bound also tells at once what is not Kafka.
  static let maximumGreetingBytes = 1 << 20
  /// The most elements in all lists of a response together. Metadata has seven for a partition with three replicas.
  private static let maximumElements = 10_000_000
  /// Reads grow to this while records flow, so that a system call brings many.
  private static let largestReadBytes = 1 << 20
  /// The oldest that say what a mirror needs: not to create topics, read_committed, the first offset, stable group offsets, framed logins.
  private static let oldestVersions: [KafkaAPI: Int16] = [
    .metadata: 4, .listOffsets: 2, .fetch: 5, .offsetFetch: 7, .saslHandshake: 1,
  ]

  var broker: BrokerAddress
  let channel: any Channel
  let settings: KafkaClientSettings
  /// When its login is about to end.
  var expiry: ContinuousClock.Instant?
  /// How long the broker has said that it will ignore the connection, for a quota (KIP-219).
  var throttle = Duration.zero
  /// Whether the cluster has ever answered these settings; a closed connection then says nothing against them.
  private var isProven: Bool
  private let handler: NIOLoopBound<ExchangeHandler>
  private var offered: [Int16: ApiVersionsRequest.Range] = [:]
  private var correlation: Int32 = 0

  /// Connects, and sends nothing yet.
  init(to broker: BrokerAddress, settings: KafkaClientSettings, group: any EventLoopGroup, isProven: Bool) async throws
  {
    (self.broker, self.settings, self.isProven) = (broker, settings, isProven)
    let (host, port) = (broker.address.host, broker.address.port)
    let reads = AdaptiveRecvByteBufferAllocator(minimum: 4096, initial: 65_536, maximum: Self.largestReadBytes)
    let tls = (settings.tls?.hasIdentity == true ? settings.rereadTLS() : nil) ?? settings.tls
    let connecting = ClientBootstrap(group: group).connectTimeout(TimeAmount(settings.requestTimeout))
      .channelOption(.recvAllocator, value: reads).connect(host: host, port: port)
      .flatMapThrowing { channel in
        channel.closeWhenSilent(.kafka)
        let handler = ExchangeHandler()
        do {
          try channel.pipeline.syncOperations.addHandler(handler)
          if let tls {
            // An address is no server name; the certificate is then checked against the peer's address.
            let name = (try? SocketAddress(ipAddress: host, port: port)) == nil ? host : nil
            try channel.pipeline.syncOperations.addHandler(tls.handler(serverName: name), position: .first)
          }
        } catch {
          channel.close(promise: nil)
          throw error
        }
        return (channel, NIOLoopBound(handler, eventLoop: channel.eventLoop))
      }
    do { (channel, handler) = try await connecting.getUnlessCancelled() } catch {
      connecting.whenSuccess { $0.0.close(promise: nil) }
      try Task.checkCancellation()
      throw KafkaClientError(unreachable: broker, error)
    }
  }

  /// Learns the broker's versions, and logs in.
  mutating func greet() async throws {
    // Every broker answers version 0, and later ones add nothing that is needed here.
    let response = try await exchange(ApiVersionsRequest(), version: 0, limit: Self.maximumGreetingBytes)
    try check(response.error, "its versions")
    for range in response.apis { offered[range.api] = range }
    if let login = settings.login { try await logIn(login) }
  }

  /// The highest that both sides have.
  func version(of api: KafkaAPI, atMost cap: Int16 = .max) throws(KafkaClientError) -> Int16 {
    let (oldest, newest) = (Self.oldestVersions[api] ?? api.versions.lowerBound, min(api.versions.upperBound, cap))
    let range = offered[api.rawValue]
    if let range, max(oldest, range.oldest) <= min(newest, range.newest) { return min(newest, range.newest) }
    let has = range.map { "has versions \($0.oldest) to \($0.newest) of" } ?? "does not answer"
    let remedy =
      (range?.oldest ?? 0) > newest ? "upgrade ProgLog" : "name a broker (not a controller) of Kafka 2.8 or later"
    throw KafkaClientError(
      code: .unsupportedVersion, isTransient: false,
      "\(broker) \(has) \(api.name), and one from \(oldest) to \(newest) is needed: \(remedy)")
  }

  /// - Parameters:
  ///   - wait: how long the request lets the broker hold it.
  ///   - limit: the most bytes of its response.
  mutating func send<Request: KafkaRequest>(
    _ request: Request, atMost cap: Int16 = .max, wait: Duration = .zero, limit: Int = maximumResponseBytes
  ) async throws -> Request.Response {
    let response = try await exchange(request, version: version(of: Request.api, atMost: cap), wait: wait, limit: limit)
    isProven = true
    return response
  }

  /// - Parameter subject: what was asked for, to follow "refused".
  func check(_ code: KafkaErrorCode, _ subject: String, needs right: KafkaRight? = nil) throws(KafkaClientError) {
    if let error = error(code, subject, needs: right) { throw error }
  }

  func error(
    _ code: KafkaErrorCode, _ subject: @autoclosure () -> String, needs right: KafkaRight? = nil
  ) -> KafkaClientError? {
    code == .none ? nil : KafkaClientError(code, from: broker, subject(), needs: right, settings: settings)
  }

  private mutating func exchange<Request: KafkaRequest>(
    _ request: Request, version: Int16, wait: Duration = .zero, limit: Int
  ) async throws -> Request.Response {
    try Task.checkCancellation()
    let api = Request.api
    correlation &+= 1
    let header = RequestHeader(api: api, version: version, correlation: correlation, client: settings.clientID)
    let body = try header.encode(request, for: api)
    let frame = [ByteBuffer(integer: Int32(body.readableBytes)), body].joined()
    let timeout = settings.requestTimeout + wait + throttle
    do {
      var bytes = try await channel.eventLoop.flatSubmit { [handler, channel] in
        handler.value.exchange(frame, on: channel, limit: limit, timeout: timeout)
      }.getUnlessCancelled()
      guard bytes.readInteger(as: Int32.self) == correlation else { throw ExchangeFailure.unasked }
      var reader = FieldReader(
        bytes, version: version, isFlexible: api.isFlexible(version), elementLimit: Self.maximumElements)
      var response = Request.Response()
      if reader.isFlexible { try reader.codeTags() }
      try reader.code(&response)
      return response
    } catch {
      channel.close(promise: nil)
      try Task.checkCancellation()
      throw KafkaClientError(unanswered: api, by: broker, error, settings: settings, isProven: isProven)
    }
  }
}
