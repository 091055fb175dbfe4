import Basics
import NIOCore

/// The memory and the cores that this process may use, as its cgroups and its CPU affinity allow.
struct ProcessLimits {
  /// Read once, so that all budgets follow from the same limits.
  static let current = ProcessLimits(machineCores: System.coreCount) { path in
    (try? SmallFile.read(path)).map { String(decoding: $0, as: UTF8.self) }
  }

  /// Version 1 of cgroups shows no limit as a number close to 2^63.
  private static let unlimitedBytes = 1 << 62

  /// nil: there is no limit, or it cannot be read.
  let memoryBytes: Int?
  /// At least one. A fraction of a core does not count.
  let cores: Int

  /// - Parameter read: returns the contents of a file, or nil.
  init(machineCores: Int, reading read: (_ path: String) -> String?) {
    func words(in path: String, after label: String = "") -> [Substring] {
      let line = read(path)?.split(separator: "\n").first { $0.hasPrefix(label) }
      return line?.dropFirst(label.count).split(whereSeparator: \.isWhitespace) ?? []
    }
    func numbers(in path: String, after label: String = "") -> [Int] {
      words(in: path, after: label).compactMap { Int($0) }
    }

    let membership = read("/proc/self/cgroup") ?? ""
    var memory: [Int] = []
    // Each has microseconds of CPU time, and their period. Without a quota, the first is "max" or -1.
    var quotas: [[Int]] = []
    for folder in Self.folders(of: nil, in: membership) {
      // Above memory.high, the kernel stalls the process, and a stalled leader causes an election.
      memory += numbers(in: "\(folder)/memory.max") + numbers(in: "\(folder)/memory.high")
      quotas.append(numbers(in: "\(folder)/cpu.max"))
    }
    for folder in Self.folders(of: "memory", in: membership) {
      memory += numbers(in: "\(folder)/memory.limit_in_bytes")
      // This includes the parents that a container cannot see, such as its task on Amazon ECS.
      memory += numbers(in: "\(folder)/memory.stat", after: "hierarchical_memory_limit ")
    }
    for folder in Self.folders(of: "cpu", in: membership) {
      quotas.append(numbers(in: "\(folder)/cpu.cfs_quota_us") + numbers(in: "\(folder)/cpu.cfs_period_us"))
    }
    var coreLimits = quotas.filter { $0.count == 2 && $0[0] > 0 && $0[1] > 0 }.map { $0[0] / $0[1] }
    if let mask = words(in: "/proc/self/status", after: "Cpus_allowed:").first {
      coreLimits.append(mask.compactMap(\.hexDigitValue).reduce(0) { $0 + $1.nonzeroBitCount })
    }
    memoryBytes = memory.filter { $0 < Self.unlimitedBytes }.min()
    cores = max(1, coreLimits.reduce(machineCores, min))
  }

  /// Returns the folder of the process's own cgroup, and those of all above it.
  ///
  /// A container often sees its own cgroup at the root of the mount, while the path is the host's. Only the root exists then.
  ///
  /// - Parameters:
  ///   - controller: of version 1; nil for the one hierarchy of version 2.
  ///   - membership: the contents of `/proc/self/cgroup`.
  private static func folders(of controller: Substring?, in membership: String) -> [String] {
    let root = controller.map { "/sys/fs/cgroup/\($0)" } ?? "/sys/fs/cgroup"
    return membership.split(separator: "\n").flatMap { line -> [String] in
      let fields = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard fields.count == 3, controller.map(fields[1].split(separator: ",").contains) ?? fields[1].isEmpty else {
        return []
      }
      let names = fields[2].split(separator: "/").map(String.init)
      return (0...names.count).map { ([root] + names.prefix($0)).joined(separator: "/") }
    }
  }
}
