import Foundation
import ProgLogClient
import TestSupport
import Testing

extension ReplicationTests {
  /// Followers that cannot take what their leader has, and those whose settings are others.
  @Suite struct LaggardTests {
    @Test("a follower takes a batch that is larger than its own segments, and the difference of the settings is told")
    func smallSegments() async throws {
      try await LogdCluster.with(3, arguments: ["--max-record-bytes", "4MiB"]) { cluster in
        let leader = try await cluster.leader()
        let follower = cluster.others(than: leader)[0]
        try await follower.crash()
        // Settings are compared by gossip.
        let seeds = ["--start-join-addrs", leader.gossipAddress]
        try await follower.start(["--max-store-bytes", "1MiB", "--max-record-bytes", "64KiB"] + seeds)
        try await follower.awaitServing()
        let directory = try TemporaryDirectory()
        let large = Data(repeating: UInt8(ascii: "x"), count: 3 << 20)
        try large.write(to: URL(filePath: directory.file("large")))
        let produced = try await run(
          "/usr/bin/curl",
          [
            "-sS", "--max-time", "60", "-H", "Expect:", "-d", "@\(try body(large, in: directory))",
            "http://\(leader.httpAddress)",
          ])
        #expect(produced.output == "{\"offset\":0}\n", "\(produced.output)\(produced.errors)")
        try await eventually("the follower has it") {
          try await follower.metric("proglog_log_end_offset") == 1 ? () : nil
        }
        let read = try await follower.get("\(follower.httpAddress)/?offset=0")
        #expect(read.hasSuffix("\n200") && read.utf8.count > 4 << 20)

        let status = try await runLogctl(["cluster", "status", "--addr", leader.rpcAddress])
        #expect(status.output.contains("! max-record-bytes differs: "), "\(status.output)")
        #expect(status.output.contains("65536 on \(follower.name)"), "\(status.output)")
        let line =
          "a member's settings differ from this node's: clients will see different limits when the leader changes"
        for node in [leader, follower] {
          try await eventually("\(node.name) tells the difference") { node.count(line) > 0 ? () : nil }
        }
      }
    }

    /// As the HTTP API takes it.
    private func body(_ value: Data, in directory: TemporaryDirectory) throws -> String {
      let path = directory.file("body")
      try Data("{\"record\":{\"value\":\"\(value.base64EncodedString())\"}}".utf8).write(to: URL(filePath: path))
      return path
    }

    @Test(
      "a follower whose disk is full is sent little, is not ready, and answers every request with the cause",
      .enabled(if: SmallDisk.isAvailable, "needs root, to mount a small tmpfs"))
    func fullDisk() async throws {
      let disk = try await SmallDisk(bytes: 8 << 20)
      do {
        let settings = ["--max-store-bytes", "1MiB", "--max-record-bytes", "64KiB", "--preallocation-bytes", "64KiB"]
        try await LogdCluster.with(3, directories: [2: "\(disk.path)/data"], arguments: settings) { cluster in
          let follower = cluster.nodes[2]
          if try await cluster.leader() === follower { try await cluster.transferLeadership(to: cluster.nodes[0]) }
          try disk.fill(leaving: 0)
          try await produce(3_000, cluster)
          try await expectCause(follower, cluster)
          // In the quarter of a minute after which it says that it is not ready.
          let received = try await follower.metric("proglog_peer_received_bytes_total{lane=\"data\"}")
          #expect(received < 32 << 20, "\(received) bytes were sent to a node that takes none")
          try disk.clear()
          try await eventually("it has caught up", every: .milliseconds(200)) { () -> Void? in
            let isReady = try await follower.get("\(follower.opsAddress)/readyz") == "ok\n\n200"
            let end = try await follower.metric("proglog_log_end_offset")
            return isReady && end == 3_000 ? () : nil
          }
        }
      } catch {
        try await disk.unmount()
        throw error
      }
      try await disk.unmount()
    }

    private func produce(_ count: Int, _ cluster: LogdCluster) async throws {
      let lines = (0..<count).map { "\($0) " + String(repeating: "x", count: 1_000) }.joined(separator: "\n")
      let result = try await runLogctl(
        ["produce", "--addr", cluster.addresses, "--quiet", "--timeout", "60"],
        input: Data(lines.utf8))
      #expect(result.status == 0, "\(result.errors)")
    }

    private func expectCause(_ follower: ClusterNode, _ cluster: LogdCluster) async throws {
      let read = try await follower.get("\(follower.httpAddress)/?offset=2999")
      #expect(read.hasSuffix("\n503") && read.contains("no space left"), "\(read)")
      try await eventually("it is not ready, and says why", every: .milliseconds(500)) { () -> Void? in
        let readiness = try await follower.get("\(follower.opsAddress)/readyz")
        return readiness.hasSuffix("503") && readiness.contains("no space left") ? () : nil
      }
      #expect(try await follower.metric("proglog_raft_missing_entries") > 0)
      let leader = try await cluster.leader()
      #expect(try await leader.metric("proglog_raft_follower_refusing{member=\"\(follower.name)\"}") == 1)
      let status = try await runLogctl(["cluster", "status", "--addr", leader.rpcAddress])
      #expect(status.output.contains("! \(follower.name) answers, and takes none of the"), "\(status.output)")
      #expect(status.output.contains("no space left"), "\(status.output)")
    }
  }
}
