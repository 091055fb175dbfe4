import Foundation
import TestSupport
import Testing

/// A topic fills the disks behind another one that must stay, and is deleted.
@Suite(
  .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"), .serialized,
  .enabled(if: SmallDisk.isAvailable, "needs root, to mount a small file system"))
struct RunawayTopicTests {
  private static let segmentBytes = 2 << 20
  private static let arguments = ["--max-store-bytes", "\(segmentBytes)", "--retention-interval", "200ms"]
  /// 10 MiB of it must stay free.
  private static let diskBytes = 44 << 20
  private static let recordsInMebibyte = 32
  private static let record = String(repeating: "x", count: (1 << 20) / recordsInMebibyte - 1) + "\n"
  private static let gauge = "proglog_producers_refused{reason=\"disk_space_low\"}"

  @discardableResult
  private func logctl(_ command: String, _ cluster: LogdCluster, input: String = "") async throws -> String {
    let result = try await runLogctl(
      command.split(separator: " ").map(String.init) + ["--addr", cluster.addresses],
      input: Data(input.utf8))
    guard result.status == 0 else { throw NeverHappened(description: "logctl \(command): \(result.errors)") }
    return result.output
  }

  private func produce(mebibytes: Int, to topic: String, _ cluster: LogdCluster, timeout: Int = 60) async throws {
    try await logctl(
      "produce --quiet --max-batch-bytes 100000 --topic \(topic) --timeout \(timeout)", cluster,
      input: String(repeating: Self.record, count: mebibytes * Self.recordsInMebibyte))
  }

  private func withCluster(
    of count: Int, keeping mebibytes: Int, _ body: (LogdCluster, [SmallDisk]) async throws -> Void
  ) async throws {
    var disks: [SmallDisk] = []
    for _ in 0..<count { disks.append(try await SmallDisk(bytes: Self.diskBytes)) }
    let directories = Dictionary(uniqueKeysWithValues: disks.enumerated().map { ($0, "\($1.path)/data") })
    await #expect(throws: Never.self) {
      try await LogdCluster.with(count, directories: directories, arguments: Self.arguments) { cluster in
        for command in ["topics create kept", "topics create runaway"] {
          try await logctl(command, cluster)
        }
        try await produce(mebibytes: mebibytes, to: "kept", cluster)
        try await body(cluster, disks)
        try await logctl("topics delete runaway --yes --timeout 60", cluster)
        try await produce(mebibytes: 1, to: "kept", cluster)
        let records = try await logctl("consume --topic kept", cluster).utf8.count / Self.record.utf8.count
        #expect(records == (mebibytes + 1) * Self.recordsInMebibyte)
        try await eventually("all is well again", every: .milliseconds(200)) { () -> Void? in
          try await logctl("cluster status", cluster).contains("refused") ? nil : ()
        }
      }
    }
    for disk in disks { try await disk.unmount() }
  }

  @Test func `The refusal is reported, and space comes back though less than a quarter was deleted`() async throws {
    try await withCluster(of: 1, keeping: 28) { cluster, _ in
      let node = cluster.nodes[0]
      // In steps, so that the leader refuses before the file system does. Near the limit it may accept again: its estimate counts
      // records that went into preallocated space, and the next report corrects that.
      try await eventually("producers are refused, and it is reported") { () -> Void? in
        guard (try? await produce(mebibytes: 1, to: "runaway", cluster, timeout: 3)) == nil,
          try await node.metric(Self.gauge) == 1, try await node.metric("proglog_raft_has_room") == 0,
          try await logctl("cluster status", cluster).contains("10 MiB must stay free")
        else { return nil }
        // One line for each change, and none for each refusal.
        let (began, ended) = (node.count("producers are refused"), node.count("producers are accepted again"))
        return began == ended + 1 ? () : nil
      }
    }
  }

  @Test(arguments: [1, 3])
  func `Space comes back after another process has taken the last byte`(nodes: Int) async throws {
    try await withCluster(of: nodes, keeping: 9) { cluster, disks in
      try await produce(mebibytes: 13, to: "runaway", cluster)
      for (node, disk) in zip(cluster.nodes, disks) {
        try await eventually("\(node.name) has a reserve") {
          // A cluster has a smaller one until it has a topic.
          let attributes = try? FileManager.default.attributesOfItem(atPath: "\(node.dataDirectory)/merge-reserve.new")
          return attributes?[.size] as? Int ?? 0 > Self.segmentBytes ? () : nil
        }
        try disk.fill(leaving: 0)
      }
      _ = try? await produce(mebibytes: 4, to: "runaway", cluster, timeout: 3)
    }
  }
}
