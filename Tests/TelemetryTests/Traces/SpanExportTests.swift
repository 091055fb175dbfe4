import CoreMetrics
import FoundationEssentials
import HTTPTypes
import Hummingbird
import Logging
import NIOCore
import NIOPosix
import RPCServer
import Synchronization
import Telemetry
import TestSupport
import Testing
import Tracing

@testable import TraceExport

@Suite("Sending spans")
struct SpanExportTests {
  /// A request that a collector received: its path, headers and body.
  private typealias Received = (path: String, headers: [String: String], body: [UInt8])

  private func settings(_ environment: [String: String], file: String? = nil) throws -> TraceSettings {
    var warnings: [String] = []
    var settings = TraceSettings(environment: environment, file: file, service: "test", warnings: &warnings)
    try #require(warnings == [])
    // Never what decides here, on however busy a machine.
    settings.collector?.timeout = .seconds(60)
    settings.exportTimeout = .seconds(60)
    settings.shutdownTimeout = .seconds(60)
    return settings
  }

  /// Sends a few spans and stops.
  private func export(_ settings: TraceSettings) async throws {
    let export = try #require(
      try SpanExport.make(settings, logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }))
    let running = Task { await export.run() }
    for index in 0..<3 { export.tracer.withSpan("work \(index)") { _ in } }
    export.stop()
    await running.value
  }

  /// Runs `body` with the port of a collector over HTTP, which answers its first request with that response.
  private func withHTTPCollector(
    first: Response = Response(status: .ok), _ body: (Int) async throws -> Void
  ) async throws -> [Received] {
    let received = Mutex<[Received]>([])
    let router = Router()
    router.post("**") { request, _ in
      let body = try await request.body.collect(upTo: 1 << 20)
      let headers = Dictionary(request.headers.map { ($0.name.canonicalName, $0.value) }) { first, _ in first }
      let isFirst = received.withLock {
        $0.append((request.uri.path, headers, Array(body.readableBytesView)))
        return $0.count == 1
      }
      return isFirst ? first : Response(status: .ok)
    }
    let port = AsyncStream.makeStream(of: Int.self)
    let application = Application(
      router: router, configuration: .init(address: .hostname("127.0.0.1", port: 0)),
      onServerRunning: { port.continuation.yield($0.localAddress?.port ?? 0) },
      logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    try await withThrowingTaskGroup(of: Void.self) { tasks in
      tasks.addTask { try await application.run() }
      for await port in port.stream {
        try await body(port)
        break
      }
      tasks.cancelAll()
    }
    return received.withLock { $0 }
  }

  @Test(
    "by HTTP as protobuf and JSON, with the headers that were asked for", arguments: ["http/protobuf", "http/json"])
  func http(_ encoding: String) async throws {
    let received = try await withHTTPCollector { port in
      try await export(
        try settings([
          "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)", "OTEL_EXPORTER_OTLP_PROTOCOL": encoding,
          "OTEL_EXPORTER_OTLP_HEADERS": "api-key=k",
          "OTEL_EXPORTER_OTLP_COMPRESSION": encoding.hasSuffix("json") ? "" : "gzip",
        ]))
    }
    try #require(received.count == 1)
    #expect(received[0].path == "/v1/traces")
    #expect(received[0].headers["api-key"] == "k")
    #expect(
      received[0].headers["content-type"] == (encoding == "http/json" ? "application/json" : "application/x-protobuf"))
    #expect(received[0].headers["traceparent"] == nil)
    #expect(received[0].body.starts(with: encoding == "http/json" ? Array(#"{"resourceSpans""#.utf8) : [0x1F, 0x8B]))
  }

  @Test("a collector that is busy is asked again; one that refuses is not")
  func repeats() async throws {
    for (status, requests) in [(HTTPResponse.Status.serviceUnavailable, 2), (.badRequest, 1)] {
      let received = try await withHTTPCollector(first: Response(status: status)) { port in
        try await export(try settings(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)"]))
      }
      #expect(received.count == requests, "\(status)")
    }
  }

  @Test("a collector that names a date beyond the export's timeout is not asked again")
  func retryAfterDate() async throws {
    let busy = Response(status: .serviceUnavailable, headers: [.retryAfter: "Fri, 31 Dec 2999 23:59:59 GMT"])
    let received = try await withHTTPCollector(first: busy) { port in
      try await export(try settings(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)"]))
    }
    #expect(received.count == 1)
  }

  @Test("only the spans that a collector rejects count as lost", arguments: [(1, 1), (9, 3)] as [(UInt8, Int)])
  func partialSuccess(rejected: UInt8, lost: Int) async throws {
    let registry = PrometheusRegistry()
    let partial = Response(status: .ok, body: .init(byteBuffer: ByteBuffer(bytes: [0x0A, 2, 8, rejected])))
    _ = try await withHTTPCollector(first: partial) { port in
      try await withMetricsFactory(registry) {
        try await export(try settings(["OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)"]))
      }
    }
    let text = registry.expose()
    #expect(text.contains("spans_lost_total \(lost)\n") && text.contains("spans_sent_total \(3 - lost)\n"), "\(text)")
  }

  @Test("by gRPC")
  func grpc() async throws {
    let received = Mutex<[(key: String?, agent: String?, bytes: Int)]>([])
    let loops = MultiThreadedEventLoopGroup.singleton
    let method = RPCMethod.unary("/opentelemetry.proto.collector.trace.v1.TraceService/Export") { request, call in
      received.withLock {
        $0.append((call.metadata.first("api-key"), call.metadata.first("user-agent"), request.readableBytes))
      }
      call.respond(ByteBuffer())
    }
    var configuration = RPCServer.Configuration.defaults
    configuration.listenAddresses = [.init(host: "127.0.0.1", port: 0)]
    let server = RPCServer(
      configuration: configuration, router: RPCRouter([method]), eventLoopGroup: loops,
      logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
    let port = try #require(try await server.start().first?.port)
    try await export(
      try settings([
        "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(port)", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc",
        "OTEL_EXPORTER_OTLP_HEADERS": "api-key=k", "OTEL_EXPORTER_OTLP_COMPRESSION": "gzip",
      ]))
    try await server.shutdown(deadline: .now() + .seconds(5))
    #expect(received.withLock { $0.map(\.key) } == ["k"])
    #expect(received.withLock { $0.map(\.agent) } == [BuildVersion.userAgent])
    #expect(received.withLock { $0.allSatisfy { $0.bytes > 200 } })
  }

  @Test("into a file, which has a bound, and whose name can be wrong")
  func file() async throws {
    let directory = try TemporaryDirectory()
    for _ in 0..<2 { try await export(try settings([:], file: directory.file("traces.json"))) }
    let lines = try String(contentsOfFile: directory.file("traces.json"), encoding: .utf8).split(separator: "\n")
    #expect(lines.count == 2)
    #expect(lines.allSatisfy { $0.hasPrefix(#"{"resourceSpans":["#) && $0.contains("work 2") })

    let exporter = try FileSpanExporter(directory.file("traces.json"), resource: [], maximumBytes: 1 << 20)
    let span = SpanTracer(sampler: .always, buffer: SpanBuffer())
    for _ in 0..<5 { span.startSpan(String(repeating: "a", count: 300_000)).end() }
    let spans = span.buffer.takeBatch()
    for span in spans.prefix(3) { try await exporter.export([span]) }
    await #expect(throws: ExportFailure.self) { try await exporter.export([spans[3]]) }

    #expect(throws: TraceSettingsError.self) {
      try SpanExport.make(try settings([:], file: directory.file("none/traces.json")), logger: Logger(label: "test"))
    }
  }
}
