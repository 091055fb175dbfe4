import TestSupport

/// The cheapest call that a whole `logd` answers, beside grpc-go's own health service.
struct HealthBenchmark: Benchmark {
  static let name = "health"
  /// The client takes most of the processors, and single rounds differ by a third.
  private static let load = Load(callers: 256, rounds: 21)

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let logd = try await LogdProcess(dataDirectory: "\(environment.directory)/logd")
    let peer = try await environment.grpcGo.healthServer()
    let turns = try await environment.grpcGo.load(
      [
        .init(kind: "health", addresses: [logd.rpcAddress], processes: [logd.child.identifier]),
        .init(kind: "health", addresses: [peer.address], processes: [peer.child.identifier]),
      ], Self.load)
    withExtendedLifetime(peer) {}
    _ = try await logd.stop()
    return [
      Measurement(
        "health checks, \(Self.load.callers) callers", ours: turns[0].rates, peer: "grpc-go", values: turns[1].rates,
        unit: "calls/s"),
      .processorTime(turns[0], peer: "grpc-go", turns[1]),
    ]
  }
}
