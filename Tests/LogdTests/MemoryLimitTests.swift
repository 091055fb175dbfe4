import Broker
import ReplicaInterface
import Testing

@testable import Logd

struct MemoryLimitTests {
  private static let unlimited = "9223372036854771712\n"

  private func find(_ membership: String, _ files: [String: String]) -> Int? {
    MemoryLimit.find { $0 == "/proc/self/cgroup" ? membership : files[String($0.dropFirst("/sys/fs/cgroup/".count))] }
  }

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
    #expect(MemoryLimit.find { _ in nil } == nil)
  }

  @Test(arguments: [(128, 32, 1), (256, 32, 1), (592, 128, 1), (1024, 256, 2), (8192, 256, 2)])
  func `The budget for clients follows the limit`(limit: Int, mebibytes: Int, decompressions: Int) {
    let limits = ClientMemory.Limits(share: MemoryShare(limitBytes: limit << 20))
    #expect(limits.bytes == mebibytes << 20)
    #expect(limits.decompressions == decompressions)
  }
}
