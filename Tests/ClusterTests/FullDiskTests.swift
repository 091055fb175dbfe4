import Foundation
import TestSupport
import Testing

/// Nodes with only the topic `log`, whose disks their producers or other processes have filled.
@Suite(
  .enabled(if: SystemTests.areEnabled, "\(SystemTests.requirement)"), .serialized,
  .enabled(if: SmallDisk.isAvailable, "needs root, to mount a small file system"))
struct FullDiskTests {
  private static let arguments = [
    "--max-store-bytes", "4MiB", "--max-record-bytes", "64KiB", "--max-batch-bytes", "64KiB", "--preallocation-bytes",
    "1MiB", "--retention-interval", "200ms",
  ]
  private static let diskBytes = 24 << 20
  /// Retention can then free two segments.
  private static let bytesBeforeOthers = 17 << 20
  /// A record's length with its line feed.
  private static let recordBytes = 8 << 10
  /// As many records as the server takes at once: each sync of theirs waits behind those of all other tests.
  private static let batchBytes = 56 << 10
  private static let retention = ["--retention-bytes", "8MiB"]

  private func records(_ count: Int) -> Data {
    Data(String(repeating: String(repeating: "x", count: Self.recordBytes - 1) + "\n", count: count).utf8)
  }

  private func produce(
    _ count: Int, at address: String, timeout: String
  ) async throws -> (status: Int32, errors: String) {
    let result = try await runLogctl(
      ["produce", "--addr", address, "--quiet", "--timeout", timeout, "--max-batch-bytes", "\(Self.batchBytes)"],
      input: records(count))
    return (result.status, result.errors)
  }

  /// Reads all records, to the end that the leader confirms.
  private func count(at address: String) async throws -> Int {
    let result = try await runLogctl(["consume", "--addr", address, "--format", "offset-value"])
    #expect(result.status == 0, "\(result.errors)")
    return result.output.lines(containing: "x").count
  }

  /// Produces more than the disks hold, until nothing is taken for a while.
  /// - Returns: the number of records that the log has then.
  private func fill(_ address: String) async throws -> Int {
    // On a busy machine the time may be over before the disks are full.
    try await eventually("records fill more than half of a disk") { () -> Int? in
      let result = try await produce(2 * Self.diskBytes / Self.recordBytes, at: address, timeout: "10")
      #expect(result.status != 0, "\(result.errors)")
      let count = try await count(at: address)
      return count > Self.diskBytes / Self.recordBytes / 2 ? count : nil
    }
  }

  @Test("a log on a disk that is much smaller than what is written goes on with what retention leaves")
  func endlessProducer() async throws {
    let disk = try await SmallDisk(bytes: Self.diskBytes)
    // A busy machine may take longer to fill the disk than its records are kept.
    var hasBeenFull = false
    for age in [10, 30, 90] where !hasBeenFull {
      let node = try await LogdProcess(
        dataDirectory: "\(disk.path)/data", arguments: Self.arguments + ["--retention-age", "\(age)s"])
      let result = try await produce(
        2 * Self.diskBytes / Self.recordBytes, at: node.rpcAddress, timeout: "\(age + 60)")
      #expect(result.status == 0, "\(result.errors)")
      hasBeenFull = node.child.errors.contains("producers are accepted again")
      #expect(try await node.stop() == 0)
    }
    #expect(hasBeenFull)
    try await disk.unmount()
  }

  @Test(
    "one node with a full disk is read to the end, after a restart too, and goes on once retention may remove something"
  )
  func oneNode() async throws {
    let disk = try await SmallDisk(bytes: Self.diskBytes)
    var node = try await LogdProcess(dataDirectory: "\(disk.path)/data", arguments: Self.arguments)
    let count = try await fill(node.rpcAddress)
    try await node.crash()
    node = try await LogdProcess(dataDirectory: "\(disk.path)/data", arguments: Self.arguments)
    #expect(try await self.count(at: node.rpcAddress) == count)
    #expect(try await node.stop() == 0)

    node = try await LogdProcess(dataDirectory: "\(disk.path)/data", arguments: Self.arguments + Self.retention)
    let result = try await produce(10, at: node.rpcAddress, timeout: "60")
    #expect(result.status == 0, "\(result.errors)")
    #expect(try await node.stop() == 0)
    try await disk.unmount()
  }

  @Test(
    "so do three whose disks are all full, though none has as many records as another, and with one of them gone",
    arguments: [false, true])
  func threeNodes(isFilledByOthers: Bool) async throws {
    var disks: [SmallDisk] = []
    for number in 0..<3 { disks.append(try await SmallDisk(bytes: Self.diskBytes + number << 16)) }
    let directories = Dictionary(uniqueKeysWithValues: disks.enumerated().map { ($0, "\($1.path)/data") })
    try await LogdCluster.with(3, directories: directories, arguments: Self.arguments) { cluster in
      if isFilledByOthers {
        #expect(
          try await produce(Self.bytesBeforeOthers / Self.recordBytes, at: cluster.addresses, timeout: "60").status == 0
        )
        for disk in disks { try disk.fill(leaving: 0) }
      }
      _ = try await fill(cluster.addresses)

      let leader = try await cluster.leader()
      try await leader.crash()
      for node in cluster.others(than: leader) {
        try await node.crash()
        try await node.start(cluster.joining + Self.retention)
      }
      for node in cluster.others(than: leader) { try await node.awaitServing() }
      let result = try await produce(10, at: cluster.addresses, timeout: "60")
      #expect(result.status == 0, "\(result.errors)")
      try await leader.start(cluster.joining + Self.retention)
      try await leader.awaitServing()
      try await eventually("the third has what the others have") { () -> Void? in
        let end = try await cluster.leader().metric("proglog_log_end_offset")
        return try await leader.metric("proglog_log_end_offset") == end ? () : nil
      }
      try await eventually("the log starts behind what was removed") { () -> Void? in
        let read = try await runLogctl([
          "consume", "--addr", cluster.addresses, "--limit", "1", "--format", "offset-value",
        ])
        return read.status == 0 && !read.output.hasPrefix("0") ? () : nil
      }
    }
    for disk in disks { try await disk.unmount() }
  }
}
