import TestSupport

/// A scrape of the leader of three nodes, with 1,000 topics of 10 partitions and 1,000 groups that each lag in two of the topics.
/// Its effect on producers shows that the main event loop does not do the work.
struct ScrapeBenchmark: Benchmark {
  static let name = "scrape"

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let ports = try freePorts(2 * ServerCluster.size)
    let (kafka, ops) = (ports.prefix(ServerCluster.size).map(\.self), ports.suffix(ServerCluster.size).map(\.self))
    let cluster = try await ServerCluster.logd(environment, opsPorts: ops) { ["LOGD_KAFKA_PORT": "\(kafka[$0])"] }
    defer { withExtendedLifetime(cluster) {} }
    let leader = try await cluster.leader(environment.grpcGo)
    let result = try await TestSupport.run(
      ".venv/bin/python",
      ["Benchmarks/Python/scrape_load.py", "127.0.0.1:\(kafka[leader])", "127.0.0.1:\(ops[leader])"],
      within: .seconds(900))
    let figures = result.output.split(whereSeparator: \.isWhitespace).compactMap { Double($0) }
    guard result.status == 0, figures.count == 5 else { throw NeverHappened(description: "the load: \(result.errors)") }
    return [
      Measurement("a scrape with 10,000 partitions and 1,000 groups", ours: figures[0], unit: "ms"),
      Measurement("  the slowest of 100", ours: figures[1], unit: "ms"),
      Measurement("  its size", ours: figures[2], unit: "series"),
      Measurement(
        "  p99 of a producer meanwhile", ours: [figures[3]], peer: "without scrapes", values: [figures[4]], unit: "ms"),
    ]
  }
}
