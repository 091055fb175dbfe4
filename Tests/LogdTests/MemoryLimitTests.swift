import Broker
import ReplicaInterface
import Testing

@testable import Logd

struct MemoryLimitTests {
  private static let unlimited = "9223372036854771712\n"

  private func limits(_ membership: String, _ files: [String: String], status: String? = nil) -> ProcessLimits {
    let process = ["/proc/self/cgroup": membership, "/proc/self/status": status ?? ""]
    return ProcessLimits(machineCores: 16) { process[$0] ?? files[String($0.dropFirst("/sys/fs/cgroup/".count))] }
  }

  private func find(_ membership: String, _ files: [String: String]) -> Int? { limits(membership, files).memoryBytes }

  @Test func `Version 2 has one hierarchy, in which the lowest limit counts`() {
    #expect(find("0::/\n", ["memory.max": "1000\n"]) == 1000)
    #expect(find("0::/\n", ["memory.max": "max\n"]) == nil)
    #expect(find("0::/\n", ["memory.max": "1000\n", "memory.high": "900\n"]) == 900)
    #expect(find("0::/pod/a:b\n", ["pod/a:b/memory.max": "3000\n", "pod/memory.max": "2000\n"]) == 2000)
  }

  @Test func `Version 1 has a hierarchy for memory, of which a container may see only its own part`() {
    let membership = "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n0::/\n"
    #expect(find(membership, ["memory/memory.limit_in_bytes": "1000\n"]) == 1000)
    #expect(find(membership, ["memory/memory.limit_in_bytes": Self.unlimited]) == nil)
    #expect(find(membership, ["memory/other/memory.limit_in_bytes": "1000\n"]) == nil)
  }

  @Test(arguments: [(256, 100, false), (256, 130, true), (592, 250, false), (592, 260, true), (1024, 900, false)])
  func `Only a small container that fills up pays for page faults`(limit: Int, resident: Int, isTight: Bool) {
    #expect(HeapTrimmer(share: MemoryShare(limitBytes: limit << 20)).isTight(residentBytes: resident << 20) == isTight)
  }

  @Test func `Without the files there is no limit`() {
    let limits = ProcessLimits(machineCores: 16) { _ in nil }
    #expect(limits.memoryBytes == nil && limits.cores == 16)
  }

  @Test func `Version 1 shows the limit of a hidden parent`() {
    var files = ["memory/memory.limit_in_bytes": Self.unlimited]
    files["memory/memory.stat"] = "cache 7\nhierarchical_memory_limit 2000\nhierarchical_memsw_limit 900\n"
    #expect(find("4:memory:/ecs/task/container\n", files) == 2000)
    files["memory/memory.stat"] = "cache 7\nhierarchical_memory_limit \(Self.unlimited)"
    #expect(find("4:memory:/ecs/task/container\n", files) == nil)
  }

  @Test(
    arguments: [
      ("0::/a/b", ["a/b/cpu.max": "max 100000\n"], 16), ("0::/a/b", ["cpu.max": "50000 100000\n"], 1),
      ("0::/a/b", ["a/b/cpu.max": "800000 100000\n", "a/cpu.max": "350000 100000\n"], 3),
      ("0::/", ["cpu.max": "6400000 100000\n"], 16),
      ("3:cpu,cpuacct:/a/b", ["cpu/a/cpu.cfs_quota_us": "400000\n", "cpu/a/cpu.cfs_period_us": "100000\n"], 4),
      ("3:cpu,cpuacct:/a/b", ["cpu/a/cpu.cfs_quota_us": "-1\n", "cpu/a/cpu.cfs_period_us": "100000\n"], 16),
    ] as [(String, [String: String], Int)])
  func `The lowest CPU quota counts`(membership: String, files: [String: String], cores: Int) {
    #expect(limits(membership, files).cores == cores)
  }

  @Test func `Only the cores of the affinity count`() {
    #expect(limits("", [:], status: "Name:\tlogd\nCpus_allowed:\t01,0000000f\nCpus_allowed_list:\t0-3,32\n").cores == 5)
  }

  @Test(
    arguments: [
      (2, nil, nil, 0), (3, nil, nil, 1), (4, nil, nil, 2), (16, nil, nil, 4), (16, 512, nil, 0), (16, 1280, nil, 2),
      (16, 2048, nil, 4), (16, nil, 0, 0), (1, 512, 3, 3),
    ] as [(Int, Int?, Int?, Int)])
  func `Threads for sockets need cores and memory, unless they are set`(
    cores: Int, mebibytes: Int?, setting: Int?, expected: Int
  ) {
    var configuration = NodeConfiguration(nodeName: "a")
    configuration.ioThreads = setting
    let files = ["cpu.max": "\(cores) 1", "memory.max": mebibytes.map { "\($0 << 20)" } ?? "max"]
    #expect(configuration.ioThreadCount(within: limits("0::/", files)) == expected)
  }

  @Test(arguments: [(128, 32, 1), (256, 32, 1), (592, 128, 1), (1024, 256, 2), (8192, 256, 2)])
  func `The budget for clients follows the limit`(limit: Int, mebibytes: Int, decompressions: Int) {
    let limits = ClientMemory.Limits(share: MemoryShare(limitBytes: limit << 20))
    #expect(limits.bytes == mebibytes << 20)
    #expect(limits.decompressions == decompressions)
  }
}
