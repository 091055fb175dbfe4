import CommitLog
import Foundation
import NIOCore
import ReplicatedState
import TestSupport

/// A cluster with the manifest of three years at 10 MB/s, beside one with a tenth of it.
struct AgedBenchmark: Benchmark {
  static let name = "aged"
  private static let sizes = ["whole": 900_000, "tenth": 90_000]
  private static let partitions = 12

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    for (name, count) in Self.sizes {
      try await prepare(MadeUpFiles(count: count, partitions: Self.partitions), in: "\(environment.directory)/\(name)")
    }
    return try await ComparisonScript.run("aged_load.py", in: environment)
  }

  /// Writes the data directory of node a, and the list that made_up_store.py reads.
  private func prepare(_ files: MadeUpFiles, in folder: String) async throws {
    try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
    let node = try await LogdProcess(
      dataDirectory: "\(folder)/a", arguments: ["--node-name", "a"])
    let result = try await TestSupport.run(
      Products.path("logctl"),
      ["topics", "create", "years", "--partitions", "\(files.partitions)", "--addr", node.rpcAddress])
    _ = try await node.stop()
    let log = try Log(directory: "\(folder)/a")
    guard result.status == 0, let cluster = log.metadata.clusterID else {
      throw NeverHappened(description: "no topic: \(result.errors)")
    }
    var keys = ""
    var tails = Data()
    try files.add(to: log, in: cluster) { file, tail in
      keys += "\(cluster)/files/\(file.name) \(file.bytes)\n"
      tail.withUnsafeReadableBytes { tails.append(contentsOf: $0) }
    }
    try keys.write(toFile: "\(folder)/keys", atomically: false, encoding: .utf8)
    try tails.write(to: URL(fileURLWithPath: "\(folder)/tails"))
  }
}
