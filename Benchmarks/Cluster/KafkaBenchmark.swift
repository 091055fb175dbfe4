/// The servers' processor time, beside Apache Kafka if KAFKA_HOME is set. beside_kafka.py has the loads.
struct KafkaBenchmark: Benchmark {
  static let name = "kafka"

  /// The script's table has more columns than ``ResultTable``, so it is printed as it is.
  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    print(try await ComparisonScript.output(of: "beside_kafka.py", in: environment))
    return []
  }
}
