import Foundation
import TestSupport

/// What topic `log` costs in a cluster that can have topics and merged files, beside each release that `make test-upgrade` has built.
struct EarlierReleaseBenchmark: Benchmark {
  static let name = "earlier"
  private static let releases = ".build/releases"
  /// Many, for a difference of a few percent is to be told from noise.
  private static let rounds = 15

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let ours = try await ServerCluster.logd(environment)
    try await TopicsBenchmark.logctl(["cluster", "upgrade", "--yes"], ours.target(kind: "produce").addresses[0])
    let loads = [
      ("64 callers", "produce", Load(callers: 64, rounds: Self.rounds)),
      ("a stream", "produce-stream", Load(rounds: Self.rounds)),
      ("batches of 100", "produce-stream", Load(recordsPerMessage: 100, recordsInFlight: 20_000, rounds: Self.rounds)),
    ]
    var measurements: [Measurement] = []
    for commit in (try? FileManager.default.contentsOfDirectory(atPath: Self.releases)) ?? [] {
      let (earlier, peer) = (
        try await ServerCluster.logd(environment, program: "\(Self.releases)/\(commit)/logd", name: commit),
        String(commit.prefix(7))
      )
      defer { withExtendedLifetime((ours, earlier)) {} }
      for (name, kind, load) in loads {
        let turns = try await environment.grpcGo.load([ours.target(kind: kind), earlier.target(kind: kind)], load)
        let written = turns.map {
          $0.map { $0.bytesWritten(perByteOf: load.recordBytes, replicas: ServerCluster.size) }
        }
        measurements += [
          Measurement(
            "topic log, \(name)", ours: turns[0].rates, peer: peer, values: turns[1].rates, unit: "records/s",
            goal: .none),
          .processorTime(turns[0], peer: peer, turns[1]),
          Measurement(
            "  written to a disk", ours: written[0], peer: peer, values: written[1], unit: "bytes a byte", goal: .none),
        ]
      }
    }
    return measurements
  }
}
