import TestSupport

/// Durable appends to a thousand topics of one cluster, beside the same to one topic and to the log that was there before
/// topics: all of them share its entries and its syncs. And what others notice of one that takes all it can get.
struct TopicsBenchmark: Benchmark {
  static let name = "topics"
  private static let topics = 1000
  private static let callers = 256
  /// They are created by programs, several at a time.
  private static let creators = 8

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let cluster = try await ServerCluster.logd(environment)
    let addresses = cluster.target(kind: "produce").addresses.joined(separator: ",")
    try await Self.logctl(["cluster", "upgrade", "--yes"], addresses)
    try await withThrowingTaskGroup(of: Void.self) { group in
      for creator in 0..<Self.creators {
        group.addTask {
          for number in stride(from: creator, to: Self.topics, by: Self.creators) {
            try await Self.logctl(["topics", "create", "t\(number)"], addresses)
          }
        }
      }
      try await group.waitForAll()
    }
    try await Self.logctl(["topics", "create", "quiet"], addresses)
    let turns = try await environment.grpcGo.load(
      ["topics-1000", "topics-1", "produce"].map { cluster.target(kind: $0) },
      // Many short rounds: the difference is smaller than what a shared machine varies from second to second.
      Load(callers: Self.callers, seconds: 0.3, rounds: 45))
    let streams = try await environment.grpcGo.load(
      ["topics-stream-1000", "topics-stream-1"].map { cluster.target(kind: $0) }, Load(recordsInFlight: 4096))
    return [
      Measurement(
        "ProduceStream to \(Self.topics) topics", ours: streams[0].rates, peer: "one topic", values: streams[1].rates,
        unit: "records/s"),
      .processorTime(streams[0], peer: "one topic", streams[1]),
      try await neighbour(
        quiet: cluster.target(kind: "topics-quiet"), greedy: cluster.target(kind: "topics-stream-1"), environment.grpcGo
      ),
      Measurement(
        "Produce to \(Self.topics) topics, \(Self.callers) callers", ours: turns[0].rates, peer: "one topic",
        values: turns[1].rates, unit: "calls/s"),
      .processorTime(turns[0], peer: "one topic", turns[1]),
      Measurement(
        "Produce to one topic, \(Self.callers) callers", ours: turns[1].rates, peer: "log.v1", values: turns[2].rates,
        unit: "calls/s"),
      .processorTime(turns[1], peer: "log.v1", turns[2]),
    ] + (try await besideJetStream(cluster, environment))
  }

  /// Both sync before they answer. Last, for a thousand Raft groups take processor time even when they are idle.
  private func besideJetStream(_ ours: ServerCluster, _ environment: BenchmarkEnvironment) async throws -> [Measurement]
  {
    let peer = try await ServerCluster.nats(environment, syncsAlways: true)
    defer { withExtendedLifetime((ours, peer)) {} }
    let streams = peer.target(kind: "jetstream-1000")
    _ = try await environment.grpcGo.leader(of: streams, within: .seconds(600))
    let turns = try await environment.grpcGo.load(
      [ours.target(kind: "topics-1000"), streams], Load(callers: Self.callers))
    return [
      Measurement(
        "Produce to \(Self.topics) topics, \(Self.callers) callers", ours: turns[0].rates, peer: "JetStream",
        values: turns[1].rates, unit: "calls/s"),
      .processorTime(turns[0], peer: "JetStream", turns[1]),
    ]
  }

  /// Calls to one topic, while a stream of batches takes all that it can get for another one.
  private func neighbour(
    quiet: GRPCGo.Target, greedy: GRPCGo.Target, _ grpcGo: GRPCGo
  ) async throws -> Measurement {
    var times: (alone: [Double], beside: [Double]) = ([], [])
    for _ in 0..<3 {
      times.alone.append(try await grpcGo.latency(quiet, callers: 4, seconds: 3))
      async let greed = grpcGo.load(
        [greedy],
        Load(recordsPerMessage: 100, recordsInFlight: 20_000, seconds: 5, rounds: 1, warmUpRounds: 0))
      times.beside.append(try await grpcGo.latency(quiet, callers: 4, seconds: 3))
      _ = try await greed
    }
    var measurement = Measurement(
      "p99 of calls to a topic beside a greedy one", ours: median(times.beside), unit: "ms")
    measurement.peer = ("alone", median(times.alone))
    measurement.ratio = median(zip(times.beside, times.alone).map { $0 / $1 })
    return measurement
  }

  static func logctl(_ arguments: [String], _ addresses: String) async throws {
    let result = try await TestSupport.run(
      Products.path("logctl"), arguments + ["--addr", addresses])
    guard result.status == 0 else {
      throw NeverHappened(description: "logctl \(arguments.joined(separator: " ")): \(result.errors)")
    }
  }
}
