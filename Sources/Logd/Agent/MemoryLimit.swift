import Basics
import CoreMetrics
import Logging
import ReplicaInterface

/// The most memory that the cgroups of this process allow it.
enum MemoryLimit {
  /// Version 1 of cgroups shows no limit as a number close to 2^63.
  private static let unlimitedBytes = 1 << 62

  /// Returns the files that may hold a limit: those of the process's own cgroup, and of all above it.
  ///
  /// A container often sees its own cgroup at the root of the mount, while the path is the host's. The walk ends there.
  ///
  /// - Parameter membership: the contents of `/proc/self/cgroup`.
  static func files(membership: String) -> [String] {
    membership.split(separator: "\n").flatMap { line -> [String] in
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3, fields[1].isEmpty || fields[1].split(separator: ",").contains("memory") else {
        return []
      }
      // Above memory.high, the kernel stalls the process, and a stalled leader causes an election.
      let (root, names) =
        fields[1].isEmpty
        ? ("/sys/fs/cgroup", ["memory.max", "memory.high"]) : ("/sys/fs/cgroup/memory", ["memory.limit_in_bytes"])
      let folders = fields[2].split(separator: "/").map(String.init)
      return (0...folders.count).flatMap { depth in
        names.map { ([root] + folders.prefix(depth) + [$0]).joined(separator: "/") }
      }
    }
  }

  /// Returns the limit in bytes, or nil if there is none or it cannot be read.
  static func find(reading read: (_ path: String) -> String?) -> Int? {
    files(membership: read("/proc/self/cgroup") ?? "").compactMap { path in
      read(path).flatMap { Int($0.prefix { !$0.isWhitespace }) }
    }.filter { $0 < unlimitedBytes }.min()
  }

  /// Reads the limit once, and logs what follows from it.
  static func share(logger: Logger) -> MemoryShare {
    let limit = find { (try? SmallFile.read($0)).map { String(decoding: $0, as: UTF8.self) } }
    guard let limit else { return .full }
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
