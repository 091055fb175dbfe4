import Foundation

/// Three nodes beside three brokers of Apache Kafka, under Kafka's own tools and librdkafka. Needs KAFKA_HOME; beside_kafka.py has the loads.
struct KafkaBenchmark: Benchmark {
  static let name = "kafka"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    guard ProcessInfo.processInfo.environment["KAFKA_HOME"]?.isEmpty == false else {
      print("skipped: set KAFKA_HOME to an Apache Kafka 4.3")
      return []
    }
    return try await ComparisonScript.run("beside_kafka.py", in: environment)
  }
}
