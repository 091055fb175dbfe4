import TestSupport

/// Three nodes, empty and then with a million pairs of producer and partition, 10,000 groups and 500,000 offsets.
struct LargeStateBenchmark: Benchmark {
  static let name = "large-state"
  /// The million, and as many as keep it below the alert.
  private static let producerPairs = 1_300_000

  private struct Figures {
    /// The latency of one record at a time, in milliseconds.
    var p99, slowest: Double
    /// The leader's memory, in MiB.
    var memory: Double
    /// Until a follower that was killed answers again, in milliseconds.
    var restart: Double
  }

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let kafka = try freePorts(ServerCluster.size)
    let cluster = try await ServerCluster.logd(environment) {
      ["LOGD_KAFKA_PORT": "\(kafka[$0])"]
    }
    defer { withExtendedLifetime(cluster) {} }
    let leader = try await cluster.leader(environment.grpcGo)
    let address = cluster.target(kind: "produce").addresses[leader]
    for command in [["upgrade", "--yes"], ["limits", "--producer-pairs", "\(Self.producerPairs)"]] {
      try await eventually("logctl cluster \(command[0])") {
        try await TestSupport.run(Products.path("logctl"), ["cluster"] + command + ["--addr", address]).status == 0
          ? () : nil
      }
    }

    func load(_ step: String, figures count: Int) async throws -> [Double] {
      let result = try await TestSupport.run(
        ".venv/bin/python", ["Benchmarks/Python/state_load.py", step, "127.0.0.1:\(kafka[leader])"],
        within: .seconds(900))
      let figures = result.output.split(whereSeparator: \.isWhitespace).compactMap { Double($0) }
      guard result.status == 0, figures.count == count else {
        throw NeverHappened(description: "\(step): \(result.errors)")
      }
      return figures
    }

    func measure() async throws -> Figures {
      let latency = try await load("latency", figures: 2)
      let memory = try ProcessMemory(process: cluster.processes[leader]).resident()
      let follower = (leader + 1) % ServerCluster.size
      try await cluster.crash(follower)
      let start = ContinuousClock.now
      try cluster.restart(follower)
      _ = try await cluster.records(of: follower, environment.grpcGo)
      return Figures(p99: latency[0], slowest: latency[1], memory: memory, restart: (.now - start) / .milliseconds(1))
    }

    let empty = try await measure()
    _ = try await load("fill", figures: 0)
    let full = try await measure()
    let join = try await load("join", figures: 3)

    func row(
      _ name: String, _ figure: KeyPath<Figures, Double>, _ unit: String
    ) -> Measurement {
      Measurement(
        name, ours: [full[keyPath: figure]], peer: "empty", values: [empty[keyPath: figure]], unit: unit)
    }
    return [
      row("p99 of a producer, with large tables", \.p99, "ms"),
      row("  its slowest record", \.slowest, "ms"),
      row("  the leader's memory", \.memory, "MiB"), row("  a follower's start after a kill", \.restart, "ms"),
      Measurement("partitions that move when member 201 joins", ours: join[0], unit: "of 400"),
      Measurement(
        "  the longest pause of others", ours: [join[2]], peer: "before", values: [join[1]], unit: "ms"),
    ]
  }
}
