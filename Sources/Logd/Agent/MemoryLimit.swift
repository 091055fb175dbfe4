import CoreMetrics
import Logging
import ReplicaInterface

/// The most memory that the cgroups of this process allow it.
enum MemoryLimit {
  /// Logs what follows from the limit.
  static func share(logger: Logger) -> MemoryShare {
    guard let limit = ProcessLimits.current.memoryBytes else { return .full }
    Gauge(label: "proglog_memory_limit_bytes").record(limit)
    var metadata: Logger.Metadata = ["limit": "\(limit >> 20) MiB"]
    if limit < MemoryShare.leastBytes {
      metadata["what_to_do"] = "allow at least \(MemoryShare.leastBytes >> 20) MiB: see docs/operating/sizing.md#memory"
      logger.warning("the memory limit is too low: under load, the kernel can kill this node", metadata: metadata)
    } else if limit < MemoryShare.ampleBytes {
      logger.notice("caches, queues and tables are smaller than usual, to fit the memory limit", metadata: metadata)
    }
    return MemoryShare(limitBytes: limit)
  }
}
