import Foundation
import TestSupport

/// Three nodes beside three brokers of Apache Kafka, under Kafka's own tools and librdkafka. Needs KAFKA_HOME; beside_kafka.py has the loads.
struct KafkaBenchmark: Benchmark {
  static let name = "kafka"

  /// As beside_kafka.py prints it.
  private struct Row: Decodable {
    var name: String
    var unit: String
    var peer: String
    var ours: [Double]
    var theirs: [Double]?

    var measurement: Measurement {
      guard let theirs else { return Measurement(name, ours: median(ours), unit: unit) }
      return Measurement(name, ours: ours, peer: peer, values: theirs, unit: unit)
    }
  }

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    guard ProcessInfo.processInfo.environment["KAFKA_HOME"]?.isEmpty == false else {
      print("skipped: set KAFKA_HOME to an Apache Kafka 4.3")
      return []
    }
    let result = try await TestSupport.run(
      ".venv/bin/python", ["-B", "Benchmarks/Python/beside_kafka.py", environment.directory],
      environment: [
        "PYTHONPATH": "Tests/ClusterTests/Python", "LOGD": Products.path("logd"), "LOGCTL": Products.path("logctl"),
      ], within: .seconds(3 * 3600))
    guard result.status == 0 else { throw NeverHappened(description: "beside_kafka.py: \(result.errors)") }
    return try result.output.split(separator: "\n").map {
      try JSONDecoder().decode(Row.self, from: Data($0.utf8)).measurement
    }
  }
}
