/// Three nodes whose links have a limit or a delay, beside the release in EARLIER_LOGD if that is set. It needs root.
struct NetworkBenchmark: Benchmark {
  static let name = "network"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try await ComparisonScript.run("network_load.py", in: environment)
  }
}
