import Foundation
import TestSupport

/// A script of Benchmarks/Python that starts its own clusters and prints rows of the table as lines of JSON.
enum ComparisonScript {
  /// As the script prints it.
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

  static func run(_ script: String, in environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try await output(of: script, in: environment).split(separator: "\n").map {
      try JSONDecoder().decode(Row.self, from: Data($0.utf8)).measurement
    }
  }

  /// Runs a script and returns what it has printed, in whatever format.
  static func output(of script: String, in environment: BenchmarkEnvironment) async throws -> String {
    let result = try await TestSupport.run(
      ".venv/bin/python", ["-B", "Benchmarks/Python/\(script)", environment.directory],
      environment: [
        "PYTHONPATH": "Tests/ClusterTests/Python:Tests/Scenarios", "LOGD": Products.path("logd"),
        "LOGCTL": Products.path("logctl"),
      ], within: .seconds(3 * 3600))
    guard result.status == 0 else { throw NeverHappened(description: "\(script): \(result.errors)\(result.output)") }
    return result.output
  }
}
