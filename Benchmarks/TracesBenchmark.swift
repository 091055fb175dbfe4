import TestSupport

/// The cost of tracing: a server that samples 1 % of the calls and writes their traces to a file, beside one with tracing off, under the same
/// load.
struct TracesBenchmark: Benchmark {
  static let name = "traces"
  /// The cost is within the noise of a single round, so there are many.
  private static let rounds = 15

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let plain = try await LogdProcess(dataDirectory: "\(environment.directory)/plain")
    let followed = try await LogdProcess(
      dataDirectory: "\(environment.directory)/followed",
      arguments: ["--traces-file", "\(environment.directory)/traces.json"],
      environment: ["OTEL_TRACES_SAMPLER": "parentbased_traceidratio", "OTEL_TRACES_SAMPLER_ARG": "0.01"])
    let turns = try await environment.grpcGo.load(
      [
        .init(kind: "produce", addresses: [followed.rpcAddress], processes: [followed.child.identifier]),
        .init(kind: "produce", addresses: [plain.rpcAddress], processes: [plain.child.identifier]),
      ], Load(callers: 64, rounds: Self.rounds))
    _ = try await followed.stop()
    _ = try await plain.stop()
    return [
      Measurement(
        "tracing 1 % of Produce, 64 callers", ours: turns[0].rates, peer: "tracing off", values: turns[1].rates,
        unit: "calls/s"),
      .processorTime(turns[0], peer: "tracing off", turns[1]),
    ]
  }
}
