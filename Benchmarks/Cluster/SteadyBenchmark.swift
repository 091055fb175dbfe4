/// Latency and processor time at fixed rates, beside KAFKA_HOME and EARLIER_LOGD if they are set.
struct SteadyBenchmark: Benchmark {
  static let name = "steady"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try await ComparisonScript.run("steady_load.py", in: environment)
  }
}
