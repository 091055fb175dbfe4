import Foundation
import TestSupport

/// Measures a node's memory: idle, with 10,000 idle connections, and once they have gone. A second time must take no
/// more than the first.
struct MemoryBenchmark: Benchmark {
  static let name = "memory"
  private static let connections = 10_000

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    try evictFromPageCache(Products.path("logd"))
    let logd = try await LogdProcess(dataDirectory: "\(environment.directory)/logd")
    let memory = ProcessMemory(process: logd.child)
    let idle = try memory.resident()
    var held: [Double] = []
    for _ in 0..<2 {
      let clients = try await environment.grpcGo.idleConnections(Self.connections, to: logd.rpcAddress)
      held.append(try memory.resident())
      clients.send(SIGTERM)
      try await clients.ended()
      try await eventually("logd has closed its connections") {
        try descriptors(logd) < Self.connections / 2 ? true : nil
      }
    }
    let after = try memory.resident()
    return [
      Measurement("idle logd", ours: idle, unit: "MiB"),
      Measurement("logd with 10,000 idle connections", ours: held[0], unit: "MiB"),
      Measurement(
        "an idle connection", ours: (held[0] - idle) * 1024 / Double(Self.connections), unit: "KiB"),
      Measurement("logd with 10,000 others after them", ours: held[1], unit: "MiB"),
      Measurement("logd when they have gone", ours: after, unit: "MiB"),
    ]
  }

  /// The linker leaves the program cached in pieces of megabytes, each of which counts as resident once a byte of it is used. An installed
  /// program is read from the disk.
  private func evictFromPageCache(_ path: String) throws {
    let file = try FileHandle(forReadingFrom: URL(fileURLWithPath: path))
    try file.synchronize()
    posix_fadvise(file.fileDescriptor, 0, 0, POSIX_FADV_DONTNEED)
  }

  private func descriptors(_ process: LogdProcess) throws -> Int {
    try FileManager.default.contentsOfDirectory(atPath: "/proc/\(process.child.identifier)/fd").count
  }
}
