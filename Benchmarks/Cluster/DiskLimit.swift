import NIOCore
import NIOPosix

extension Measurement {
  /// A cluster's rates beside those of a bare loop for each node, all on the one disk.
  ///
  /// - Parameters:
  ///   - bytes: of a record, as it is stored.
  ///   - recordsPerWrite: how many share a sync.
  static func diskLimit(
    _ ours: [Double], unit: String, writes: Int, bytes: Int, recordsPerWrite: Int = 1, in directory: String
  ) async throws -> Measurement {
    let value = ByteBuffer(repeating: 7, count: bytes * recordsPerWrite)
    var limits: [Double] = []
    for _ in ours {
      // As in the log, only small writes find their blocks zeroed.
      let rate = try await syncRate(of: value, count: writes, isWritten: recordsPerWrite == 1, in: directory)
      limits.append(rate * Double(recordsPerWrite))
    }
    return Measurement(
      "  the disk's limit", ours: ours, peer: "three bare loops", values: limits, unit: unit)
  }

  /// Syncs a second of the middle loop, which is what a quorum waits for.
  private static func syncRate(
    of value: ByteBuffer, count: Int, isWritten: Bool, in directory: String
  ) async throws -> Double {
    let threads = NIOThreadPool(numberOfThreads: ServerCluster.size)
    threads.start()
    defer { threads.shutdownGracefully { _ in } }
    return try await withThrowingTaskGroup(of: Double.self) { tasks in
      for node in 0..<ServerCluster.size {
        tasks.addTask {
          try await threads.runIfActive {
            let loop = try BareLoop(
              path: "\(directory)/loop-\(node)", bytes: count * value.readableBytes, isWritten: isWritten)
            return try .seconds(count) / ContinuousClock().measure { for _ in 0..<count { try loop.append(value) } }
          }
        }
      }
      var rates: [Double] = []
      for try await rate in tasks { rates.append(rate) }
      return median(rates)
    }
  }
}
