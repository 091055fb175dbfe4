import Foundation
import ProgLogClient
import TestSupport
import Testing

extension ReplicationTests {
  /// Merged files and archives, with real processes and a real S3 service.
  @Suite(.enabled(if: Python.isInstalled, "run 'make deps'")) struct MergeTests {

    private static func arguments(segment: String = "128KiB") -> [String] {
      ["--max-store-bytes", segment, "--max-record-bytes", "32KiB", "--retention-interval", "1s"]
    }

    @discardableResult
    private func logctl(
      _ command: String, _ environment: [String: String] = [:], input: String = ""
    ) async throws -> String {
      let result = try await run(
        Products.path("logctl"), command.split(separator: " ").map(String.init),
        environment: environment,
        input: Data(input.utf8))
      guard result.status == 0 else {
        throw NeverHappened(description: "logctl \(command): \(result.output.suffix(1000))\(result.errors)")
      }
      return result.output
    }

    @discardableResult
    private func logctl(_ command: String, at addresses: String, input: String = "") async throws -> String {
      try await logctl("\(command) --addr \(addresses) --timeout 60", input: input)
    }

    private func createTopics(at addresses: String) async throws {
      for command in ["topics create audits", "topics create noise --retention-bytes 1"] {
        try await logctl(command, at: addresses)
      }
    }

    private func lines(_ rounds: Range<Int>, bytes: Int = 100) -> String {
      (50 * rounds.lowerBound..<50 * rounds.upperBound).map { "\($0) \(String(repeating: "x", count: bytes))\n" }
        .joined()
    }

    /// Records that stay, between more that expire at once.
    private func write(_ rounds: Range<Int>, at addresses: String) async throws {
      for round in rounds {
        for (topic, bytes) in [("", 100), ("--topic audits", 100), ("--topic noise", 3000)] {
          try await logctl(
            "produce --quiet --max-batch-bytes 30000 \(topic)", at: addresses,
            input: lines(round..<round + 1, bytes: bytes))
        }
      }
    }

    private func expectRecords(_ rounds: Range<Int>, at addresses: String) async throws {
      for topic in ["", "--topic audits"] {
        let found = try await logctl("consume \(topic)", at: addresses)
        guard found == lines(rounds) else {
          throw NeverHappened(
            description: "\(topic): \(found.count) bytes for rounds \(rounds), ending \(found.suffix(110))")
        }
      }
    }

    private func awaitMerge(_ cluster: LogdCluster) async throws {
      for node in cluster.nodes {
        try await eventually("\(node.name) has merged", every: .milliseconds(200)) {
          let isCut = try await cluster.status(of: node).firstIndex > 1
          return try await node.metric("proglog_merged_files") > 0 && isCut ? () : nil
        }
      }
    }

    func replaceVolume(of node: ClusterNode, in cluster: LogdCluster) async throws {
      try await node.crash()
      try FileManager.default.removeItem(atPath: node.dataDirectory)
      try await cluster.restart(node)
      try await cluster.awaitJoined(node)
    }

    private func mergedFiles(of node: ClusterNode) throws -> [URL] {
      try FileManager.default.contentsOfDirectory(
        at: URL(fileURLWithPath: node.dataDirectory), includingPropertiesForKeys: nil
      ).filter { $0.pathExtension == "merged" }
    }

    @Test func `All volumes are replaced in turn under load, and a damaged file is fetched again`() async throws {
      try await LogdCluster.with(3, arguments: Self.arguments()) { cluster in
        let addresses = cluster.addresses
        try await createTopics(at: addresses)
        try await write(0..<4, at: addresses)
        try await awaitMerge(cluster)
        for (turn, node) in zip(1..., cluster.nodes) {
          async let load: Void = write(4 * turn..<4 * turn + 4, at: addresses)
          try await replaceVolume(of: node, in: cluster)
          #expect(try await node.metric("proglog_merged_fetched_bytes_total") > 0)
          try await load
        }
        try await expectRecords(0..<16, at: addresses)

        let victim = try await cluster.leader()
        try await eventually("damage is reported") { () -> Void? in
          for file in try mergedFiles(of: victim) {
            try? FileHandle(forWritingTo: file).write(contentsOf: Data("rot".utf8))
          }
          do { try await logctl("log verify", at: addresses) } catch { return "\(error)".contains("DAMAGE") ? () : nil }
          return nil
        }
        try await expectRecords(0..<16, at: addresses)
        try await eventually("it is repaired", every: .milliseconds(200)) {
          try? await logctl("log verify", at: addresses)
        }
        #expect(try await logctl("log status", at: addresses).contains(victim.name))
      }
    }

    @Test func `A member that lacks a file is not promoted, is not ready, and sends readers elsewhere`() async throws {
      try await LogdCluster.with(1, arguments: Self.arguments()) { cluster in
        try await createTopics(at: cluster.addresses)
        try await write(0..<1, at: cluster.addresses)
        let firstRound = try await cluster.status(of: cluster.nodes[0]).lastIndex
        try await write(1..<4, at: cluster.addresses)
        // A node makes a lost file again while it has the segments that it was made from.
        try await eventually("the first round's segments are gone", every: .milliseconds(200)) {
          try await cluster.status(of: cluster.nodes[0]).firstIndex > firstRound ? () : nil
        }
        _ = try await cluster.nodes[0].stop()
        let files = try mergedFiles(of: cluster.nodes[0])
        for file in files { try FileManager.default.moveItem(at: file, to: file.appendingPathExtension("away")) }
        try await cluster.restart(cluster.nodes[0])
        let second = cluster.makeNode()
        try await cluster.restart(second)
        try await eventually("it says so", every: .milliseconds(200)) {
          try await second.get("\(second.opsAddress)/readyz").contains("not a full copy") ? () : nil
        }
        for path in ["?offset=0", "topics/audits?offset=0"] {
          #expect(try await second.get("\(second.httpAddress)/\(path)").hasSuffix("503"))
        }
        let refusal = await #expect(throws: AdminError.self) {
          try await AdminClient(timeout: .seconds(60), connectionTimeout: .seconds(60)).promote(
            second.name, at: NodeAddress(parsing: cluster.nodes[0].rpcAddress))
        }
        #expect(refusal.map { "\($0)" }?.contains("does not have all merged files") == true)
        #expect(try await cluster.status(of: cluster.nodes[0]).members[1].progress?.isReplicating == false)
        // `rename` replaces the newest file, if the node has made that again.
        for file in files { try #require(rename(file.appendingPathExtension("away").path, file.path) == 0) }
        try await cluster.awaitJoined(second)
        try await expectRecords(0..<4, at: cluster.addresses)
      }
    }

    @Test func `A compacted topic equals a map during merges, after a crash of all, and on a replaced leader`()
      async throws
    {
      let (keys, writes, segment) = TestLength.isFull ? (100_000, 10_000_000, "8MiB") : (1000, 30_000, "128KiB")
      try await LogdCluster.with(3, arguments: Self.arguments(segment: segment)) { cluster in
        /// - Returns: how many records there are beside those of the map.
        @discardableResult func check(writing numbers: Range<Int>) async throws -> Int? {
          let variables = [
            "BROKERS": cluster.nodes.map { "\($0.host):9092" }.joined(separator: ","),
            "LOGCTL": Products.path("logctl"),
          ]
          let result = try await run(
            Python.path,
            [
              "-B", "\(Python.scripts)/kafka_compaction.py", "\(keys)", "\(numbers.lowerBound)",
              "\(numbers.upperBound)",
            ],
            environment: variables, within: .seconds(900))
          guard result.status == 0 else { throw NeverHappened(description: result.errors) }
          return Int(result.output.dropLast())
        }
        try await logctl("topics create prices --partitions 2 --cleanup compact", at: cluster.addresses)
        try await check(writing: 0..<writes / 2)
        for node in cluster.nodes { try await node.crash() }
        for node in cluster.nodes { try await cluster.restart(node) }
        try await logctl("topics list", at: cluster.addresses)
        try await check(writing: writes / 2..<writes)
        try await replaceVolume(of: cluster.nodes[1], in: cluster)
        try await eventually("it leads") { try? await cluster.transferLeadership(to: cluster.nodes[1]) }
        try await check(writing: writes..<writes)
        // A reader may take longer than these tombstones stay, so only the end counts.
        try await logctl("topics alter prices --max-compaction-lag 1s --tombstone-age 1s --yes", at: cluster.addresses)
        try await eventually("only the map is left", every: .seconds(2)) {
          (try? await check(writing: writes..<writes)) == 0 ? () : nil
        }
      }
    }

    /// The first whole second after now, once it has come.
    private func nextSecond() async throws -> String {
      let second = Date(timeIntervalSince1970: Date.now.timeIntervalSince1970.rounded(.up))
      return try await eventually("it comes") { Date.now > second ? second.ISO8601Format() : nil }
    }

    @Test func `A faulty store loses nothing, and a chosen second is restored as another cluster`() async throws {
      let (s3, directory) = (try await S3Server(isFaulty: true), try TemporaryDirectory())
      let environment = s3.environment.merging([
        "LOGD_ARCHIVE_URL": "s3://backups/a+b", "LOGD_ARCHIVE_INTERVAL": "1s",
      ]) { $1 }
      let data = directory.file("data")
      let old = try await LogdCluster.with(3, arguments: Self.arguments(), environment: environment) { cluster in
        try await createTopics(at: cluster.addresses)
        try await write(0..<3, at: cluster.addresses)
        try await awaitMerge(cluster)
        let leader = try await cluster.leader()
        try await leader.crash()
        try await cluster.restart(leader)
        try await write(3..<5, at: cluster.addresses)
        let second = try await nextSecond()
        try await write(5..<6, at: cluster.addresses)
        try await eventually("it is restored") {
          try? await logctl("restore s3://backups/a+b --data-dir \(data) --to \(second)", environment)
        }
        return try await cluster.status(of: leader)
      }
      await #expect(throws: NeverHappened.self) {
        try await logctl("restore s3://backups/a+b --data-dir \(data)", environment)
      }
      try await logctl("log verify \(data)")
      try await LogdCluster.with(2, directories: [0: data], arguments: Self.arguments(), environment: environment) {
        cluster in
        try await expectRecords(0..<5, at: cluster.addresses)
        try await write(5..<7, at: cluster.addresses)
        try await expectRecords(0..<7, at: cluster.addresses)
        let new = try await cluster.status(of: cluster.nodes[0])
        #expect(new.clusterID != old.clusterID && new.term > old.term + 1000)
        for id in [old.clusterID, new.clusterID] {
          try await eventually("each has its archive") {
            try? await logctl("backup verify s3://backups/a+b --cluster \(id ?? "")", environment)
          }
        }
      }
      for fault in ["PUT 503", "PUT slow", "PUT half", "PUT lost answer", "GET half"] {
        #expect(s3.requests.contains(fault), "\(fault)")
      }
      withExtendedLifetime(directory) {}
    }
  }
}
