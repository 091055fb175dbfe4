import NIOCore
import NIOPosix

/// Durable appends to three nodes, each record in a call of its own and on the disks of two before it is answered. The
/// peer is etcd: a `Put` of a key for each record.
struct ReplicatedUnaryBenchmark: Benchmark {
  static let name = "replicated-unary"
  private static let targets = [(callers: 1, ratio: 2.5), (64, 4), (256, 4)]

  func run(_ environment: BenchmarkEnvironment) async throws -> [Measurement] {
    let ours = try await ServerCluster.logd(environment)
    let etcd = try await ServerCluster.etcd(environment)
    var measurements: [Measurement] = []
    for (callers, ratio) in Self.targets {
      let turns = try await environment.grpcGo.load(
        [ours.target(kind: "produce"), etcd.target(kind: "put")], Load(callers: callers))
      measurements += [
        Measurement(
          "replicated Produce, \(callers) caller\(callers == 1 ? "" : "s")", ours: turns[0].rates, peer: "etcd",
          values: turns[1].rates, unit: "calls/s", goal: .ratioAtLeast(ratio)),
        .processorTime(turns[0], peer: "etcd", turns[1]),
      ]
      guard callers == 1 else { continue }
      var limits: [Double] = []
      for _ in turns[0] { limits.append(try await syncRate(in: environment.directory)) }
      measurements.append(
        Measurement(
          "  the disk's limit", ours: turns[0].rates, peer: "three bare loops", values: limits, unit: "calls/s",
          goal: .none))
    }
    return measurements
  }

  /// Syncs a second of one bare loop, beside one for each other node.
  private func syncRate(in directory: String) async throws -> Double {
    let (count, record) = (1000, ByteBuffer(repeating: 7, count: 256))
    let threads = NIOThreadPool(numberOfThreads: ServerCluster.size)
    threads.start()
    defer { threads.shutdownGracefully { _ in } }
    return try await withThrowingTaskGroup(of: Double.self) { tasks in
      for node in 0..<ServerCluster.size {
        tasks.addTask {
          try await threads.runIfActive {
            let loop = try BareLoop(
              path: "\(directory)/loop-\(node)", bytes: count * record.readableBytes, isWritten: true)
            return try .seconds(count) / ContinuousClock().measure { for _ in 0..<count { try loop.append(record) } }
          }
        }
      }
      var rates: [Double] = []
      for try await rate in tasks { rates.append(rate) }
      return median(rates)
    }
  }
}
