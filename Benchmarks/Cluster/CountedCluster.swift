import TestSupport

/// A cluster of logd whose allocations are counted, on the leader and on one follower.
struct CountedCluster {
  /// The counts per record.
  struct Counts {
    var leader: Double
    var follower: Double
  }

  private let grpcGo: GRPCGo
  private let cluster: ServerCluster
  private let counters: (leader: AllocationCounter, follower: AllocationCounter)

  /// - Parameter library: from ``AllocationCounter/build()``.
  init(
    _ environment: BenchmarkEnvironment, library: String, program: String = Products.path("logd"),
    name: String
  ) async throws {
    let all = try (0..<ServerCluster.size).map {
      try AllocationCounter(library: library, file: "\(environment.directory)/\(name)-allocations-\($0)")
    }
    grpcGo = environment.grpcGo
    cluster = try await ServerCluster(environment, program: program, name: name) { all[$0].variables }
    let leader = try await cluster.leader(grpcGo)
    counters = (all[leader], all[(leader + 1) % ServerCluster.size])
  }

  /// Under one stream whose messages have that many records.
  func count(records: Int, bytes: Int) async throws -> Counts {
    let load = Load(
      recordBytes: bytes, recordsPerMessage: records, recordsInFlight: records == 1 ? 1024 : 20 * records,
      rounds: 1, warmUpRounds: 0)
    let before = try (counters.leader.count(), counters.follower.count())
    let turns = try await grpcGo.load([cluster.target(kind: "produce-stream")], load)
    let produced = turns[0].reduce(0) { $0 + $1.records }
    return try Counts(
      leader: (counters.leader.count() - before.0) / produced,
      follower: (counters.follower.count() - before.1) / produced)
  }
}
