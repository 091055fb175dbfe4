import Foundation
import ProgLogClient
import TestSupport
import Testing

extension ReplicationTests {
  /// Disks that lose entries after they were acknowledged.
  @Suite struct LostEntriesTests {
    private static let lossLine = "the disk has lost entries that this node had acknowledged"

    @discardableResult
    private func logctl(_ arguments: String...) async throws -> String {
      let result = try await runLogctl(arguments)
      guard result.status == 0 else { throw NeverHappened(description: "logctl \(arguments): \(result.errors)") }
      return result.output
    }

    /// Cuts the last store of a stopped node in the batch that has `value`.
    private func shorten(_ directory: String, at value: String) throws {
      let name = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasSuffix(".store") }.max()
      let store = URL(filePath: directory).appending(path: try #require(name))
      let bytes = try Data(contentsOf: store)
      try bytes[..<(try #require(bytes.firstRange(of: Data(value.utf8))).lowerBound)].write(to: store)
    }

    private func awaitRecords(_ expected: String, at node: ClusterNode) async throws {
      try await eventually("\(node.name) has all records") { () -> Void? in
        let end = try await node.metric("proglog_log_end_offset")
        return end == expected.split(separator: "\n").count ? () : nil
      }
      #expect(try await logctl("consume", "--addr", node.rpcAddress) == expected)
    }

    @Test("a follower whose log was shortened does not elect one that was behind, and both catch up")
    func shortenedFollower() async throws {
      try await LogdCluster.with(3) { cluster in
        let leader = try await cluster.leader()
        let (behind, damaged) = (cluster.others(than: leader)[0], cluster.others(than: leader)[1])
        try await behind.crash()
        try await logctl("produce", "--addr", leader.rpcAddress, "first record", "2", "3", "4", "5")
        try await damaged.crash()
        try await leader.crash()
        try shorten(damaged.dataDirectory, at: "first record")
        let verified = try await runLogctl(["log", "verify", damaged.dataDirectory])
        #expect(verified.status == 1 && verified.output.contains("was shortened"), "\(verified.output)")

        for node in [damaged, behind] { try await cluster.restart(node) }
        // It asks, is refused and asks again.
        try await eventually("\(behind.name) has tried to be elected") {
          behind.role?.name == "preCandidate" ? () : nil
        }
        let refused = try await runLogctl(["produce", "--addr", cluster.addresses, "--timeout", "4", "in their place"])
        #expect(refused.status != 0)
        #expect(try await cluster.status(of: damaged).problem?.contains("has lost acknowledged entries") == true)
        #expect(try await damaged.metric("proglog_raft_entry_losses_total") == 1)

        try await cluster.restart(leader)
        for node in cluster.nodes { try await awaitRecords("first record\n2\n3\n4\n5\n", at: node) }
        #expect(damaged.count(Self.lossLine) == 1)
      }
    }

    /// Leaves what a loss of power and one flipped bit leave: the marks of the last sync have not reached the disk.
    private func damageLastWrite(in directory: String, at value: String, endMark: Data) throws {
      let name = try FileManager.default.contentsOfDirectory(atPath: directory).filter { $0.hasSuffix(".store") }.max()
      let store = URL(filePath: directory).appending(path: try #require(name))
      var bytes = try Data(contentsOf: store)
      let position = try #require(bytes.firstRange(of: Data(value.utf8))).lowerBound
      bytes[position] ^= 1
      if let mark = bytes[position...].firstRange(of: Data("PLY\u{1}".utf8)) {
        bytes.resetBytes(in: mark.lowerBound..<bytes.endIndex)
      }
      try bytes.write(to: store)
      try endMark.write(to: URL(filePath: directory).appending(path: "end"))
    }

    @Test("a bit that flips in a follower's last write at a loss of power does not cost the leader's copy")
    func damagedLastWrite() async throws {
      try await LogdCluster.with(3) { cluster in
        let leader = try await cluster.leader()
        let (behind, damaged) = (cluster.others(than: leader)[0], cluster.others(than: leader)[1])
        try await logctl("produce", "--addr", leader.rpcAddress, "everywhere")
        for node in cluster.nodes { try await awaitRecords("everywhere\n", at: node) }
        try await behind.crash()
        let endMark = try Data(contentsOf: URL(filePath: damaged.dataDirectory).appending(path: "end"))
        try await logctl("produce", "--addr", leader.rpcAddress, "on two disks")
        for node in [damaged, leader] { try await node.crash() }
        try damageLastWrite(in: damaged.dataDirectory, at: "on two disks", endMark: endMark)

        // The second start finds no torn tail any more.
        try await cluster.restart(damaged)
        #expect(damaged.log.contains("of an unfinished write"))
        try await damaged.crash()
        for node in [damaged, behind] { try await cluster.restart(node) }
        let refused = try await runLogctl(["produce", "--addr", cluster.addresses, "--timeout", "4", "in its place"])
        #expect(refused.status != 0)
        let status = try await runLogctl(["cluster", "status", "--addr", damaged.rpcAddress])
        #expect((status.output + status.errors).contains("it waits for \(leader.name) before"), "\(status.output)")

        try await cluster.restart(leader)
        for node in cluster.nodes { try await awaitRecords("everywhere\non two disks\n", at: node) }
        #expect(try await damaged.metric("proglog_raft_unverified_votes_total") == 0)
      }
    }

    @Test("a single node gives no offset twice until its loss is accepted")
    func singleNode() async throws {
      let directory = try TemporaryDirectory()
      let data = directory.file("data")
      let first = try await LogdProcess(dataDirectory: data)
      for value in ["kept", "to be lost"] { try await logctl("produce", "--addr", first.rpcAddress, value) }
      try await first.crash()
      try shorten(data, at: "to be lost")
      let damaged = try await LogdProcess(dataDirectory: data)
      let line = try await eventually("the loss is logged") {
        LogdProcess.logLine(Self.lossLine, in: damaged.child.errors)
      }
      #expect(line["what_to_do"]?.contains("logctl log repair --discard-from-damage") == true)
      let refused = try await runLogctl(["produce", "--addr", damaged.rpcAddress, "--timeout", "1", "x"])
      #expect(refused.status != 0)
      #expect(try await damaged.stop() == 0)
      #expect(try await logctl("log", "repair", "--discard-from-damage", data).contains("the rest is lost"))
      let repaired = try await LogdProcess(dataDirectory: data)
      #expect(try await logctl("produce", "--addr", repaired.rpcAddress, "next") == "1\n")
      #expect(try await repaired.stop() == 0)
    }
  }
}
