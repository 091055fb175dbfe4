import CommitLog
import Foundation
import LogFormat
import TestSupport

/// Measures the cost of 10,000 partitions to a node that is started with them, each with a few records, beside the same
/// records in one partition.
struct PartitionsBenchmark: Benchmark {
  static let name = "partitions"
  private static let partitions = 10_000
  private static let records = 100_000

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let one = try await cost(of: 1, in: "\(environment.directory)/one")
    let many = try await cost(of: Self.partitions, in: "\(environment.directory)/many")
    return [
      Measurement("memory for 10,000 idle partitions", ours: many.memory - one.memory, unit: "MiB"),
      Measurement("opening a log with them, killed before", ours: many.seconds, unit: "s"),
    ]
  }

  private func cost(of partitions: Int, in directory: String) async throws -> (memory: Double, seconds: Double) {
    let first = try await LogdProcess(dataDirectory: directory)
    let input = directory + ".json"
    try (0..<Self.records).map { #"{"key":"\#($0)","value":"v"}"# + "\n" }.joined()
      .write(toFile: input, atomically: false, encoding: .utf8)
    for command in [
      ["cluster", "upgrade", "--yes"], ["topics", "create", "t", "--partitions", "\(partitions)"],
      ["produce", "--quiet", "--topic", "t", "--input", "json", "--file", input],
    ] { try await TopicsBenchmark.logctl(command, first.rpcAddress) }
    try await first.crash()
    let opening = try ContinuousClock().measure { _ = try Log(directory: directory) }
    let second = try await LogdProcess(dataDirectory: directory)
    // It has applied its whole log once it answers this.
    try await TopicsBenchmark.logctl(["topics", "list"], second.rpcAddress)
    return (try ProcessMemory(process: second.child).resident(), opening / .seconds(1))
  }
}
