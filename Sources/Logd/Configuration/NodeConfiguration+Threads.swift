import Basics
import ReplicaInterface

extension NodeConfiguration {
  /// An I/O thread adds 64 MiB to the budget for decompression, and has buffers of its own.
  private static let bytesPerIOThread = 128 << 20

  /// The setting, or else as many as there are cores for, and memory beyond the usual budgets.
  func ioThreadCount(within limits: ProcessLimits = .current) -> Int {
    let spareBytes = limits.memoryBytes.map { max(0, $0 - MemoryShare.ampleBytes) } ?? .max
    return ioThreads ?? min(IOThreads.count { $0 <= limits.cores }, spareBytes / Self.bytesPerIOThread)
  }
}
