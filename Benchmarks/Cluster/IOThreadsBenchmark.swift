import Foundation
import TestSupport

/// Measures how much work `--io-threads` takes off the leader's main event loop. With enough cores, that loop's time
/// for a record bounds the cluster's rate.
struct IOThreadsBenchmark: Benchmark {
  static let name = "io-threads"
  private static let rounds = 5

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let clusters = [
      try await ServerCluster.logd(environment, name: "threads") { _ in ["LOGD_IO_THREADS": "1"] },
      try await ServerCluster.logd(environment),
    ]
    let loads = [
      ("256 callers", "produce", Load(callers: 256, rounds: 1, warmUpRounds: 0)),
      ("one stream", "produce-stream", Load(recordsInFlight: 4096, rounds: 1, warmUpRounds: 0)),
    ]
    var measurements: [Measurement] = []
    for (name, kind, load) in loads {
      var (turns, main, io): ([[Turn]], [[Double]], [Double]) = ([[], []], [[], []], [])
      for _ in 0..<Self.rounds {
        for (place, cluster) in clusters.enumerated() {
          let leader = cluster.processes[try await cluster.leader(environment.grpcGo)]
          let before = try loopMicroseconds(of: leader)
          let turn = try await environment.grpcGo.load([cluster.target(kind: kind)], load)[0][0]
          let times = zip(try loopMicroseconds(of: leader), before).map { ($0 - $1) / turn.records }
          turns[place].append(turn)
          main[place] += times.prefix(1)
          io += times.dropFirst()
        }
      }
      measurements += [
        Measurement(
          "one I/O thread, \(name)", ours: turns[0].rates, peer: "none", values: turns[1].rates, unit: "records/s"),
        .processorTime(turns[0], peer: "none", turns[1]),
        Measurement(
          "  the leader's main loop", ours: main[0], peer: "none", values: main[1], unit: "µs a record"),
        Measurement("  its I/O thread", ours: median(io), unit: "µs a record"),
      ]
    }
    return measurements
  }

  /// Processor time of each event loop, the main one first: NIO numbers their threads as they are created.
  private func loopMicroseconds(of process: ChildProcess) throws -> [Double] {
    let tasks = "/proc/\(process.identifier)/task"
    return try FileManager.default.contentsOfDirectory(atPath: tasks).compactMap { task -> (String, Double)? in
      // Other threads come and go.
      guard let name = try? String(contentsOfFile: "\(tasks)/\(task)/comm", encoding: .utf8), name.hasPrefix("NIO-ELT")
      else { return nil }
      let statistics = try String(contentsOfFile: "\(tasks)/\(task)/schedstat", encoding: .utf8)
      return Double(statistics.prefix(while: \.isNumber)).map { (name, $0 / 1000) }
    }.sorted(by: <).map(\.1)
  }
}
