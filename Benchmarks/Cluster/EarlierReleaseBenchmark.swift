import Foundation
import TestSupport

/// Measures the cost of topic `log` in a cluster that can have topics and merged files, beside each release that `make
/// test-upgrade` has built.
struct EarlierReleaseBenchmark: Benchmark {
  static let name = "earlier"
  private static let releases = ".build/releases"
  /// Many, for a difference of a few percent is to be told from noise.
  private static let rounds = 15
  private static let allocationRounds = 5

  /// The loads are grouped by the number of nodes.
  private static let loads: [(nodes: Int, loads: [(name: String, kind: String, load: Load)])] = [
    (1, [1, 64, 256].map { ("one node, calls of \($0)", "produce", Load(callers: $0, rounds: rounds)) }),
    (
      ServerCluster.size,
      [1, 64, 256].map { ("calls of \($0)", "produce", Load(callers: $0, rounds: rounds)) }
        + [256, 1024, 4096].map {
          ("a stream, \($0) in flight", "produce-stream", Load(recordsInFlight: $0, rounds: rounds))
        }
        + [("batches of 100", "produce-stream", Load(recordsPerMessage: 100, recordsInFlight: 20_000, rounds: rounds))]
    ),
  ]

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    var measurements: [Measurement] = []
    for commit in (try? FileManager.default.contentsOfDirectory(atPath: Self.releases)) ?? [] {
      let peer = String(commit.prefix(7))
      for (nodes, loads) in Self.loads {
        let ours = try await ServerCluster(environment, name: "beside-\(commit)-of-\(nodes)", size: nodes)
        let earlier = try await ServerCluster(
          environment, program: "\(Self.releases)/\(commit)/logd", name: "\(commit)-of-\(nodes)", size: nodes)
        defer { withExtendedLifetime((ours, earlier)) {} }
        for (name, kind, load) in loads {
          let turns = try await environment.grpcGo.load([ours.target(kind: kind), earlier.target(kind: kind)], load)
          let written = turns.map { $0.map { $0.bytesWritten(perByteOf: load.recordBytes, replicas: nodes) } }
          measurements += [
            Measurement(
              name, ours: turns[0].rates, peer: peer, values: turns[1].rates, unit: "records/s"),
            Measurement(
              "  the servers' processor time", ours: turns[0].processorMicroseconds, peer: peer,
              values: turns[1].processorMicroseconds, unit: "µs a record"),
            Measurement(
              "  written to a disk", ours: written[0], peer: peer, values: written[1], unit: "bytes a byte"
            ),
          ]
        }
      }
      measurements += try await allocations(environment, of: commit, peer: peer)
    }
    return measurements
  }

  /// In clusters of their own, because counting takes time.
  private func allocations(
    _ environment: BenchmarkEnvironment, of commit: String, peer: String
  ) async throws -> [Measurement] {
    let library = try await AllocationCounter.build()
    let ours = try await CountedCluster(environment, library: library, name: "counted-beside-\(commit)")
    let earlier = try await CountedCluster(
      environment, library: library, program: "\(Self.releases)/\(commit)/logd", name: "counted-\(commit)")
    var measurements: [Measurement] = []
    for (name, records, bytes) in [("a stream", 1, 128), ("batches of 100", 100, 1280)] {
      var rounds: [(ours: CountedCluster.Counts, earlier: CountedCluster.Counts)] = []
      for _ in 0..<Self.allocationRounds {
        try await rounds.append(
          (
            ours.count(records: records, bytes: bytes),
            earlier.count(records: records, bytes: bytes)
          ))
      }
      for (role, node) in [("leader", \CountedCluster.Counts.leader), ("follower", \.follower)] {
        measurements.append(
          Measurement(
            "allocations, \(name): \(role)", ours: rounds.map { $0.ours[keyPath: node] * Double(records) }, peer: peer,
            values: rounds.map { $0.earlier[keyPath: node] * Double(records) }, unit: "a message"))
      }
    }
    return measurements
  }
}
