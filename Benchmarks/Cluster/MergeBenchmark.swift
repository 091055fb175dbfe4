import Foundation
import TestSupport

/// Three nodes, each on a file system of 200 MB, take six times that much: 40 topics of mixed retention and a compacted one. What
/// their disks hold, and what producers notice beside a first period in which everything is kept. Mounting needs root.
struct MergeBenchmark: Benchmark {
  static let name = "merge"
  private static let segmentBytes = 8 << 20
  private static let seconds = ProcessInfo.processInfo.environment["PROGLOG_MERGE_SECONDS"].flatMap(Int.init) ?? 600

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    guard SmallDisk.isAvailable else { return [] }
    let disks = (1...ServerCluster.size).map { "\(environment.directory)/logd-\($0)" }
    let result: Result<[Measurement], any Error>
    do {
      for disk in disks {
        _ = try await output(
          "/bin/sh",
          [
            "-ec",
            #"mkdir "$0"; fallocate -l 200MB "$0.img"; mkfs.ext4 -q -b 4096 -m 0 -N 2048 "$0.img"; mount -o loop "$0.img" "$0""#,
            disk,
          ])
      }
      result = .success(try await measure(on: disks, environment))
    } catch { result = .failure(error) }
    // In a task of its own, for this one may be cancelled.
    _ = try await Task { try await TestSupport.run("/usr/bin/umount", ["--lazy"] + disks) }.value
    return try result.get()
  }

  private func measure(on disks: [String], _ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let ports = try freePorts(ServerCluster.size)
    let cluster = try await ServerCluster.logd(environment) {
      [
        "LOGD_KAFKA_PORT": "\(ports[$0])",
        "LOGD_MAX_STORE_BYTES": "\(Self.segmentBytes)",
      ]
    }
    defer { withExtendedLifetime(cluster) {} }
    let address = cluster.target(kind: "produce").addresses[0]
    try await TopicsBenchmark.logctl(["cluster", "upgrade", "--yes"], address)
    let arguments = [
      "Benchmarks/Python/merge_load.py", "127.0.0.1:\(ports[0])", address, Products.path("logctl"), "\(Self.seconds)",
      "\(Self.segmentBytes)",
    ]
    let figures = try await output(".venv/bin/python", arguments + disks).split(whereSeparator: \.isWhitespace)
      .compactMap { Double($0) }
    guard figures.count == 4 else { throw NeverHappened(description: "the load printed \(figures)") }
    return [
      Measurement(
        "p99 of producers while merging", ours: [figures[1]], peer: "before", values: [figures[0]], unit: "ms"),
      Measurement(
        "fullest disk at its worst", ours: [figures[2]], peer: "1.5 live + 4 segments", values: [figures[3]],
        unit: "MB"),
    ]
  }

  private func output(_ program: String, _ arguments: [String]) async throws -> String {
    let result = try await TestSupport.run(
      program, arguments, within: .seconds(Self.seconds + 300))
    guard result.status == 0 else { throw NeverHappened(description: "\(program): \(result.errors)") }
    return result.output
  }
}
