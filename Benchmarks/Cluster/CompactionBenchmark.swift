import Foundation

/// Disk space and processor time of compaction with each codec, beside Apache Kafka. It needs KAFKA_HOME.
struct CompactionBenchmark: Benchmark {
  static let name = "compaction"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    guard ProcessInfo.processInfo.environment["KAFKA_HOME"]?.isEmpty == false else {
      print("skipped: set KAFKA_HOME to an Apache Kafka 4.3")
      return []
    }
    return try await ComparisonScript.run("compaction_load.py", in: environment)
  }
}
