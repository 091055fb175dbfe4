import AsyncHTTPClient
import Basics
import Compression
import Glibc
import NIOCore
import NIOHTTP1
import NIOSSL
import Telemetry

/// OTLP over HTTP/1.1, in protobuf or JSON.
final class HTTPSpanExporter: SpanExporter {
  /// Responses are a few dozen bytes.
  private static let maximumResponseBytes = 1 << 16

  private let collector: Collector
  private let resource: [FinishedSpan.Attribute]
  private let client: HTTPClient

  init(_ collector: Collector, resource: [FinishedSpan.Attribute]) throws {
    self.collector = collector
    self.resource = resource
    var settings = HTTPClient.Configuration()
    settings.httpVersion = .http1Only
    settings.http1_1ConnectionDebugInitializer = { $0.closeWhenSilent(.traces) }
    settings.redirectConfiguration = .disallow  // Redirects must not leak the headers' API keys.
    settings.connectionPool.retryConnectionEstablishment = false
    // Otherwise each export would create spans of its own.
    settings.tracing.tracer = nil
    if collector.isSecure { settings.tlsConfiguration = try Self.tls(collector) }
    client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: settings)
  }

  private static func tls(_ collector: Collector) throws -> TLSConfiguration {
    var tls = TLSConfiguration.makeClientConfiguration()
    if let file = collector.authorities { tls.trustRoots = .file(file) }
    if let certificate = collector.certificate, let key = collector.privateKey {
      tls.certificateChain = try NIOSSLCertificate.fromPEMFile(certificate).map { .certificate($0) }
      tls.privateKey = .privateKey(try NIOSSLPrivateKey(file: key, format: .pem))
    }
    return tls
  }

  var destination: String { collector.description }

  func run() async {
    // The client has no work of its own; close it at the end.
    while !Task.isCancelled { try? await Task.sleep(for: .seconds(3600)) }
    try? await client.shutdown()
  }

  func export(_ spans: [FinishedSpan]) async throws(ExportFailure) {
    let response: HTTPClientResponse
    var responseBody = ByteBuffer()
    do {
      response = try await client.execute(request(spans), timeout: TimeAmount(collector.timeout))
      // If the body is too long or breaks off, the status is enough.
      if let body = try? await response.body.collect(upTo: Self.maximumResponseBytes) { responseBody = body }
    } catch {
      throw ExportFailure(description: "\(error)", mayPass: true)
    }
    guard (200..<300).contains(response.status.code) else {
      // The retryable codes of the OTLP specification.
      let passing: [HTTPResponseStatus] = [.tooManyRequests, .badGateway, .serviceUnavailable, .gatewayTimeout]
      let wait = response.headers.first(name: "Retry-After").flatMap { Duration(retryAfter: $0, now: time(nil)) }
      throw ExportFailure(
        description: "the collector responded with \(response.status)", mayPass: passing.contains(response.status),
        retryAfter: wait)
    }
    let bytes = Array(responseBody.readableBytesView)
    let rejection = collector.encoding == .json ? SpanRejection(json: bytes) : SpanRejection(protobuf: bytes)
    if let rejection { throw ExportFailure(rejection) }
  }

  private func request(_ spans: [FinishedSpan]) -> HTTPClientRequest {
    var request = HTTPClientRequest(url: collector.origin + collector.path)
    request.method = .POST
    for header in collector.headers { request.headers.replaceOrAdd(name: header.name, value: header.value) }
    request.headers.replaceOrAdd(name: "User-Agent", value: BuildVersion.userAgent)
    let isJSON = collector.encoding == .json
    request.headers.replaceOrAdd(name: "Content-Type", value: isJSON ? "application/json" : "application/x-protobuf")
    var body = ByteBuffer(bytes: OTLPWriter.write(isJSON ? .json : .protobuf, spans, of: resource))
    if collector.isCompressed {
      var compressed = ByteBuffer()
      Gzip.compress(body, into: &compressed)
      body = compressed
      request.headers.replaceOrAdd(name: "Content-Encoding", value: "gzip")
    }
    request.body = .bytes(body)
    return request
  }
}
