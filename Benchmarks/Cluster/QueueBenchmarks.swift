/// 100 workers on one partition, beside Apache Kafka if KAFKA_HOME is set.
struct QueueBenchmark: Benchmark {
  static let name = "queues"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try await ComparisonScript.run("queue_load.py", in: environment)
  }
}

/// A cluster with 1,000 queues and 100,000 records in backoff, beside the same cluster without them.
struct QueueStateBenchmark: Benchmark {
  static let name = "queue-state"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try await ComparisonScript.run("queue_state.py", in: environment)
  }
}
