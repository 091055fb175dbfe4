import Foundation
import ProgLogClient
import TestSupport
import Testing

extension ReplicationTests {
  /// One flipped bit in a segment of one node.
  @Suite struct DamagedSegmentTests {
    /// Without a tail cache, so that readers meet what is on the disk.
    private static let arguments = [
      "--max-store-bytes", "128KiB", "--max-record-bytes", "32KiB", "--tail-cache-bytes", "0",
    ]
    private static let records = (0..<300).map { "record \($0) \(String(repeating: "x", count: 1000))\n" }.joined()

    private func fill(_ cluster: LogdCluster, topic: String = "--topic orders") async throws {
      if !topic.isEmpty { try await logctl("topics create orders", at: cluster.addresses) }
      try await logctl("produce --quiet --max-batch-bytes 10000 \(topic)", at: cluster.addresses, input: Self.records)
      let end = try await cluster.status(of: cluster.leader()).commitIndex
      for node in cluster.nodes {
        try await eventually("\(node.name) has all records") {
          try await cluster.status(of: node).flushedIndex >= end ? () : nil
        }
      }
    }

    /// Flips a bit of that record, or of the checkpoint of its segment.
    private func damage(_ record: Int, inCheckpoint: Bool = false, of node: ClusterNode) throws {
      for name in try FileManager.default.contentsOfDirectory(atPath: node.dataDirectory) where name.hasSuffix(".store")
      {
        let url = URL(filePath: node.dataDirectory).appending(path: name)
        let bytes = try Data(contentsOf: url)
        guard let found = bytes.firstRange(of: Data("record \(record) ".utf8)) else { continue }
        let (position, file) = (inCheckpoint ? 90 : found.lowerBound, try FileHandle(forWritingTo: url))
        try file.seek(toOffset: UInt64(position))
        try file.write(contentsOf: Data([bytes[position] ^ 1]))
        return try file.close()
      }
      throw NeverHappened(description: "\(node.name) does not have record \(record)")
    }

    private func awaitRepair(of node: ClusterNode, in cluster: LogdCluster) async throws {
      try await eventually("\(node.name) has repaired its segment") {
        node.count("repaired a damaged segment") == 1 ? () : nil
      }
      #expect(node.count("a segment is damaged") == 1)
      #expect(try await node.metric("proglog_segment_damage_total") == 1)
      #expect(try await logctl("log verify", at: cluster.addresses).contains("have the same files and entries"))
    }

    @Test(.enabled(if: FileManager.default.fileExists(atPath: "/usr/bin/kcat"), "run 'make deps'"))
    func `A Kafka consumer reads past damage on the leader, which hands over`() async throws {
      try await LogdCluster.with(3, arguments: Self.arguments) { cluster in
        try await fill(cluster)
        var candidates = cluster.nodes
        // The first leader has damage in a sealed segment, and its successor in the last one.
        for record in [10, 299] {
          let leader = try await cluster.leader(among: candidates)
          try damage(record, of: leader)
          let read = try await run("/usr/bin/kcat", ["-b", leader.host, "-C", "-t", "orders", "-c", "300", "-q"])
          #expect(read.output == Self.records, "\(read.errors)")
          try await awaitRepair(of: leader, in: cluster)
          #expect(leader.count("handing leadership to a member without damage") == 1)
          candidates = cluster.others(than: leader)
        }
      }
    }

    /// A follower feeds the new member.
    @Test func `A new member gets past damage on its source before it votes`() async throws {
      try await LogdCluster.with(2, arguments: Self.arguments) { cluster in
        try await fill(cluster, topic: "")
        let (leader, new) = (try await cluster.leader(), cluster.makeNode())
        let source = cluster.others(than: leader)[0]
        try damage(150, of: source)
        try await cluster.restart(new)
        try await cluster.awaitJoined(new)
        #expect(try await new.metric("proglog_log_end_offset") == 300)
        try await awaitRepair(of: source, in: cluster)
      }
    }

