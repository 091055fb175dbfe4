import Foundation
import TestSupport

/// `logctl mirror run` and MirrorMaker 2 copy the same backlog from Apache Kafka, each into three new nodes. Needs KAFKA_HOME.
struct MirrorBenchmark: Benchmark {
  static let name = "mirror"
  /// As mirror_load.py names them.
  private static let backlogs = [("plain", "1 kB records"), ("lz4", "200-byte records with lz4")]
  /// Our rate, memory and processor time in a round, and then MirrorMaker's.
  private static let figuresOfRound = 6

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    guard ProcessInfo.processInfo.environment["KAFKA_HOME"]?.isEmpty == false else {
      print("skipped: set KAFKA_HOME to an Apache Kafka 4.3")
      return []
    }
    var rows: [Measurement] = []
    for (backlog, title) in Self.backlogs {
      let rounds = try await measure(backlog, environment)
      func row(_ name: String, _ column: Int, _ unit: String) -> Measurement {
        Measurement(
          name, ours: rounds.map { $0[column] }, peer: "MirrorMaker 2",
          values: rounds.map { $0[column + Self.figuresOfRound / 2] }, unit: unit)
      }
      rows += [
        row("a mirror copies \(title)", 0, "MB/s"),
        row("  the copier's peak memory", 1, "MiB"),
        row("  the copier's processor time", 2, "s/GB"),
      ]
    }
    return rows
  }

  private func measure(_ backlog: String, _ environment: BenchmarkEnvironment) async throws -> [[Double]] {
    let result = try await TestSupport.run(
      ".venv/bin/python", ["-B", "Benchmarks/Python/mirror_load.py", backlog, environment.directory],
      environment: [
        "PYTHONPATH": "Tests/ClusterTests/Python", "LOGD": Products.path("logd"), "LOGCTL": Products.path("logctl"),
      ], within: .seconds(1800))
    let rounds = result.output.split(separator: "\n").map { $0.split(separator: " ").compactMap { Double($0) } }
    guard result.status == 0, !rounds.isEmpty, rounds.allSatisfy({ $0.count == Self.figuresOfRound }) else {
      throw NeverHappened(description: "\(backlog): \(result.errors)")
    }
    return rounds
  }
}
