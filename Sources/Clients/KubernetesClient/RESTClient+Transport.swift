import AsyncHTTPClient
import Basics
import CoreMetrics
import FoundationEssentials
import NIOCore
import NIOHTTP1
import Synchronization
import Tracing

/// One request to the API server, before credentials.
struct APIRequest: Sendable {
  var method: HTTPMethod
  var path: String
  var query: [(name: String, value: String)] = []
  var body: JSONValue?
  var contentType = "application/json"

  /// Path and query as the request line has them.
  var target: String {
    let pairs = query.map { "\($0.name.percentEncoded)=\($0.value.percentEncoded)" }
    return pairs.isEmpty ? path : "\(path)?\(pairs.joined(separator: "&"))"
  }
}

extension RESTClient {
  /// Sends a request and returns the whole answer. Anything but 2xx is thrown.
  func send(_ request: APIRequest) async throws(KubernetesError) -> JSONValue {
    try JSONCoding.decode(try await body(of: request))
  }

  func body(of request: APIRequest) async throws(KubernetesError) -> ByteBuffer {
    try await waitForTurn()
    return try await withTimeLimit(options.requestTimeout) { () throws(KubernetesError) in
      let response = try await self.open(request, with: self.requests)
      return try await Self.collect(response.body, upTo: self.options.maximumBodyBytes)
    }
  }

  /// Sends a request and returns with the head of a 2xx answer. After a 401 it tries once more if there
  /// are other credentials now.
  func open(_ request: APIRequest, with client: HTTPClient) async throws(KubernetesError) -> HTTPClientResponse {
    let first = try await credentials.current()
    let response = try await exchange(request, first, client)
    guard response.status == .unauthorized, try await credentials.isReplaced(first) else {
      return try await successful(response)
    }
    return try await successful(try await exchange(request, try await credentials.current(), client))
  }

  private func exchange(
    _ request: APIRequest, _ credentials: CredentialCache.Credentials, _ client: HTTPClient
  ) async throws(KubernetesError) -> HTTPClientResponse {
    let start = ContinuousClock.now
    do {
      let http = try httpRequest(request, credentials)
      let response = try await follow(request, http) { http in
        try await client.execute(http, timeout: TimeAmount(self.options.requestTimeout))
      }
      measure(request, code: "\(response.status.code)", since: start)
      return response
    } catch let error as KubernetesError {
      throw error
    } catch {
      measure(request, code: "<error>", since: start)
      throw Self.transportError(error, "\(request.method) \(request.path)")
    }
  }

  /// Traces requests made within a span, and propagates the context to the API server. Watches, lease renewals and the like are not part of
  /// any span and not traced.
  private func follow(
    _ request: APIRequest, _ http: HTTPClientRequest, _ send: (HTTPClientRequest) async throws -> HTTPClientResponse
  ) async throws -> HTTPClientResponse {
    guard ServiceContext.current != nil else { return try await send(http) }
    let tracer = InstrumentationSystem.tracer
    return try await tracer.withAnySpan(request.method.rawValue, ofKind: .client) { span in
      span.updateAttributes { attributes in
        attributes["http.request.method"] = request.method.rawValue
        attributes["url.path"] = request.path
        attributes["server.address"] = self.configuration.server.host
      }
      var http = http
      tracer.inject(span.context, into: &http.headers, using: HeaderInjector())
      let response = try await send(http)
      span.attributes["http.response.status_code"] = Int(response.status.code)
      if response.status.code >= 400 { span.setStatus(SpanStatus(code: .error)) }
      return response
    }
  }

  private struct HeaderInjector: Injector {
    func inject(_ value: String, forKey key: String, into headers: inout HTTPHeaders) {
      headers.replaceOrAdd(name: key, value: value)
    }
  }

  private func httpRequest(
    _ request: APIRequest, _ credentials: CredentialCache.Credentials
  ) throws(KubernetesError) -> HTTPClientRequest {
    let server = configuration.server
    // With `tls-server-name` the URL has that name, which TLS then checks; `dnsOverride` leads to the real host.
    var named = server
    if let name = configuration.tlsServerName { named.host = name }
    var request = request
    if options.isDryRun, request.method != .GET { request.query.append(("dryRun", "All")) }
    var http = HTTPClientRequest(url: "\(named)\(request.target)")
    http.method = request.method
    http.headers.add(name: "Host", value: server.authority)
    http.headers.add(name: "Accept", value: "application/json")
    http.headers.add(name: "User-Agent", value: options.userAgent)
    if let token = credentials.token { http.headers.add(name: "Authorization", value: "Bearer \(token)") }
    for (name, value) in configuration.impersonation?.headers ?? [] { http.headers.add(name: name, value: value) }
    if let body = request.body {
      http.headers.add(name: "Content-Type", value: request.contentType)
      http.body = .bytes(try JSONCoding.encode(body))
    }
    http.tlsConfiguration = credentials.tls
    return http
  }

  /// Passes a 2xx answer on and throws the `Status` of any other.
  private func successful(_ response: HTTPClientResponse) async throws(KubernetesError) -> HTTPClientResponse {
    if (200..<300).contains(response.status.code) { return response }
    let body = try? await Self.collect(response.body, upTo: Self.maximumStatusBytes)
    let json = body.flatMap { try? JSONCoding.decode($0) } ?? nil
    let seconds = response.headers.first(name: "Retry-After").flatMap(Int.init)
    throw .status(
      APIStatus(json, httpStatus: Int(response.status.code), retryAfter: seconds.map { .seconds($0) }))
  }

  /// A `Status` is short; whatever a proxy says beyond this is of no use.
  private static let maximumStatusBytes = 1 << 20

  private static func collect(
    _ body: HTTPClientResponse.Body, upTo limit: Int
  ) async throws(KubernetesError) -> ByteBuffer {
    do {
      return try await body.collect(upTo: limit)
    } catch is NIOTooManyBytesError {
      throw .malformed("an answer of more than \(limit) bytes")
    } catch {
      throw transportError(error, "the answer")
    }
  }

  static func transportError(_ error: any Error, _ what: String) -> KubernetesError {
    switch error as? HTTPClientError {
    case .readTimeout?: .transport("\(what): no data for too long")
    case .deadlineExceeded?: .transport("\(what): no answer in time")
    default: .transport("\(what): \(error is CancellationError ? "cancelled" : "\(error)")")
    }
  }

  private func waitForTurn() async throws(KubernetesError) {
    let delay = limiter.withLock { $0.reserve(now: .now) }
    guard delay > .zero else { return }
    do {
      try await Task.sleep(for: delay)
    } catch {
      throw .transport("cancelled while the request was waiting for its turn")
    }
  }

  /// By the names of client-go, which dashboards know.
  private func measure(_ request: APIRequest, code: String, since start: ContinuousClock.Instant) {
    let method = request.method.rawValue
    Counter(
      label: "rest_client_requests_total", dimensions: [("method", method), ("code", code)], factory: metrics
    ).increment()
    Timer(label: "rest_client_request_duration_seconds", dimensions: [("verb", method)], factory: metrics)
      .recordNanoseconds(Int64(start.duration(to: .now) / .nanoseconds(1)))
  }
}
