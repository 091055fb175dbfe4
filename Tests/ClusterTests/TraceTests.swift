import Foundation
import TestSupport
import Testing

/// Traces as a collector gets them that is made of OpenTelemetry's own protos.
@Suite(
  .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"), .serialized,
  .enabled(if: Python.isInstalled, "needs the packages that `make deps` puts into .venv"))
struct TraceTests {
  private struct Ports: Decodable {
    var grpc: Int
    var http: Int
  }

  private struct Span: Decodable {
    var way: String
    var service: String
    var instance: String
    var trace: String
    var id: String
    var parent: String
    var name: String
    var start: UInt64
    var end: UInt64
    var member: String
  }

  /// Runs `body` with the ports of a collector, with what reads the spans that came to it, and with what ends it.
  private func withCollector(
    _ body: (Ports, () -> [Span], () async throws -> Void) async throws -> Void
  ) async throws {
    let collector = try ChildProcess(Python.path, ["\(Python.scripts)/collector.py"])
    defer { collector.send(SIGKILL) }
    let lines = { collector.output.split(separator: "\n").map { Data($0.utf8) } }
    let ports = try await eventually("the collector listens") {
      try lines().first.map { try JSONDecoder().decode(Ports.self, from: $0) }
    }
    try await body(
      ports, { lines().dropFirst().compactMap { try? JSONDecoder().decode(Span.self, from: $0) } },
      {
        collector.send(SIGKILL)
        try await collector.ended()
      })
  }

  @Test("one record over three nodes is one trace, from the command to the last disk")
  func oneTrace() async throws {
    try await withCollector { ports, spans, _ in
      let nodes = [
        "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(ports.grpc)", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc",
        "OTEL_BSP_SCHEDULE_DELAY": "100",
      ]
      try await LogdCluster.with(3, environment: nodes) { cluster in
        let client = ["OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(ports.http)"]
        let produced = try await runLogctl(["produce", "--addr", cluster.addresses, "hello"], environment: client)
        try #require(produced.status == 0, "\(produced.errors)")
        let stages: Set = [
          "logctl produce", "send", "log.v1.Log/ProduceStream", "log.v1.Log/ProduceStream request", "propose", "commit",
          "write", "sync", "answer",
        ]
        let trace = try await eventually("every stage has come") { () -> [Span]? in
          let spans = spans()
          guard let root = spans.first(where: { $0.name == "logctl produce" }) else { return nil }
          let trace = spans.filter { $0.trace == root.trace }
          let members = trace.count { $0.name.hasPrefix("replicate to ") }
          return stages.isSubset(of: trace.map(\.name)) && members == 2 ? trace : nil
        }
        let byID = Dictionary(trace.map { ($0.id, $0) }) { first, _ in first }
        #expect(byID.count == trace.count)
        func path(_ span: Span) -> [String] { (byID[span.parent].map(path) ?? []) + [span.name] }
        let sync = try #require(trace.first { $0.name == "sync" })
        #expect(path(sync) == ["logctl produce", "send", "log.v1.Log/ProduceStream request", "commit", "sync"])
        #expect(trace.filter { $0.name == "logctl produce" || $0.name == "send" }.allSatisfy { $0.way == "http" })
        #expect(trace.allSatisfy { $0.end >= $0.start })
        #expect(Set(trace.map(\.service)) == ["logctl", "logd"])
        let leader = sync.instance
        let others = Set(cluster.nodes.map(\.name)).subtracting([leader])
        #expect(Set(trace.map(\.member)).subtracting([""]) == others)
      }
    }
  }

  @Test(
    "--check-config names the collector of a valid endpoint, and none for a wrong one",
    arguments: [
      ("http://127.0.0.1:4319", "http://127.0.0.1:4319"), ("https://otel.example", "https://otel.example:443"),
      ("http://[::1]:4319", "http://[::1]:4319"), ("otel.example:4318", nil), ("http://bücher.example", nil),
    ] as [(String, String?)])
  func checkedEndpoint(endpoint: String, origin: String?) async throws {
    let result = try await run(
      Products.path("logd"), ["--check-config"], environment: ["OTEL_EXPORTER_OTLP_ENDPOINT": endpoint])
    let expected = origin.map { ["# Traces go to \($0)/v1/traces (http/protobuf)"] } ?? []
    #expect(result.output.lines(containing: "Traces go to") == expected)
    #expect(result.errors.contains("no traces are sent") == (origin == nil), "\(result.errors)")
  }

  @Test("a collector that is not there costs nothing but the traces, and is told of once")
  func absentCollector() async throws {
    try await withCollector { ports, _, end in
      try await end()
      let directory = try TemporaryDirectory()
      let node = try await LogdProcess(
        dataDirectory: directory.file("data"),
        environment: [
          "OTEL_EXPORTER_OTLP_ENDPOINT": "http://127.0.0.1:\(ports.http)", "OTEL_BSP_SCHEDULE_DELAY": "10",
          "OTEL_BSP_EXPORT_TIMEOUT": "100",
        ])
      for _ in 0..<3 {
        let produced = try await runLogctl(["produce", "--addr", node.rpcAddress, "hello"])
        #expect(produced.status == 0, "\(produced.errors)")
      }
      try await eventually("it is told") { node.child.errors.contains("cannot send traces") ? true : nil }
      #expect(try await node.stop() == 0)
      #expect(node.child.errors.split(separator: "\n").count { $0.contains("cannot send traces") } == 1)
    }
  }
}
