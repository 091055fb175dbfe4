import Foundation
import TestSupport
import Testing

extension ReplicationTests {
  /// The series of topics and groups. The checks are in Python, beside Kafka's clients.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct MetricsTests {
    private static let variables = ProcessInfo.processInfo.environment

    private func check(manifests: String, on cluster: LogdCluster) async throws {
      let result = try await run(
        Python.path, ["-B", "\(Python.scripts)/kafka_prometheus.py", manifests],
        environment: [
          "BROKERS": cluster.nodes.map { "\($0.host):9092" }.joined(separator: ","), "LOGCTL": Products.path("logctl"),
          "KAFKA_HOME": Self.variables["KAFKA_HOME"] ?? "",
        ], within: .seconds(1800))
      // Thrown and not recorded, for then the cluster tells what its nodes have logged.
      guard result.status == 0 else { throw NeverHappened(description: "\(result.errors.suffix(6000))") }
      print(result.output, terminator: "")
    }

    @Test(.enabled(if: variables["PROGLOG_MONITORING"] != nil, "run 'make release-check STAGES=monitoring'"))
    func `Prometheus answers the dashboards, and fires each alert about groups once`() async throws {
      try await LogdCluster.with(3, arguments: ["--max-metric-series", "400"]) { cluster in
        try await check(manifests: try #require(Self.variables["PROGLOG_MONITORING"]), on: cluster)
        #expect(cluster.nodes.map { $0.count("metrics leave out some topics or groups") } == [1, 1, 1])
      }
    }
  }
}
