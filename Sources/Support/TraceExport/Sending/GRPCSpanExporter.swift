import Basics
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Telemetry

/// OTLP over gRPC.
final class GRPCSpanExporter: SpanExporter {
  private static let method = MethodDescriptor(
    fullyQualifiedService: "opentelemetry.proto.collector.trace.v1.TraceService", method: "Export")
  /// The retryable codes of the OTLP specification.
  private static let retryable: [RPCError.Code] = [
    .cancelled, .deadlineExceeded, .aborted, .outOfRange, .unavailable, .dataLoss,
  ]

  private let collector: Collector
  private let resource: [FinishedSpan.Attribute]
  private let client: GRPCClient<HTTP2ClientTransport.Posix>
  private let metadata: Metadata

  init(_ collector: Collector, resource: [FinishedSpan.Attribute]) throws {
    self.collector = collector
    self.resource = resource
    client = GRPCClient(
      transport: try HTTP2ClientTransport.Posix(
        target: .dns(host: collector.host, port: collector.port), transportSecurity: Self.security(collector),
        config: .defaults { $0.channelDebuggingCallbacks.onCreateTCPConnection = { $0.closeWhenSilent(.traces) } }))
    var metadata: Metadata = [:]
    for header in collector.headers { metadata.addString(header.value, forKey: header.name) }
    metadata.replaceOrAddString(BuildVersion.userAgent, forKey: "user-agent")
    self.metadata = metadata
  }

  private static func security(_ collector: Collector) -> HTTP2ClientTransport.Posix.TransportSecurity {
    guard collector.isSecure else { return .plaintext }
    let roots = collector.authorities.map { file in
      TLSConfig.TrustRootsSource.certificates([.file(path: file, format: .pem)])
    }
    guard let certificate = collector.certificate, let key = collector.privateKey else {
      return .tls { if let roots { $0.trustRoots = roots } }
    }
    return .mTLS(
      certificateChain: [.file(path: certificate, format: .pem)], privateKey: .file(path: key, format: .pem)
    ) { if let roots { $0.trustRoots = roots } }
  }

  var destination: String { collector.description }

  func run() async { try? await client.runConnections() }

  func export(_ spans: [FinishedSpan]) async throws(ExportFailure) {
    let message = OTLPWriter.write(.protobuf, spans, of: resource)
    var options = CallOptions.defaults
    options.timeout = collector.timeout
    if collector.isCompressed { options.compression = .gzip }
    let answer: [UInt8]
    do {
      answer = try await client.unary(
        request: ClientRequest(message: message, metadata: metadata), descriptor: Self.method, serializer: Bytes(),
        deserializer: Bytes(), options: options
      ) { try $0.message }
    } catch {
      let status = error as? RPCError
      throw ExportFailure(
        description: status.map { "\($0.code): \($0.message)" } ?? "\(error)",
        mayPass: status.map { Self.retryable.contains($0.code) } ?? true)
    }
    if let rejection = SpanRejection(protobuf: answer) { throw ExportFailure(rejection) }
  }

  /// Passes bytes through unchanged.
  private struct Bytes: MessageSerializer, MessageDeserializer {
    func serialize<Serialized: GRPCContiguousBytes>(_ message: [UInt8]) -> Serialized { Serialized(message) }

    func deserialize<Serialized: GRPCContiguousBytes>(_ bytes: Serialized) -> [UInt8] {
      bytes.withUnsafeBytes { Array($0) }
    }
  }
}
