import Foundation
import KubernetesClient
import TestSupport

/// Debian's Prometheus, on a port of its own, which reaches pods by way of the API server.
struct Prometheus {
  private static let program = "/usr/bin/prometheus"
  private static let tool = "/usr/bin/promtool"
  static let isInstalled = FileManager.default.fileExists(atPath: program)

  /// The targets scraped under one job, as a PodMonitor would have it.
  struct Job {
    var name: String
    var namespace: String
    var port: Int
    var pods: [String]
  }

  private let process: ChildProcess
  private let directory: TemporaryDirectory
  let url: String

  init(_ jobs: [Job]) async throws {
    directory = try TemporaryDirectory()
    let cluster = try ClusterConfiguration.kubeconfig(environment: ProcessInfo.processInfo.environment)
    let tls = [
      ("ca_file", cluster.certificateAuthority), ("cert_file", cluster.clientCertificate?.chain),
      ("key_file", cluster.clientCertificate?.key),
    ]
    var settings: [String: String] = [:]
    for (name, credential) in tls {
      guard let credential else { throw NeverHappened(description: "the kubeconfig has no \(name)") }
      try Data(credential.read()).write(to: URL(fileURLWithPath: directory.file(name)))
      settings[name] = directory.file(name)
    }
    let scrapes = jobs.map { job -> [String: Any] in
      [
        "job_name": job.name, "scheme": "https", "tls_config": settings, "honor_labels": true,
        "static_configs": job.pods.map { pod in
          [
            "targets": ["\(cluster.server.host):\(cluster.server.port)"],
            "labels": [
              "__metrics_path__": "/api/v1/namespaces/\(job.namespace)/pods/\(pod):\(job.port)/proxy/metrics",
              "instance": pod, "pod": pod,
            ],
          ]
        },
      ]
    }
    // YAML holds JSON, but for escaped slashes.
    let configuration = try JSONSerialization.data(
      withJSONObject: ["global": ["scrape_interval": "1s"], "scrape_configs": scrapes],
      options: .withoutEscapingSlashes)
    try configuration.write(to: URL(fileURLWithPath: directory.file("prometheus.yml")))
    let process = try ChildProcess(
      Self.program,
      [
        "--config.file=\(directory.file("prometheus.yml"))", "--storage.tsdb.path=\(directory.file("data"))",
        "--web.listen-address=127.0.0.1:0",
      ])
    let port = try await eventually("Prometheus is ready") { () -> Substring? in
      guard process.isRunning else { throw NeverHappened(description: "Prometheus ended: \(process.errors)") }
      // It listens before its database is open, and answers 503 until then.
      guard process.errors.contains("Server is ready to receive web requests") else { return nil }
      return process.errors.firstMatch(of: /msg="Listening on" address=127\.0\.0\.1:(\d+)/)?.1
    }
    self.process = process
    url = "http://127.0.0.1:\(port)"
  }

  /// Returns a query's current results, one per line; empty if there are none.
  func query(_ expression: String) async throws -> String {
    let result = try await run(Self.tool, ["query", "instant", url, expression])
    guard result.status == 0 else { throw NeverHappened(description: "\(expression): \(result.errors)") }
    return result.output.trimmingCharacters(in: .whitespacesAndNewlines)
  }

  static func test(rules path: String) async throws -> (status: Int32, output: String, errors: String) {
    try await run(tool, ["test", "rules", path])
  }
}