    @Test func `The scrub finds a damaged checkpoint, and a follower repairs its last segment at the start`()
      async throws
    {
      try await LogdCluster.with(3, arguments: Self.arguments + ["--scrub-interval", "1s"]) { cluster in
        try await fill(cluster)
        let others = cluster.others(than: try await cluster.leader())
        try damage(10, inCheckpoint: true, of: others[0])
        try await awaitRepair(of: others[0], in: cluster)
        #expect(try await others[0].metric("proglog_scrub_damaged_files_total") >= 1)

        #expect(try await others[1].stop() == 0)
        try damage(299, of: others[1])
        try await cluster.restart(others[1])
        try await eventually("\(others[1].name) has caught up") {
          others[1].count("the node has caught up with the entries that its disk had lost") == 1 ? () : nil
        }
        #expect(try await logctl("log verify", at: cluster.addresses).contains("have the same files and entries"))
      }
    }

    @Test func `A former leader that has to truncate behind its damage goes on in the same process`() async throws {
      try await LogdCluster.with(3, arguments: Self.arguments + ["--election-timeout", "3s"]) { cluster in
        try await fill(cluster)
        let former = try await cluster.leader()
        let others = cluster.others(than: former)
        var configuration = ClientConfiguration(seeds: [try NodeAddress(parsing: former.rpcAddress)])
        configuration.timeout = .seconds(60)
        try await ProgLogClient.withClient(configuration) { client in
          let append = { @Sendable (value: String) in
            try await client.append([PartitionAppend(topic: "orders", partition: 0, records: [.init(value: value)])])
          }
          // With the connection open, the next write arrives long before the leader steps down.
          _ = try await append("first")
          for node in others { node.send(SIGSTOP) }
          let uncommitted = Task { try await append("uncommitted") }
          defer { uncommitted.cancel() }
          try await eventually("the leader has an entry that is not committed") {
            let status = try await cluster.status(of: former)
            return status.lastIndex > status.commitIndex ? () : nil
          }
        }
        for node in others { try await node.crash() }
        former.send(SIGSTOP)
        try damage(299, of: former)
        for node in others { try await cluster.restart(node) }
        let addresses = others.map(\.rpcAddress).joined(separator: ",")
        try await logctl("produce --topic orders committed", at: addresses)
        former.send(SIGCONT)
        try await eventually("it has caught up") {
          former.count("the node has caught up with the entries that its disk had lost") == 1 ? () : nil
        }
        #expect(former.isRunning && former.count("damage prevents a truncation of the log: opening it again") == 1)
        let read = try await logctl("consume --topic orders", at: former.rpcAddress)
        #expect(read == Self.records + "first\ncommitted\n")
      }
    }

    @Test func `Damage that no member can repair shows in status, readiness and a metric`() async throws {
      try await LogdCluster.with(2, arguments: Self.arguments + ["--scrub-interval", "1s"]) { cluster in
        try await fill(cluster)
        for node in cluster.nodes { node.send(SIGSTOP) }
        for node in cluster.nodes { try damage(10, of: node) }
        for node in cluster.nodes { node.send(SIGCONT) }
        for node in cluster.nodes {
          try await eventually("\(node.name) reports its damage") {
            try await cluster.status(of: node).problem?.contains("no member has supplied it") == true ? () : nil
          }
          #expect(try await node.metric("proglog_damaged_segments") == 1)
        }
        let follower = cluster.others(than: try await cluster.leader())[0]
        #expect(try await follower.get("\(follower.opsAddress)/readyz").contains("is damaged at byte"))
        var errors = ""
        // On a busy machine the time may be over before a node has answered.
        for timeout in ["1", "10", "60"] where !errors.contains("is damaged at byte") {
          let read = try await runLogctl([
            "consume", "--topic", "orders", "--addr", cluster.addresses, "--timeout", timeout,
          ])
          #expect(read.status != 0)
          errors = read.errors
        }
        #expect(errors.contains("is damaged at byte"), "\(errors)")
        try await logctl("produce --topic orders more", at: cluster.addresses)
      }
    }
  }
}
